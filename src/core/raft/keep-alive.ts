/**
 * Answers of a follower whose disk is slow. An answer to the leader waits for the writes before it, so the leader would
 * take the follower for dead, and reads and the leases of workers would wait for the disk.
 *
 * The follower therefore repeats its last acknowledgement, with the latest round. This acknowledges no new entry: in
 * the specification it is a duplicate of a message, and `AcknowledgeRound` needs no write.
 */

import { type RaftState, send } from "./state.ts";

/** Call this after a request of the leader. A follower whose disk has stalled stays silent: it is of no use. */
export function keepAlive(state: RaftState, round: number): void {
  const { lastAcknowledgement: last, nowMs } = state;
  const waitedMs = nowMs - (state.pending[0]?.sinceMs ?? nowMs);
  if (waitedMs < state.options.electionTimeoutMs / 2 || state.isDiskStalled) return;
  if (last?.term === state.currentTerm) send(state, { ...last, round });
}
