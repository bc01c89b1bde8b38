/**
 * The AppendEntries RPC (Raft paper, figure 2): a follower makes its log equal to that of the leader.
 *
 * 1. The follower refuses a request of an older term. Otherwise it follows the sender.
 * 2. If its log lacks the entry before the new ones, it refuses with a hint, and the leader retries from there.
 * 3. It truncates its log at the first conflicting entry, if any, and appends the entries that it lacks.
 * 4. It advances its commit index, at most to the last index that this request has matched.
 * 5. It responds when its pending writes are durable. The leader then advances its own commit index (`commit.ts`).
 *
 * Requests may arrive late or twice, so only a conflict truncates the log, and never at a committed entry. A crash of
 * the follower can lose only entries that it has not acknowledged, and the leader sends those again.
 */

import { assert, present } from "../../base/assert.ts";
import type { Entry } from "../../base/entry.ts";
import { advanceCommitIndex, commitTo, sendRemovedNotice } from "./commit.ts";
import { configurationOf } from "./configuration.ts";
import { keepAlive } from "./keep-alive.ts";
import type { AppendEntriesRequest, AppendEntriesResponse } from "./message.ts";
import { acknowledgeRound, promiseMs, serveAsked, serveReads } from "./read.ts";
import { acceptsFrom } from "./relay.ts";
import { isSameHeartbeat, recordMatch, recordMismatch } from "./replicate.ts";
import { follow } from "./follower.ts";
import { configurationInForce, persist, recordLeaderContact, sendWhenDurable, trace } from "./state.ts";
import type { Progress } from "./progress.ts";
import type { RaftState } from "./state.ts";
import { sendNext } from "./quorum-first.ts";
import { continueTransfer } from "./transfer.ts";

/**
 * Appends the entries if they match the log, and refuses them otherwise. The successful response is sent when the
 * entries are durable.
 */
export function handleAppendEntriesRequest(state: RaftState, message: AppendEntriesRequest): void {
  if (message.relay !== undefined && !acceptsFrom(state, message.relay)) return;
  if (message.term < state.currentTerm) {
    if (!sendRemovedNotice(state, message.from)) refuse(state, message, 0);
    return;
  }
  assert(state.role !== "Leader" || message.term > state.currentTerm, "a term has at most one leader");
  if (isRepeatedHeartbeat(state, message)) {
    recordLeaderContact(state);
    reply(state, message, true, message.prevLogIndex);
    return;
  }
  const hardState = follow(state, message.term, message.from);
  recordLeaderContact(state);
  const previous = state.log.termAt(message.prevLogIndex);
  const beforeStart = message.prevLogIndex < state.log.startIndex;
  if (!beforeStart && previous !== message.prevLogTerm) {
    const hint = mismatchHint(state, message.prevLogIndex);
    refuse(state, message, hint, hardState);
    return;
  }
  accept(state, message, hardState);
}

/**
 * True for a heartbeat that equals the previous one and changes nothing here. Answering it again is not a step of the
 * specification, so it gets no trace line.
 */
function isRepeatedHeartbeat(state: RaftState, message: AppendEntriesRequest): boolean {
  const { from, term, prevLogIndex, leaderCommit, entries } = message;
  if (entries.length > 0 || term !== state.currentTerm || state.role !== "Follower" || state.leader !== from)
    return false;
  if (state.pending.length > 0 || Math.min(leaderCommit, prevLogIndex) > state.commitIndex) return false;
  return isSameHeartbeat(state.latestHeartbeat, message);
}

function accept(state: RaftState, message: AppendEntriesRequest, hardState: boolean): void {
  const { fresh, truncateFrom } = freshEntries(state, message.entries);
  const former = configurationInForce(state);
  if (truncateFrom !== undefined) truncate(state, truncateFrom);
  state.log.append(fresh);
  for (const entry of fresh) {
    if (entry.kind === "configuration")
      state.configurations.push({ index: entry.index, configuration: configurationOf(entry) });
  }
  const matchIndex = message.prevLogIndex + message.entries.length;
  commitTo(state, Math.min(message.leaderCommit, matchIndex), () => {
    const step = requestStep(message, entriesInLog(state, message.entries, fresh), true, matchIndex);
    const members = configurationInForce(state);
    trace(state, members === former ? step : { ...step, members });
  });
  if (hardState || fresh.length > 0) {
    persist(state, { hardState, entries: fresh, ...(truncateFrom === undefined ? {} : { truncateFrom }) });
  }
  announceConfiguration(state, former.index, truncateFrom !== undefined);
  const { from, term, prevLogIndex, prevLogTerm, leaderCommit, entries } = message;
  state.latestHeartbeat = entries.length === 0 ? { from, term, prevLogIndex, prevLogTerm, leaderCommit } : null;
  reply(state, message, true, matchIndex);
  serveAsked(state);
}

/**
 * Returns the entries that are missing here, and the first index that conflicts with the leader's log, if any. Only a
 * conflict truncates the log (5.3).
 */
