/**
 * Linearizable reads (dissertation, 6.4; row R3). The leader notes its commit index, starts a round of heartbeats, and
 * answers when a quorum has acknowledged the round: this proves that it still led after the read arrived. A follower
 * asks the leader for such an index, and answers its readers when it has committed up to there. `spec/Reads.tla` has
 * the same steps under the same names.
 */

import { backoffMs } from "../../base/backoff.ts";
import { quorumValue } from "./configuration.ts";
import { hasLease } from "./lease.ts";
import type { NodeId, ReadIndexRequest, ReadIndexResponse } from "./message.ts";
import type { Reader } from "./read-state.ts";
import { broadcastAppend, sendCommitIndex } from "./replicate.ts";
import { configurationInForce, send, trace } from "./state.ts";
import type { RaftState } from "./state.ts";

/** Starts a batch of reads. */
export function readIndex(state: RaftState, ids: readonly number[]): void {
  if (ids.length === 0) return;
  if (state.role === "Leader") return readAsLeader(state, ids);
  if (state.leader === null) return refuseAll(state, ids, "no leader is known that could confirm a consistent read");
  for (const id of ids) state.reads.next.push(id);
  ask(state);
}

function refuseAll(state: RaftState, ids: readonly number[], message: string): void {
  for (const id of ids)
    state.effects.push({ kind: "refused", id, refusal: { code: "NOT_LEADER", message, leader: state.leader } });
}

function readAsLeader(state: RaftState, ids: readonly number[]): void {
  const { confirmed } = state.reads;
  if (confirmed !== null && hasLease(state, confirmed)) {
    const index = state.commitIndex;
    trace(state, {
      event: "ServeLeaseRead",
      round: confirmed.round,
      localMs: Math.ceil(state.nowMs),
      driftPpm: state.options.clockDriftPpm ?? 0,
    });
    for (const id of ids) state.effects.push({ kind: "read-ready", id, index });
    return;
  }
  for (const id of ids) state.reads.queue.push({ kind: "own", id });
  serveReads(state);
}

/** Answers the readers of a confirmed round, and begins the next round for readers that arrived in the meantime. */
export function serveReads(state: RaftState): void {
  for (;;) {
    if (state.reads.open !== null && !confirm(state)) return;
    if (!beginRound(state)) return;
  }
}

/**
 * Begins a round. Returns false if no reader waits, or if the leader has not committed an entry of its term: until then
 * it does not know the commit index (5.4.2, 6.4).
 */
function beginRound(state: RaftState): boolean {
  const { reads } = state;
  if (reads.queue.length === 0 || state.role !== "Leader") return false;
  if (state.log.termAt(state.commitIndex) !== state.currentTerm) return false;
  state.round += 1;
  reads.open = { round: state.round, index: state.commitIndex, sentMs: Math.floor(state.nowMs), readers: reads.queue };
  reads.queue = [];
  trace(state, { event: "ReadIndex", round: state.round, sentMs: reads.open.sentMs });
  broadcastAppend(state, true);
  return true;
}

/** Answers the readers if a quorum of voters has acknowledged the open round. Returns whether it has. */
function confirm(state: RaftState): boolean {
  const { open } = state.reads;
  const { configuration } = configurationInForce(state);
  const reached = quorumValue(configuration, (id) =>
    id === state.self ? state.round : (state.progress.get(id)?.round ?? 0),
  );
  if (open === null || reached < open.round) return false;
  const { round, index, sentMs } = open;
  trace(state, { event: "ServeRead", round, index });
  for (const reader of open.readers) answer(state, reader, round, index);
  state.reads.open = null;
  state.reads.confirmed = { round, sentMs };
  return true;
}

function answer(state: RaftState, reader: Reader, round: number, index: number): void {
  if (reader.kind === "own") {
    state.effects.push({ kind: "read-ready", id: reader.id, index });
    return;
  }
  // A learner in the rotation got no message of this round.
  if ((state.progress.get(reader.node)?.sentCommit ?? index) < index) sendCommitIndex(state, reader.node);
  const { group, self: from, currentTerm: term } = state;
  send(state, {
    kind: "ReadIndexResponse",
    group,
    from,
    to: reader.node,
    term,
    question: reader.question,
    granted: true,
    round,
    index,
  });
}

