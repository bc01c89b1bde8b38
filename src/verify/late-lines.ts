/**
 * Lines that are checked after lines of other nodes which may depend on them, because their node could not be read in
 * time. The specification refuses a line whose cause is missing, so that this line waits. The exception is the question
 * of a follower for a read index: the leader answers without a line that names it.
 */

import { State } from "../tla/search/state.ts";
import { functionFrom, type FunctionValue, type Value } from "../tla/values/values.ts";
import type { TraceLine } from "../trace/event.ts";
import type { GroupChecker } from "./group-checker.ts";

export class LateLines {
  /** The largest clock of the lines that were checked. */
  #clock: number;

  /** `checked` are the last lines of the nodes before the checkpoint. */
  constructor(checked: Iterable<{ readonly clock: number }> = []) {
    this.#clock = Math.max(0, ...[...checked].map(({ clock }) => clock));
  }

  /** Must be called when `checker` has allowed a line. */
  accepted({ event, node, clock }: TraceLine, checker: GroupChecker): void {
    if (clock >= this.#clock) this.#clock = clock;
    else if (event === "AskReadIndex") checker.change((state) => withEarlierQuestion(state, node));
  }
}

/** The state has noted the round of the leader and the committed entries at the question. Both may have come later. */
function withEarlierQuestion(state: State, node: string): State {
  const asked = ofNode(state, "readAsked", node) as FunctionValue;
  const noRound = withValue(asked.get("round") as FunctionValue, "term", 0);
  const floor = ofNode(state, "commitIndex", node);
  return withOfNode(state, "readAsked", node, withValue(withValue(asked, "round", noRound), "floor", floor));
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
