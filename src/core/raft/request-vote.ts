/**
 * The RequestVote RPC (Raft paper, figure 2, 5.2 and 5.4.1).
 *
 * A term must have at most one leader, and that leader must have every committed entry. So a voter grants one vote in
 * each term, and only to a candidate whose log is at least as up to date as its own. The candidate becomes leader when
 * a quorum has granted its request (`role.ts`). Elections normally begin with a pre-vote (`pre-vote.ts`).
 *
 * A voter sends its response only when the term and the vote are on disk. A crash can therefore lose only a vote that
 * no candidate has counted, and a restarted node cannot support two candidates in one term.
 */

import type { RequestVoteRequest, RequestVoteResponse } from "./message.ts";
import { hasLeaderContact, silence } from "./pre-vote.ts";
import { countElection } from "./election-time.ts";
import { follow } from "./follower.ts";
import { countVote } from "./role.ts";
import { persist, type RaftState, resetElectionTimer, sendWhenDurable, trace } from "./state.ts";
import { rejectsRemoved } from "./commit.ts";

/**
 * Grants at most one vote in each term, to a candidate whose log is at least as up to date. The response is sent when
 * the vote is durable. While this node has contact with a leader it ignores the request (dissertation, 4.2.3), unless
 * that leader asked for the election.
 */
export function handleRequestVoteRequest(state: RaftState, message: RequestVoteRequest): void {
  if (rejectsRemoved(state, message)) return;
  if (!message.transfer && message.term > state.currentTerm && hasLeaderContact(state)) return;
  const { from, term, lastLogIndex, lastLogTerm, transfer } = message;
  let hardState = term > state.currentTerm ? follow(state, term, null) : false;
  const free = state.votedFor === null || state.votedFor === from;
  const granted = term === state.currentTerm && free && state.log.isUpToDate(lastLogIndex, lastLogTerm);
  if (granted) {
    hardState ||= state.votedFor !== from;
    state.votedFor = from;
    countElection(state);
    resetElectionTimer(state);
  }
  trace(state, {
    event: "HandleRequestVoteRequest",
    from,
    messageTerm: term,
    lastLogIndexAsked: lastLogIndex,
    lastLogTermAsked: lastLogTerm,
    transfer,
    ...silence(state),
    granted: granted && state.votedFor === from,
  });
  if (hardState) persist(state, { hardState: true });
  const { group, self, currentTerm } = state;
  sendWhenDurable(state, {
    kind: "RequestVoteResponse",
    group,
    from: self,
    to: from,
    term: currentTerm,
    voteGranted: granted,
  });
}

export function handleRequestVoteResponse(state: RaftState, message: RequestVoteResponse): void {
  const { from, term: messageTerm, voteGranted: granted } = message;
  const step = { event: "HandleRequestVoteResponse", from, messageTerm, granted } as const;
  if (messageTerm > state.currentTerm) {
    follow(state, messageTerm, null);
    trace(state, step);
    persist(state, { hardState: true });
    return;
  }
  if (!granted || state.role !== "Candidate" || messageTerm !== state.currentTerm) return;
  trace(state, step);
  countVote(state, from);
}