/** Notes that this follower acknowledges the leader's round, once for each round, and records its promise. */
export function acknowledgeRound(state: RaftState, from: NodeId, round: number): void {
  const { acknowledged } = state.reads;
  if (round === 0 || (acknowledged.term === state.currentTerm && acknowledged.round >= round)) return;
  state.reads.acknowledged = { term: state.currentTerm, round };
  const localMs = Math.ceil(state.nowMs);
  const promised = promiseMs(state);
  if (promised > 0) state.promisedUntilMs = localMs + promised;
  trace(state, { event: "AcknowledgeRound", from, round, promiseMs: promised, localMs });
}

/** Returns for how long this node, after contact with a leader, votes for no other; 0: it makes no promise. */
export function promiseMs(state: RaftState): number {
  return state.options.clockDriftPpm === null ? 0 : state.options.electionTimeoutMs;
}

/**
 * Asks the leader for one index for all waiting reads. The clock continues after a restart, so the number of the
 * request is never used twice.
 */
function ask(state: RaftState): void {
  const { reads, leader } = state;
  if (reads.asked !== null || reads.next.length === 0 || leader === null) return;
  reads.question = Math.max(reads.question + 1, Math.floor(state.nowMs * 1000));
  reads.asked = { question: reads.question, leader, ids: reads.next, sinceMs: state.nowMs, grant: null };
  reads.next = [];
  trace(state, { event: "AskReadIndex", to: leader });
  const { group, self: from, currentTerm: term } = state;
  send(state, { kind: "ReadIndexRequest", group, from, to: leader, term, question: reads.question });
}

/**
 * Handles a follower's request for a read index. A node that does not lead refuses it at once, so that the follower
 * need not wait.
 */
export function handleReadIndexRequest(state: RaftState, message: ReadIndexRequest): void {
  const { from: node, question } = message;
  if (state.role === "Leader") {
    state.reads.queue.push({ kind: "follower", node, question });
    return serveReads(state);
  }
  const { group, self: from, currentTerm: term } = state;
  send(state, { kind: "ReadIndexResponse", group, from, to: node, term, question, granted: false, round: 0, index: 0 });
}

export function handleReadIndexResponse(state: RaftState, message: ReadIndexResponse): void {
  const { asked } = state.reads;
  if (asked === null || asked.question !== message.question || asked.leader !== message.from || asked.grant !== null)
    return;
  if (!message.granted) return refuseReads(state, "the node that was asked for a read index does not lead");
  const { term, round, index } = message;
  asked.grant = { term, round, index };
  state.reads.repeated = 0;
  serveAsked(state);
}

/**
 * Answers the follower's readers when its commit index has reached the leader's read index. Committed entries are
 * applied before the answer.
 */
export function serveAsked(state: RaftState): void {
  const { asked } = state.reads;
  if (asked?.grant == null || state.commitIndex < asked.grant.index) return;
  const { term: messageTerm, round, index } = asked.grant;
  trace(state, { event: "ServeForwardedRead", from: asked.leader, messageTerm, round, index });
  for (const id of asked.ids) state.effects.push({ kind: "read-ready", id, index });
  state.reads.asked = null;
  ask(state);
}

/** Longest wait for an answer, in election timeouts. */
const longestWait = 16;

/**
 * Repeats a request whose answer may be lost, under a new number, since an index for the earlier request may be
 * outdated. The wait doubles each time, because the answer may only be slow: it takes two round trips, from the
 * follower to the leader and from the leader to its quorum.
 */
export function askAgain(state: RaftState): void {
  const { asked, next, repeated } = state.reads;
  const firstMs = state.options.electionTimeoutMs;
  const retryTimeoutMs = backoffMs({ firstMs, lastMs: longestWait * firstMs }, repeated);
  if (asked === null || asked.grant !== null || state.nowMs - asked.sinceMs < retryTimeoutMs) return;
  state.reads.repeated += 1;
  state.reads.next = [...asked.ids, ...next];
  state.reads.asked = null;
  ask(state);
}

/** Refuses all waiting reads after a change of role, term or leader. The clients may try again. */
export function refuseReads(state: RaftState, message: string): void {
  const { asked, next, open, queue } = state.reads;
  const readers = [...(open?.readers ?? []), ...queue];
  const own = readers.flatMap((reader) => (reader.kind === "own" ? [reader.id] : []));
  state.reads = { ...state.reads, asked: null, next: [], open: null, queue: [], repeated: 0 };
  refuseAll(state, [...(asked?.ids ?? []), ...next, ...own], message);
}
