/**
 * Leader leases for reads (dissertation, 6.4.1). When a quorum has acknowledged a heartbeat, these voters promise not
 * to elect another leader for a time, and the leader can answer reads without asking again. Leases need a configured
 * limit on clock drift, and are off by default.
 */

import { hasQuorum } from "./configuration.ts";
import { configurationInForce, type RaftState } from "./state.ts";

const million = 1_000_000;

/**
 * True while no other node can become leader. The lease counts from when the heartbeats were *sent*, since a receiver's
 * promise may begin at any moment after that. It is shorter than the promise by the possible drift of both clocks. A
 * leadership transfer ends the lease for the rest of the term, because voters may then vote at once.
 */
export function hasLease(state: RaftState, confirmed: { readonly round: number; readonly sentMs: number }): boolean {
  const { clockDriftPpm } = state.options;
  if (clockDriftPpm === null || state.role !== "Leader" || state.transfer !== null || state.reads.hasTransferred)
    return false;
  const elapsedMs = Math.ceil(state.nowMs) - confirmed.sentMs;
  const holds = (promiseMs: number): boolean =>
    elapsedMs * (million + clockDriftPpm) < promiseMs * (million - clockDriftPpm);
  return hasQuorum(configurationInForce(state).configuration, (id) => {
    if (id === state.self) return true;
    const progress = state.progress.get(id);
    return progress !== undefined && progress.round >= confirmed.round && holds(progress.promiseMs);
  });
}

/** Ends the lease early, which is always safe. The next read begins a round, and so gets a new lease. */
export function giveUpLease(state: RaftState): void {
  state.reads.confirmed = null;
}
