/** Counts the sessions of both kinds. */

import type { MachineState } from "../../../../../src/core/state-machine/state/state.ts";

export function countSessions(state: MachineState): number {
  return state.sessions.size + state.singleUse.size;
}
