/**
 * The completion of disk writes (`Persist` in `spec/Raft.tla`), and the trimming of the log.
 *
 * The core does not wait for the disk. A step that changes term, vote or log adds a write to `state.pending`, and the
 * messages that depend on this write wait with it. When the write is durable, `persisted` sends these messages, and
 * counts the node's own vote or its own copy of the entries. So no quorum includes data that a crash could lose. A
 * restarted node finds its last durable state, or that of a pending write which had just reached the disk.
 *
 * The log shrinks in two steps:
 *
 * 1. Entries that are committed and durable leave memory when the log exceeds its limits (`forgetEntries`).
 * 2. They leave the disk when the rows on disk contain their effects, because a restart needs them until then
 *    (`rowsDurable`).
 */

import { assert } from "../../base/assert.ts";
import { advanceCommitIndex } from "./commit.ts";
import { awaitElection } from "./election-time.ts";
import { withWrite } from "./latency-peak.ts";
import { countVote } from "./role.ts";
import { type RaftState, send, trace } from "./state.ts";
import { averageDelay, type Progress } from "./progress.ts";
import { continueTransfer } from "./transfer.ts";

/**
 * Handles the completion of all writes up to `sequence`: sends the messages that waited for them, and counts the node's
 * own vote or log.
 */
export function persisted(state: RaftState, sequence: number): void {
  let count = 0;
  while (state.pending[count] !== undefined && (state.pending[count]?.sequence ?? Infinity) <= sequence) count += 1;
  assert(count > 0, "a write that becomes durable was pending");
  const done = state.pending.splice(0, count);
  const last = done[count - 1];
  assert(last !== undefined, "there is a last write");
  state.durableTerm = last.term;
  state.durableIndex = last.lastIndex;
  state.writeMs = averageDelay(state.writeMs, state.nowMs - last.sinceMs);
  // A write begins when the one before it has ended.
  const beganMs = Math.max(last.sinceMs, state.writePeak.atMs);
  state.writePeak = withWrite(state.writePeak, state.nowMs - beganMs, state.nowMs);
  state.isDiskStalled = false;
  trace(state, { event: "Persist", count });
  for (const write of done) for (const message of write.messages) send(state, message);
  countOwn(state);
  // The vote request or the vote is sent only now, so the wait for the election starts now.
  if (state.leader === null) awaitElection(state);
  forgetEntries(state);
}

/** Counts this node's own vote in an election, or its own log for the commit index. */
function countOwn(state: RaftState): void {
  if (state.durableTerm !== state.currentTerm) return;
  if (state.role === "Candidate" && state.votedFor === state.self) countVote(state, state.self);
  if (state.role !== "Leader") return;
  advanceCommitIndex(state);
  continueTransfer(state);
}

/** For a follower that responds but lags, the leader keeps up to this many times `keepEntries` and `keepBytes`. */
const laggingFactor = { entries: 32, bytes: 4 };
/**
 * Number of election timeouts after which a silent follower is ignored. A follower that installs a snapshot is silent
 * for longer.
 */
const silence = { entries: 2, snapshot: 20 };
/** Smallest part of the log that is removed at once, because each removal moves the remaining entries. */
const leastCut = 0.125;

/**
 * Removes committed and durable entries from memory, except those that followers will soon need. The remaining log is
 * limited in entries and in bytes, so a slow or offline follower cannot fill the leader's memory. On disk the entries
 * stay until the rows contain their effects.
 */
function forgetEntries(state: RaftState): void {
  const { log, options } = state;
  const { keepEntries, keepBytes } = options;
  const length = log.lastIndex - log.startIndex;
  if (length <= keepEntries && log.bytes <= keepBytes) return;
  const least = keepFrom(state, keepEntries * laggingFactor.entries, keepBytes * laggingFactor.bytes);
  let trimTo = keepFrom(state, keepEntries, keepBytes);
  if (trimTo - log.startIndex < length * leastCut) return;
  for (const progress of state.progress.values()) {
    const needed = neededBy(state, progress);
    if (needed >= least) trimTo = Math.min(trimTo, needed);
  }
  if (trimTo - log.startIndex >= length * leastCut) log.trimTo(trimTo);
}

/**
 * Notes that all rows up to `index` are on disk, so that a restart does not need older entries. Entries that have left
 * memory as well are then removed from the disk.
 */
export function rowsDurable(state: RaftState, index: number): void {
  state.rowsDurable = Math.max(state.rowsDurable, index);
  forgetEntries(state);
  const trimTo = Math.min(state.rowsDurable, state.log.startIndex);
  if (trimTo <= state.trimmedTo) return;
  state.trimmedTo = trimTo;
  state.effects.push({ kind: "trim", index: trimTo });
}

/**
 * Returns the index after which the follower needs entries, or -1 if it needs none. A follower that fetches a snapshot
 * needs the entries after that snapshot, however long the transfer takes. Without them it would have to fetch another
 * snapshot, again and again.
 */
function neededBy({ nowMs, options }: RaftState, { mode, heardMs, matchIndex, offeredIndex }: Progress): number {
  const silentFor = (nowMs - heardMs) / options.electionTimeoutMs;
  if (mode === "snapshot") return silentFor < silence.snapshot ? Math.max(matchIndex, offeredIndex) : -1;
  return mode === "replicate" && silentFor < silence.entries ? matchIndex : -1;
}

/** Returns the last index that can be removed if at least this many entries or bytes are kept. */
function keepFrom({ commitIndex, durableIndex, log }: RaftState, entries: number, bytes: number): number {
  return Math.min(commitIndex, durableIndex, Math.max(log.lastIndex - entries, log.indexBefore(bytes)));
}
