/** Counts the sessions of both kinds. */

import type { ReplicatedState } from "../../../../../src/core/state-machine/state/state.ts";

export function countSessions(state: ReplicatedState): number {
  return state.sessions.size + state.singleUse.size;
}
