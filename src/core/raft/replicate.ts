/**
 * Log replication by the leader (Raft paper, 5.3).
 *
 * The leader must keep a fast follower busy, and must not queue unlimited data for a slow one. It tracks each follower
 * in one of three modes (`progress.ts`):
 *
 * - `probe`: it is unknown where the logs match. The leader sends one batch of entries, and waits for the response.
 * - `replicate`: the leader sends batches without waiting, up to a window of messages and bytes. A refusal that lowers
 *   `nextIndex` leads back to `probe`.
 * - `snapshot`: the follower needs entries that have left memory, so the leader offers a snapshot.
 *
 * `nextIndex` is a guess, and may fall. `matchIndex` grows only by an acknowledgement, and only it counts for
 * commitment. The leader sends entries while it writes them to its own disk. It stores no progress: each new leader
 * begins with a `matchIndex` of 0 for every follower.
 */

import { type Entry, type EntryKind, makeEntries } from "../../base/entry.ts";
import { present } from "../../base/assert.ts";
import type { NodeId } from "./message.ts";
import { relayRequest } from "./relay.ts";
import { membersOutsideRotation, type RaftState, send, trace } from "./state.ts";
import { averageDelay, type Heartbeat, type Progress } from "./progress.ts";

/** Appends entries of the current term to the leader's own log. The caller must trace and persist them. */
export function appendAsLeader(
  state: RaftState,
  payloads: readonly { readonly kind: EntryKind; readonly payload: Uint8Array }[],
  timeMs: number,
): readonly Entry[] {
  const entries = makeEntries(state.log.lastIndex + 1, state.currentTerm, timeMs, payloads);
  state.log.append(entries);
  for (const entry of entries) state.uncommittedBytes += entry.size;
  return entries;
}

/**
 * Sends followers the entries that their windows allow. With `heartbeat`, each gets at least one message. Learners that
 * are served round-robin get nothing now.
 */
export function broadcastAppend(state: RaftState, heartbeat: boolean): void {
  for (const { id } of membersOutsideRotation(state)) {
    const progress = state.progress.get(id);
    if (progress !== undefined) sendAppend(state, id, progress, heartbeat);
  }
}

/**
 * Sends a follower the current commit index, unless an earlier message contained it. Most followers get it with their
 * next entries or at the next tick, which saves a message and its answer for each commit. The leader calls this
 * directly only for followers at which a client waits.
 */
export function sendCommitIndex(state: RaftState, to: NodeId): void {
  const progress = state.progress.get(to);
  if (state.role !== "Leader" || progress?.mode !== "replicate" || progress.sentCommit >= state.commitIndex) return;
  sendAppend(state, to, progress, true);
}

/**
 * Sends one follower as many messages as its window allows; with `heartbeat`, at least one. If `relay` is a voter, that
 * one sends the entries.
 */
export function sendAppend(
  state: RaftState,
  to: NodeId,
  progress: Progress,
  heartbeat: boolean,
  relay: NodeId | null = null,
): void {
  let sent = false;
  if (progress.mode === "snapshot" || state.log.termAt(progress.nextIndex - 1) === undefined) {
    progress.mode = "snapshot";
    if (heartbeat || !progress.probing) sendInstallSnapshot(state, to, progress);
    progress.probing = true;
    return;
  }
  while (maySendEntries(state, progress)) {
    const { maxAppendBytes, maxAppendEntries } = state.options;
    sendEntries(state, to, progress, state.log.sliceBytes(progress.nextIndex, maxAppendBytes, maxAppendEntries), relay);
    sent = true;
  }
  if (heartbeat && !sent) sendEntries(state, to, progress, [], null);
}

function maySendEntries(state: RaftState, progress: Progress): boolean {
  if (progress.nextIndex > state.log.lastIndex) return false;
  if (progress.mode === "probe") return !progress.probing;
  const { maxInflightBytes, maxInflightMessages } = state.options;
  return progress.inflight.length < maxInflightMessages && progress.inflightBytes < maxInflightBytes;
}

/**
 * Returns the round of heartbeats that a member must acknowledge, or 0 for none. Each acknowledgement adds a line to
 * the member's trace, and that of a learner confirms no read. So a learner gets only the round of a roll call.
 */
function roundFor({ round, reads }: RaftState, { isLearner }: Progress): number {
  if (!isLearner) return round;
  return reads.rollCall <= round ? reads.rollCall : 0;
}

