/**
 * Leadership transfer (dissertation, 3.10), so that a planned change of leader does not cost an election timeout.
 *
 * 1. The leader refuses new proposals, and sends the target the entries that it lacks.
 * 2. It sends `TimeoutNowRequest`. The target starts an election at once, without a pre-vote.
 * 3. Voters consider this candidate although they have contact with a leader. The leader steps down when it sees the
 *    newer term.
 *
 * The election follows the usual rules for votes, so a transfer cannot lose a committed entry. Nothing about a transfer
 * is stored. If the target crashes, the leader gives up at a deadline and accepts proposals again (`tick.ts`). Once it
 * has sent the request, it uses no read lease for the rest of its term, because the target may still campaign.
 */

import { staysVoter } from "./configuration.ts";
import { electionTimeMs } from "./election-time.ts";
import type { NodeId, TimeoutNowRequest } from "./message.ts";
import { broadcastAppend, sendAppend } from "./replicate.ts";
import { becomeCandidate } from "./role.ts";
import { configurationInForce, mayCampaign, type RaftState, send, trace } from "./state.ts";

/**
 * Transfers leadership to `to`, or to the most suitable voter if it is null. New proposals are refused until the
 * transfer ends.
 */
export function startTransfer(state: RaftState, id: number, to: NodeId | null): void {
  const refuse = (code: "NOT_LEADER" | "CONFLICT" | "INVALID_ARGUMENT", message: string): void => {
    state.effects.push({ kind: "refused", id, refusal: { code, message, leader: state.leader } });
  };
  if (state.role !== "Leader") return refuse("NOT_LEADER", "only the leader can hand over leadership");
  if (state.transfer !== null) return refuse("CONFLICT", "a leadership transfer is already under way");
  const target = to ?? bestFollower(state);
  if (target === null) return refuse("CONFLICT", "there is no other voter to lead");
  if (!staysVoter(configurationInForce(state).configuration, target))
    return refuse("INVALID_ARGUMENT", `${target} is not a voter`);
  if (target === state.self) {
    state.effects.push({ kind: "transferred", id, leader: target });
    return;
  }
  state.transfer = {
    id,
    to: target,
    deadlineMs: state.nowMs + state.options.electionTimeoutMs + electionTimeMs(state),
    sent: false,
    hasAll: false,
  };
  // The other followers should have the whole log as well when the next leader takes over.
  broadcastAppend(state, false);
  continueTransfer(state);
}

/**
 * Returns the voter that should lead next: the one with the longest log. Silent voters come last, because they may be
 * offline, and then no writes would be possible.
 */
function bestFollower(state: RaftState): NodeId | null {
  const { configuration } = configurationInForce(state);
  const silent = (id: NodeId): number =>
    state.nowMs - (state.progress.get(id)?.heardMs ?? 0) > state.options.electionTimeoutMs ? 1 : 0;
  const match = (id: NodeId): number => state.progress.get(id)?.matchIndex ?? 0;
  const voters = [...state.progress.keys()].filter((id) => staysVoter(configuration, id));
  return voters.sort((a, b) => silent(a) - silent(b) || match(b) - match(a))[0] ?? null;
}

/**
 * Sends TimeoutNow directly after the last entries, so that the target writes both the entries and its vote at once,
 * without waiting for the acknowledgement of the entries. When that acknowledgement arrives, the message is sent again,
 * because the target ignores the first one if it lacked an entry.
 */
export function continueTransfer(state: RaftState): void {
  const { transfer, log } = state;
  if (state.role !== "Leader" || transfer === null || transfer.hasAll) return;
  const progress = state.progress.get(transfer.to);
  if (progress === undefined) return;
  sendAppend(state, transfer.to, progress, false);
  transfer.hasAll = progress.matchIndex >= log.lastIndex;
  const isSent = progress.mode === "replicate" && progress.nextIndex > log.lastIndex;
  if (!transfer.hasAll && (transfer.sent || !isSent)) return;
  transfer.sent = true;
  trace(state, { event: "TransferLeadership", to: transfer.to });
  const { group, self: from, currentTerm: term } = state;
  send(state, { kind: "TimeoutNowRequest", group, from, to: transfer.to, term, lastLogIndex: log.lastIndex });
}

/** Campaigns at once, unless entries are missing here: then voters that have them would refuse their votes. */
export function handleTimeoutNowRequest(state: RaftState, message: TimeoutNowRequest): void {
  if (message.term !== state.currentTerm || state.role !== "Follower" || !mayCampaign(state)) return;
  if (message.lastLogIndex > state.log.lastIndex) return;
  becomeCandidate(state, true, { event: "HandleTimeoutNowRequest", from: message.from, messageTerm: message.term });
}
