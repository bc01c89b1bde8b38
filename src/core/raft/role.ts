/** Transitions to pre-candidate, candidate and leader (Raft paper, figure 4). */

import {
  configurationInForce,
  announceRole,
  rotatesLearners,
  resetElectionTimer,
  trace,
  persist,
  send,
  sendWhenDurable,
} from "./state.ts";
import { countElection } from "./election-time.ts";
import { newProgress } from "./progress.ts";
import type { RaftState } from "./state.ts";
import type { RaftStep } from "./trace-event.ts";
import { allVoters, hasQuorum, isVoter, members } from "./configuration.ts";
import type { NodeId, PreVoteRequest, RequestVoteRequest } from "./message.ts";
import { appendAsLeader, sendAppend } from "./replicate.ts";
import { advanceCommitIndex } from "./commit.ts";
import { refuseReads } from "./read.ts";

/** Asks all voters whether an election could be won, before the term is raised (dissertation, 9.6). */
export function becomePreCandidate(state: RaftState): void {
  state.role = "PreCandidate";
  state.leader = null;
  state.votes = new Set([state.self]);
  refuseReads(state, "this node looks for another leader");
  resetElectionTimer(state);
  trace(state, { event: "BecomePreCandidate" });
  announceRole(state);
  for (const voter of otherVoters(state))
    send(state, voteRequest(state, "PreVoteRequest", voter, state.currentTerm + 1));
  if (hasVoteQuorum(state)) becomeCandidate(state, false);
}

/**
 * Starts an election (5.2). The vote requests are sent, and this node's own vote counts, when term and vote are
 * durable.
 */
export function becomeCandidate(state: RaftState, transfer: boolean, step: RaftStep = { event: "Timeout" }): void {
  state.currentTerm += 1;
  state.votedFor = state.self;
  state.role = "Candidate";
  state.leader = null;
  state.votes.clear();
  countElection(state);
  refuseReads(state, "this node looks for another leader");
  resetElectionTimer(state);
  trace(state, step);
  announceRole(state);
  persist(state, { hardState: true });
  for (const voter of otherVoters(state)) {
    sendWhenDurable(state, { ...voteRequest(state, "RequestVoteRequest", voter, state.currentTerm), transfer });
  }
}

function otherVoters(state: RaftState): readonly NodeId[] {
  return allVoters(configurationInForce(state).configuration)
    .map((voter) => voter.id)
    .filter((id) => id !== state.self);
}

function voteRequest<K extends "PreVoteRequest" | "RequestVoteRequest">(
  state: RaftState,
  kind: K,
  to: NodeId,
  term: number,
) {
  const { group, self: from, log } = state;
  const request = {
    kind,
    group,
    from,
    to,
    term,
    lastLogIndex: log.lastIndex,
    lastLogTerm: log.lastTerm,
    transfer: false,
  };
  return request as unknown as K extends "PreVoteRequest" ? PreVoteRequest : RequestVoteRequest;
}

/** True when the granted votes are a quorum of the configuration in force. */
function hasVoteQuorum(state: RaftState): boolean {
  return hasQuorum(configurationInForce(state).configuration, (id) => state.votes.has(id));
}

/** Counts a granted vote, and continues to the next role when there is a quorum. */
export function countVote(state: RaftState, voter: NodeId): void {
  if (!isVoter(configurationInForce(state).configuration, voter)) return;
  state.votes.add(voter);
  if (!hasVoteQuorum(state)) return;
  if (state.role === "PreCandidate") becomeCandidate(state, false);
  else if (state.role === "Candidate") becomeLeader(state);
}

/**
 * Becomes leader and appends an entry of the new term at once: only by committing it the leader learns which entries
 * are committed (5.4.2, 8). The entry contains the id of the leader, for readers of the log.
 */
function becomeLeader(state: RaftState): void {
  const { votes } = state;
  state.role = "Leader";
  state.leader = state.self;
  state.votes = new Set();
  state.reads = { ...state.reads, confirmed: null, hasTransferred: false, rollCall: 0 };
  state.round = 0;
  state.preference.fitSinceMs = null;
  state.progress = new Map();
  syncProgress(state);
  // A node that has just voted is reachable and usually has the same log, so the leader sends it new entries without
  // waiting for its first answer.
  for (const [id, progress] of state.progress) if (votes.has(id)) progress.mode = "replicate";
  state.quorumDeadlineMs = state.nowMs + state.options.electionTimeoutMs;
  state.termStartIndex = state.log.lastIndex + 1;
  state.uncommittedBytes = 0;
  for (const entry of state.log.slice(state.commitIndex + 1, state.log.lastIndex)) state.uncommittedBytes += entry.size;
  const payload = new TextEncoder().encode(state.self);
  const entries = appendAsLeader(state, [{ kind: "noop", payload }], state.ownEntryTimeMs());
  trace(state, { event: "BecomeLeader", members: configurationInForce(state) });
  persist(state, { hardState: false, entries });
  announceRole(state);
  // Include the learners that are served round-robin, so that they know their leader at once.
  for (const [to, progress] of state.progress) sendAppend(state, to, progress, true);
  advanceCommitIndex(state);
}

/**
 * Creates a progress record for every other member of the configuration in force, and deletes those of former members.
 */
export function syncProgress(state: RaftState): void {
  const { configuration } = configurationInForce(state);
  const wanted = new Set(members(configuration).map((member) => member.id));
  for (const id of state.progress.keys()) if (!wanted.has(id)) state.progress.delete(id);
  for (const id of wanted) {
    if (id === state.self || state.progress.has(id)) continue;
    state.progress.set(id, newProgress(state.log.lastIndex + 1, state.nowMs));
  }
  const isRotating = rotatesLearners(state);
  for (const [id, progress] of state.progress) {
    progress.isLearner = !isVoter(configuration, id);
    if (progress.isLearner && isRotating) progress.isSpared = true;
  }
}
