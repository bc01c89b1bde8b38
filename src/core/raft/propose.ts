/** Proposals: commands that clients want to add to the log. */

import type { ErrorCode } from "../../base/errors.ts";
import type { Proposal } from "./event.ts";
import { appendAsLeader } from "./replicate.ts";
import { persist, type RaftState, trace } from "./state.ts";
import { sendNewEntries } from "./quorum-first.ts";

export function refuse(state: RaftState, id: number, code: ErrorCode, message: string): void {
  // During a transfer, name the designated leader: it is the first node to know when it leads.
  state.effects.push({ kind: "refused", id, refusal: { code, message, leader: state.transfer?.to ?? state.leader } });
}

/** Returns why this node accepts no proposals, or undefined if it does. */
export function closed(state: RaftState): { code: ErrorCode; message: string } | undefined {
  if (state.role !== "Leader") return { code: "NOT_LEADER", message: "this node does not lead the group" };
  if (state.transfer !== null) return { code: "NOT_LEADER", message: "leadership is being handed over" };
  if (state.uncommittedBytes > state.options.maxUncommittedBytes) {
    return { code: "OVERLOADED", message: "too much is waiting to be committed" };
  }
  return undefined;
}

/** Appends the commands as one batch. The followers get them while the leader writes them to its own disk. */
export function propose(state: RaftState, proposals: readonly Proposal[], timeMs: number): void {
  const reason = closed(state);
  if (reason !== undefined) {
    for (const { id } of proposals) refuse(state, id, reason.code, reason.message);
    return;
  }
  if (proposals.length === 0) return;
  const index = state.log.lastIndex + 1;
  const entries = appendAsLeader(state, proposals, timeMs);
  trace(state, { event: "ClientRequest", entries });
  persist(state, { hardState: false, entries });
  state.effects.push({ kind: "accepted", proposals, index, term: state.currentTerm });
  sendNewEntries(state);
}
