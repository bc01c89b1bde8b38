/** Builds the parts of trace lines that say from which entry on a group is at level 8, 9 or 10 (`spec/Levels.tla`). */

import { actionTraceLevel, argumentTraceLevel, evidenceTraceLevel, levelOf } from "../state-machine/model/level.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";

/** Returns whether the lines about this state have the fields of level 8. */
export function tracesEvidence(state: ReplicatedState): boolean {
  return levelOf(state) >= evidenceTraceLevel;
}

/** Returns whether the lines about this state have the events and fields of level 9. */
export function tracesActions(state: ReplicatedState): boolean {
  return levelOf(state) >= actionTraceLevel;
}

/** Returns whether the lines about this state have the events and fields of level 10. */
export function tracesArguments(state: ReplicatedState): boolean {
  return levelOf(state) >= argumentTraceLevel;
}

/** Returns the level, for lines that contain the whole state; below level 8, no field. */
export function tracedLevel(state: ReplicatedState): { readonly level?: number } {
  return tracesEvidence(state) ? { level: levelOf(state) } : {};
}
