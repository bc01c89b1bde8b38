/**
 * Quorum-first replication (called "thrifty" in Moraru, Andersen and Kaminsky: "There Is More Consensus in Egalitarian
 * Parliaments", 2013). The leader sends new entries at once only to a quorum: the voters that answer soonest. The other
 * followers get them with the next tick, many in one message. A single write then costs the cluster a quarter less. The
 * specification allows it, since a message may be sent at any time.
 */

import { allVoters, hasQuorum } from "./configuration.ts";
import type { NodeId } from "./message.ts";
import { sendToLearners } from "./learner-rotation.ts";
import type { Progress } from "./progress.ts";
import { recordMismatch, sendAppend, sendCommitIndex } from "./replicate.ts";
import { configurationInForce, membersOutsideRotation, type RaftState } from "./state.ts";

/**
 * Replace a member of this quorum only if it is this many times slower than another voter. The others get larger
 * messages, so their answers take longer. Without this factor, the quorum would change too often.
 */
const advantage = 2;

/** Sends new entries to the quorum. */
export function sendNewEntries(state: RaftState): void {
  for (const { id } of membersOutsideRotation(state)) {
    const progress = state.progress.get(id);
    if (progress?.isSpared === false) sendAppend(state, id, progress, false);
  }
}

/** After a response, sends the follower the entries that it may get before the next tick. */
export function sendNext(state: RaftState, to: NodeId, progress: Progress): void {
  if (!progress.isSpared || progress.nextIndex <= progress.dueIndex) sendAppend(state, to, progress, false);
}

/**
 * Sends the deferred entries and the commit index, and chooses the quorum again. The leader calls this at each tick. So
 * if a voter of the quorum falls silent, clients wait one tick longer.
 */
export function sendDeferred(state: RaftState): void {
  for (const { id } of allVoters(configurationInForce(state).configuration)) {
    const progress = state.progress.get(id);
    if (progress !== undefined) sendRest(state, id, progress);
  }
  sendToLearners(state);
  chooseQuorum(state);
}

/** Sends a member all entries that it has not got, and the commit index. */
function sendRest(state: RaftState, to: NodeId, progress: Progress): void {
  if (progress.isSpared) sendAppend(state, to, progress, false);
  sendCommitIndex(state, to);
  progress.dueIndex = state.log.lastIndex;
}

/**
 * Handles a broken connection to a follower: messages in flight may be lost. If the follower was in the quorum, another
 * takes its place at once.
 */
export function followerLost(state: RaftState, peer: NodeId): void {
  const progress = state.progress.get(peer);
  if (progress?.mode !== "replicate") return;
  recordMismatch(state, progress, progress.matchIndex);
  progress.probing = true;
  if (!progress.isLearner) sendDeferred(state);
}

/**
 * Chooses the fastest quorum. This node counts like the others: if its disk is slow, a commit does not wait for it
 * either.
 */
function chooseQuorum(state: RaftState): void {
  const { configuration } = configurationInForce(state);
  const voters = allVoters(configuration).map(({ id }) => ({ id, delayMs: expectedDelay(state, id) }));
  voters.sort((a, b) => a.delayMs - b.delayMs);
  const quorum = new Set<NodeId>();
  for (const { id } of voters) {
    if (hasQuorum(configuration, (voter) => quorum.has(voter))) break;
    quorum.add(id);
  }
  for (const { id } of membersOutsideRotation(state)) {
    const progress = state.progress.get(id);
    if (progress !== undefined) progress.isSpared = !quorum.has(id);
  }
}

/**
 * Estimates how long a voter takes to make an entry durable: its average delay, or the age of its oldest unanswered
 * message if that is longer.
 */
function expectedDelay({ self, pending, writeMs, progress, nowMs }: RaftState, id: NodeId): number {
  if (id === self) return Math.max(writeMs, nowMs - (pending[0]?.sinceMs ?? nowMs));
  const follower = progress.get(id);
  if (follower?.mode !== "replicate") return Infinity;
  const delayMs = Math.max(follower.delayMs, nowMs - (follower.inflight[0]?.sentMs ?? nowMs));
  return follower.isSpared ? delayMs * advantage : delayMs;
}