function sendEntries(
  state: RaftState,
  to: NodeId,
  progress: Progress,
  entries: readonly Entry[],
  relay: NodeId | null,
): void {
  const prevLogIndex = progress.nextIndex - 1;
  const prevLogTerm = present(state.log.termAt(prevLogIndex), "the entry before the first one sent is known");
  const { group, self: from, currentTerm: term, commitIndex: leaderCommit } = state;
  const round = roundFor(state, progress);
  const message = {
    kind: "AppendEntriesRequest",
    group,
    from,
    to,
    term,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit,
    round,
  } as const;
  if (entries.length > 0 || !isSameHeartbeat(progress.latestHeartbeat, message)) {
    trace(state, { event: "AppendEntries", to, prevLogIndex, prevLogTerm, entries, leaderCommit });
    if (entries.length === 0) progress.latestHeartbeat = { from, term, prevLogIndex, prevLogTerm, leaderCommit };
  }
  send(state, relay === null ? message : relayRequest(message, relay));
  progress.sentCommit = leaderCommit;
  if (entries.length === 0) return;
  if (progress.mode === "probe") {
    progress.probing = true;
    return;
  }
  const lastIndex = prevLogIndex + entries.length;
  const bytes = entries.reduce((sum, entry) => sum + entry.size, 0);
  progress.inflight.push({ lastIndex, bytes, sentMs: state.nowMs });
  progress.inflightBytes += bytes;
  progress.nextIndex = lastIndex + 1;
}

/**
 * True when the two heartbeats are equal. In the specification, the network is the set of all messages ever sent.
 * Sending or receiving an equal message again is not a step, so an idle cluster writes no trace.
 */
export function isSameHeartbeat(
  latest: Heartbeat | null,
  { from, term, prevLogIndex, prevLogTerm, leaderCommit }: Heartbeat,
): boolean {
  if (latest === null || latest.term !== term || latest.leaderCommit !== leaderCommit) return false;
  return latest.prevLogIndex === prevLogIndex && latest.prevLogTerm === prevLogTerm && latest.from === from;
}

function sendInstallSnapshot(state: RaftState, to: NodeId, progress: Progress): void {
  const { group, self: from, currentTerm: term } = state;
  const round = roundFor(state, progress);
  const offer: Heartbeat = { from, term, prevLogIndex: -1, prevLogTerm: -1, leaderCommit: -1 };
  if (!isSameHeartbeat(progress.latestHeartbeat, offer)) trace(state, { event: "OfferSnapshot", to });
  progress.latestHeartbeat = offer;
  // Entries after the first offered snapshot are kept. If they were trimmed all the same, the follower needs a newer
  // snapshot.
  if (progress.offeredIndex < state.log.startIndex)
    progress.offeredIndex = Math.max(state.rowsDurable, state.log.startIndex);
  send(state, {
    kind: "InstallSnapshotRequest",
    group,
    from,
    to,
    term,
    lastIncludedIndex: state.log.startIndex,
    round,
  });
}

/**
 * Records that the follower acknowledged all entries up to `matchIndex`. Late acknowledgements of older entries change
 * nothing. A follower that needs trimmed entries continues to wait for its snapshot.
 */
export function recordMatch(state: RaftState, progress: Progress, matchIndex: number): void {
  progress.matchIndex = Math.max(progress.matchIndex, matchIndex);
  if (progress.mode === "snapshot" && progress.matchIndex < state.log.startIndex) return;
  if (progress.mode !== "replicate") {
    progress.mode = "replicate";
    progress.nextIndex = progress.matchIndex + 1;
  }
  progress.nextIndex = Math.max(progress.nextIndex, progress.matchIndex + 1);
  progress.probing = false;
  while (progress.inflight[0] !== undefined && progress.inflight[0].lastIndex <= progress.matchIndex) {
    const { bytes = 0, sentMs = state.nowMs } = progress.inflight.shift() ?? {};
    progress.inflightBytes -= bytes;
    progress.delayMs = averageDelay(progress.delayMs, state.nowMs - sentMs);
  }
}

/** Records that the follower's log does not match: continue at its hint, with one message at a time. */
export function recordMismatch(state: RaftState, progress: Progress, hint: number): void {
  progress.mode = "probe";
  progress.probing = false;
  progress.inflight = [];
  progress.inflightBytes = 0;
  progress.nextIndex = Math.max(progress.matchIndex, Math.min(hint, state.log.lastIndex)) + 1;
}
