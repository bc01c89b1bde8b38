/**
 * Handles lines that arrive after lines which depend on them, because their node could not be read in time. Usually the
 * specification refuses the dependent line, which then waits. A follower's `AskReadIndex` is the exception: no line of
 * the leader refers to the request, so nothing waits for it. `DropHistory` may even have dropped the leader's answer,
 * because no follower seemed to need it.
 */

import { State } from "../../tla/search/state.ts";
import {
  equal,
  functionFrom,
  type FunctionValue,
  record,
  setOf,
  type SetValue,
  type Value,
} from "../../tla/values/values.ts";
import type { TraceLine } from "../../../trace/event.ts";
import type { GroupChecker, Objection } from "../group-checker.ts";

type Answer = Extract<TraceLine, { readonly event: "ServeForwardedRead" }>;

export class LateLines {
  /** The largest clock of the lines that were checked. */
  #clock: number;

  /** `checked` are the last lines of the nodes before the checkpoint. */
  constructor(checked: Iterable<{ readonly clock: number }> = []) {
    this.#clock = Math.max(0, ...[...checked].map(({ clock }) => clock));
  }

  /** Like `checker.check(value)`, where `value` is `line` as a value of TLA+. */
  check(line: TraceLine, value: Value, checker: GroupChecker): Objection | undefined {
    const objection = line.event === "ServeForwardedRead" ? checkAnswer(line, value, checker) : checker.check(value);
    if (objection !== undefined) return objection;
    if (line.clock >= this.#clock) this.#clock = line.clock;
    else if (line.event === "AskReadIndex") checker.change((state) => withEarlierQuestion(state, line.node));
    return undefined;
  }
}

/** Checks a forwarded read. If `DropHistory` may have dropped its grant, adds the grant for this line only. */
function checkAnswer(line: Answer, value: Value, checker: GroupChecker): Objection | undefined {
  const grant = record({ server: line.from, term: line.messageTerm, number: line.round, index: line.index });
  if (!checker.frontier.some((state) => mayBeDropped(state, line.node, grant))) return checker.check(value);
  checker.change((state) => withGrants(state, [...grantsOf(state), grant]));
  const objection = checker.check(value);
  checker.change((state) =>
    withGrants(
      state,
      grantsOf(state).filter((other) => !equal(other, grant)),
    ),
  );
  return objection;
}

/**
 * Corrects the state after a late `AskReadIndex`. The step has recorded the current round of the leader and the
 * committed entries, but both may be newer than the request.
 */
function withEarlierQuestion(state: State, node: string): State {
  const asked = ofNode(state, "readAsked", node) as FunctionValue;
  const noRound = withValue(asked.get("round") as FunctionValue, "term", 0);
  const floor = ofNode(state, "commitIndex", node);
  return withOfNode(state, "readAsked", node, withValue(withValue(asked, "round", noRound), "floor", floor));
}

/** Whether the `AskReadIndex` of `node` was checked late, and `grant` is older than all kept grants of its leader. */
function mayBeDropped(state: State, node: string, grant: FunctionValue): boolean {
  if (!state.variables.includes("readAsked")) return false;
  const asked = ofNode(state, "readAsked", node) as FunctionValue;
  const leader = grant.get("server") as string;
  if (asked.get("leader") !== leader) return false;
  // Only `withEarlierQuestion` leaves a round with a number and without a term.
  const round = asked.get("round") as FunctionValue;
  if (round.get("term") !== 0 || round.get("number") === 0) return false;
  const last = ofNode(state, "readRound", leader) as FunctionValue;
  const hasEnded = isLater(last, grant) || (!isLater(grant, last) && last.get("open") === false);
  return hasEnded && grantsOf(state).every((other) => other.get("server") !== leader || isLater(other, grant));
}

/** `IsLater` of `Reads.tla`. */
function isLater(a: FunctionValue, b: FunctionValue): boolean {
  const difference = (field: string): number => Number(a.get(field)) - Number(b.get(field));
  return (difference("term") || difference("number")) > 0;
}

function grantsOf(state: State): readonly FunctionValue[] {
  return (state.get("readGrants") as SetValue).elements() as readonly FunctionValue[];
}

function withGrants(state: State, grants: readonly Value[]): State {
  return new State(state.table, state.values.with(state.variables.indexOf("readGrants"), setOf(grants)));
}

/** Returns `variable[node]`. */
export function ofNode(state: State, variable: string, node: string): Value {
  return (state.get(variable) as FunctionValue).get(node) as Value;
}

/** Returns the state in which `variable[node]` is `value`. */
export function withOfNode(state: State, variable: string, node: string, value: Value): State {
  const changed = withValue(state.get(variable) as FunctionValue, node, value);
  return new State(state.table, state.values.with(state.variables.indexOf(variable), changed));
}

function withValue(of: FunctionValue, key: string, value: Value): FunctionValue {
  return functionFrom(of.keys().map((other) => [other, other === key ? value : (of.get(other) as Value)]));
}
