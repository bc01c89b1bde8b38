/** Transitions to the follower role: because of a newer term, another leader, or a leader that steps down. */

import type { NodeId } from "./message.ts";
import { refuseReads } from "./read.ts";
import { announceRole, type RaftState, resetElectionTimer, trace } from "./state.ts";

/**
 * Becomes a follower of `leader` (null: unknown) in `term`. Returns true when term and vote changed: then the caller
 * must persist them, together with its other changes. A vote is never forgotten within a term (5.2, 5.4).
 */
export function follow(state: RaftState, term: number, leader: NodeId | null): boolean {
  const newTerm = term > state.currentTerm;
  const changed = newTerm || state.role !== "Follower" || state.leader !== leader;
  if (newTerm) {
    state.currentTerm = term;
    state.votedFor = null;
  }
  if (state.role === "Leader") abandonLeadership(state);
  if (state.role !== "Follower") resetElectionTimer(state);
  state.role = "Follower";
  state.leader = leader;
  state.votes.clear();
  if (changed) {
    refuseReads(state, "the leader changed");
    announceRole(state);
  }
  return newTerm;
}

/** Clears the state that only a leader has, and answers a pending request for a leadership transfer. */
function abandonLeadership(state: RaftState): void {
  const refusal = { code: "NOT_LEADER", message: "this node lost its leadership", leader: null } as const;
  const { transfer } = state;
  if (transfer?.sent) state.effects.push({ kind: "transferred", id: transfer.id, leader: transfer.to });
  else if (transfer) state.effects.push({ kind: "refused", id: transfer.id, refusal });
  state.transfer = null;
  state.progress.clear();
  state.uncommittedBytes = 0;
}

/**
 * Stops leading or campaigning within the current term, for example after a failed quorum check or the node's removal.
 */
export function stepDown(state: RaftState, reason: string): void {
  follow(state, state.currentTerm, null);
  resetElectionTimer(state);
  trace(state, { event: "StepDown", reason });
}
