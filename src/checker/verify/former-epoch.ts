/**
 * Compares a recovery with what its node had before. Each epoch has its own state, so the line `Recover` is also a step
 * of the epoch that it ends: `LeaveEpoch` in `spec/BlixardTrace.tla`.
 */

import type { State } from "../tla/search/state.ts";
import { fromJson, type Value } from "../tla/values/values.ts";
import type { TraceLine } from "../../trace/event.ts";
import { epochOf, isShard } from "../../trace/group-names.ts";
import type { Coverage } from "./coverage.ts";
import type { GroupChecker, Objection } from "./group-checker.ts";
import { Facts, items } from "./explanations/state-facts.ts";

export const recoveryInvariant = "RecoveryKeepsCommitted";

/** The checker of each group. A group has none if another thread checks it. */
type Checkers = ReadonlyMap<string, GroupChecker | undefined>;

/** The step that the former epoch does not allow, and why. */
interface Loss {
  readonly value: Value;
  readonly objection: Objection;
}

/** Call it before the line is checked in its own group. Counts each comparison that finds no loss. */
export function compareWithFormerEpoch(line: TraceLine, checkers: Checkers, coverage?: Coverage): Loss | undefined {
  if (line.event !== "Recover" || isShard(line.group)) return undefined;
  const earlier = [...checkers.keys()].filter((group) => !isShard(group) && epochOf(group) < epochOf(line.group));
  for (const group of earlier.sort((one, other) => epochOf(other) - epochOf(one))) {
    const checker = checkers.get(group);
    const [state] = checker?.frontier ?? [];
    if (checker === undefined || state === undefined) return undefined;
    if (new Facts(state).at("role", line.node) === "Unknown") return undefined;
    if (!hasTakenPart(line.node, state)) continue;
    const value = fromJson({ ...line, event: "LeaveEpoch" });
    const objection = checker.check(value);
    if (objection === undefined) coverage?.add(recoveryInvariant, 1);
    return objection && { value, objection };
  }
  return undefined;
}

/**
 * Whether the node was active in this epoch. An interrupted recovery does not count: it has a trace line, but no daemon
 * has applied its state, which may not be on the disk.
 */
function hasTakenPart(node: string, state: State): boolean {
  const facts = new Facts(state);
  const isOnlyFounded = facts.at("applied", node) === 0 && facts.at("commitIndex", node) !== 0;
  return items(facts.at("log", node)).length > 0 && !isOnlyFounded;
}