function freshEntries(state: RaftState, entries: readonly Entry[]): { fresh: readonly Entry[]; truncateFrom?: number } {
  const { log } = state;
  let at = 0;
  while (at < entries.length) {
    const entry = present(entries[at], "within the message");
    if (entry.index > log.lastIndex) break;
    if (entry.index > log.startIndex && log.termAt(entry.index) !== entry.term) {
      return { fresh: entries.slice(at), truncateFrom: entry.index };
    }
    at += 1;
  }
  return { fresh: at === 0 ? entries : entries.slice(at) };
}

/** This invariant also fails if a member that had forgotten entries has helped to elect the leader. */
export const committedEntryStays = "a committed entry is never truncated";

/**
 * Removes conflicting entries from the end of the log, and with them their configurations (dissertation, 4.1; row M4).
 */
function truncate(state: RaftState, from: number): void {
  assert(from > state.commitIndex, committedEntryStays);
  state.log.truncateFrom(from);
  state.configurations = state.configurations.filter((placed) => placed.index < from);
}

function announceConfiguration(state: RaftState, before: number, truncated: boolean): void {
  const placed = configurationInForce(state);
  if (placed.index !== before || truncated) state.effects.push({ kind: "configuration", ...placed });
}

/**
 * Returns the index at which the leader should try next: the one before the conflicting term (5.3, last paragraphs).
 */
function mismatchHint(state: RaftState, prevLogIndex: number): number {
  if (prevLogIndex > state.log.lastIndex) return state.log.lastIndex;
  const term = state.log.termAt(prevLogIndex);
  let hint = prevLogIndex - 1;
  while (hint > state.commitIndex && state.log.termAt(hint) === term) hint -= 1;
  return hint;
}

function refuse(state: RaftState, message: AppendEntriesRequest, hint: number, hardState = false): void {
  trace(state, requestStep(message, message.entries, false, hint));
  if (hardState) persist(state, { hardState });
  reply(state, message, false, hint);
}

function reply(state: RaftState, message: AppendEntriesRequest, success: boolean, matchIndex: number): void {
  const { group, self: from, currentTerm: term } = state;
  const { from: to } = message;
  // Rounds are counted from 0 in each term. Ignore the round of an older term, even if the same node leads again.
  const round = message.term === term ? message.round : 0;
  acknowledgeRound(state, to, round);
  if (message.term === term) keepAlive(state, round);
  sendWhenDurable(state, {
    kind: "AppendEntriesResponse",
    group,
    from,
    to,
    term,
    success,
    matchIndex,
    round,
    promiseMs: promiseMs(state),
  });
}

function requestStep(message: AppendEntriesRequest, entries: readonly Entry[], success: boolean, matchIndex: number) {
  const { from, term: messageTerm, prevLogIndex, prevLogTerm, leaderCommit } = message;
  const event = "HandleAppendEntriesRequest" as const;
  return { event, from, messageTerm, prevLogIndex, prevLogTerm, entries, leaderCommit, success, matchIndex };
}

/** Returns the received entries as the local log has them, so that the trace shows what this node acknowledges. */
function entriesInLog({ log }: RaftState, received: readonly Entry[], fresh: readonly Entry[]): readonly Entry[] {
  return fresh === received ? received : received.map((entry) => log.entryAt(entry.index) ?? entry);
}

/**
 * True when the hint of a refusal lowers `nextIndex`. Only then does the leader probe again at once, so the exchange of
 * requests and refusals always ends.
 */
function movesBack(progress: Progress, hint: number): boolean {
  return progress.mode !== "snapshot" && Math.max(hint, progress.matchIndex) < progress.nextIndex - 1;
}

/**
 * Records the latest acknowledged round and its promise. The promise counts from the first acknowledgement of the
 * round: a later one for the same round may come from another run of the follower's process.
 */
function noteRound(progress: Progress, { round, promiseMs: promised = 0 }: AppendEntriesResponse): void {
  if (round <= progress.round) return;
  progress.round = round;
  progress.promiseMs = promised;
}

function traceResponse(
  state: RaftState,
  { from, term: messageTerm, success, matchIndex }: AppendEntriesResponse,
): void {
  trace(state, { event: "HandleAppendEntriesResponse", from, messageTerm, success, matchIndex });
}

export function handleAppendEntriesResponse(state: RaftState, message: AppendEntriesResponse): void {
  const { from, term: messageTerm, success, matchIndex } = message;
  if (messageTerm > state.currentTerm) {
    follow(state, messageTerm, null);
    traceResponse(state, message);
    persist(state, { hardState: true });
    return;
  }
  const progress = state.progress.get(from);
  if (state.role !== "Leader" || messageTerm !== state.currentTerm || progress === undefined) {
    if (state.role === "Leader") sendRemovedNotice(state, from);
    return;
  }
  progress.heardMs = state.nowMs;
  noteRound(progress, message);
  // A response that repeats what the leader knows is not a step of the specification.
  if (!success || matchIndex > progress.matchIndex) traceResponse(state, message);
  if (success) recordMatch(state, progress, matchIndex);
  else if (movesBack(progress, matchIndex)) recordMismatch(state, progress, matchIndex);
  if (!progress.isLearner) advanceCommitIndex(state);
  if (state.role !== "Leader") return;
  serveReads(state);
  sendNext(state, from, progress);
  continueTransfer(state);
}
