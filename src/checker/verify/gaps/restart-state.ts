/** Reads and changes the state of the specification around the restart of a node that has lost lines. */

import type { State } from "../../tla/search/state.ts";
import { fromJson, type FunctionValue, record, type SetValue, type Value } from "../../tla/values/values.ts";
import type { StepRules } from "../group-checker.ts";
import { ofNode } from "./late-lines.ts";
import type { DiskState, RestartLine } from "./restarts.ts";

/** Another specification need not have the variables that these functions use. */
export function knowsGaps({ variables }: State): boolean {
  return ["role", "durable", "origin", "unseen", "trimmed", "digests"].every((name) => variables.includes(name));
}

export function termOf(state: State, node: string): number {
  return Number(ofNode(state, "currentTerm", node));
}

export function nodesOf(state: State): readonly string[] {
  return (state.get("role") as FunctionValue).keys() as readonly string[];
}

/** Converts a log index in a trace line to an index into the logs of `state`. */
export function indexIn(state: State, index: number): number {
  const skipped = Number((state.get("origin") as FunctionValue).get("skipped"));
  return index > skipped ? index - skipped : Math.min(index, 1);
}

/** Returns whether a node restarts with a term, a vote or entries for which `state` has had no line. */
export function isAhead(line: RestartLine, state: State): boolean {
  const known = (variable: string): Value => ofNode(state, variable, line.node);
  if (line.term !== known("currentTerm")) return line.term > termOf(state, line.node);
  if (line.votedFor !== "" && known("votedFor") === "") return true;
  const log = known("log") as FunctionValue;
  const last = indexIn(state, line.lastLogIndex);
  if (last > log.size || indexIn(state, line.commitIndex) > Number(known("commitIndex"))) return true;
  // Only the leader of the node's current term can have replaced entries during the lost lines.
  return last > 0 && line.lastLogTerm === line.term && (log.get(last) as FunctionValue).get("term") !== line.term;
}

/** Returns whether a node restarts without a term, a vote or an entry that was durable. No lost line explains that. */
export function hasLostDurable(line: RestartLine, state: State): boolean {
  const durable = ofNode(state, "durable", line.node) as FunctionValue;
  const term = Number(durable.get("term"));
  const vote = durable.get("votedFor");
  if (line.term < term || (line.term === term && vote !== "" && vote !== line.votedFor)) return true;
  // The log is trimmed only as far as the rows on the disk reach.
  if (indexIn(state, line.commitIndex) < Number(ofNode(state, "trimmed", line.node))) return true;
  const log = durable.get("log") as FunctionValue;
  const last = indexIn(state, line.lastLogIndex);
  if (last >= log.size) return false;
  if (last < Number(ofNode(state, "commitIndex", line.node))) return true;
  // A leader that removes entries of a follower puts one of another term in their place.
  return last === 0 || (log.get(last) as FunctionValue).get("term") === line.lastLogTerm;
}

/** Returns whether the rows after the entry `index` are known to have another digest. No lost line explains that. */
export function hasOtherDigest({ index, digest }: { index: number; digest: string }, state: State): boolean {
  const known = (state.get("digests") as FunctionValue).get(indexIn(state, index));
  return known !== undefined && known !== digest;
}

/**
 * Returns the step `LoseLines` of the specification, after which `node` may have taken steps without a line: its
 * processes may have begun or ended, and it may have sent what fits its disk.
 * `found` is that disk at its restart, if that is known.
 */
export function lossOfLines(node: string, found?: DiskState | null): Value {
  return fromJson({ event: "LoseLines", node, ...found });
}

/**
 * Converts the state of a level 7 checkpoint, which does not record what nodes may have done in gaps. Each gap is
 * treated as if it ended at the checkpoint.
 */
export function withFormerGaps(state: State, rules: StepRules): State {
  const messages = state.get("messages") as SetValue;
  return nodesOf(state)
    .filter((node) => messages.contains(record({ type: "Resumed", from: node })))
    .reduce((before, node) => [...rules.successors(before, lossOfLines(node))][0] as State, state);
}
