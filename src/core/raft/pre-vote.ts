/**
 * Pre-vote (dissertation, 9.6), and the rule that protects a working leader (4.2.3).
 *
 * An isolated node would raise its term at each timeout, and would depose the leader when it returns. So a node first
 * asks the voters whether they would elect it in the next term, and raises its term only if a quorum agrees. A voter
 * agrees if that term is newer than its own, the log of the candidate is up to date, and the voter has no contact with
 * a leader (`hasLeaderContact`).
 *
 * A pre-vote changes neither the term nor the vote of the voter, so it needs no write. A crash loses the time of the
 * last contact with the leader. A restarted node therefore refuses for one election timeout, which also keeps any
 * promise that it has made for a read lease (`lease.ts`).
 */

import { allVoters } from "./configuration.ts";
import type { NodeId, PreVoteRequest, PreVoteResponse } from "./message.ts";
import { awaitCandidate } from "./election-time.ts";
import { follow } from "./follower.ts";
import { becomePreCandidate, countVote } from "./role.ts";
import { configurationInForce, mayCampaign, persist, send, trace } from "./state.ts";
import type { RaftState } from "./state.ts";
import { rejectsRemoved } from "./commit.ts";

/** Answers whether this node would vote for the sender. The vote itself is not recorded. */
export function handlePreVoteRequest(state: RaftState, message: PreVoteRequest): void {
  if (rejectsRemoved(state, message)) return;
  const { lastLogIndex, lastLogTerm } = message;
  const upToDate = state.log.isUpToDate(lastLogIndex, lastLogTerm);
  const granted = message.term > state.currentTerm && upToDate && !hasLeaderContact(state);
  trace(state, {
    event: "HandlePreVoteRequest",
    from: message.from,
    messageTerm: message.term,
    lastLogIndexAsked: lastLogIndex,
    lastLogTermAsked: lastLogTerm,
    ...silence(state),
    granted,
  });
  const term = granted ? message.term : state.currentTerm;
  send(state, {
    kind: "PreVoteResponse",
    group: state.group,
    from: state.self,
    to: message.from,
    term,
    voteGranted: granted,
  });
  if (granted) awaitCandidate(state);
  if (!upToDate && message.term > state.currentTerm && !hasLeaderContact(state)) campaignInstead(state, message.from);
}

/**
 * Campaigns in place of `asker`, whose log is not up to date, so that it cannot win here. This is common for followers
 * that receive entries later than others. Only the first other voter of the configuration does this, without waiting
 * for its own timeout, so that votes do not split.
 */
function campaignInstead(state: RaftState, asker: NodeId): void {
  const next = allVoters(configurationInForce(state).configuration).find(
    ({ id }) => id !== asker && id !== state.leader,
  );
  if (state.role === "Follower" && next?.id === state.self && mayCampaign(state)) becomePreCandidate(state);
}

/**
 * True when this node must not help another node to lead: it leads, or had contact with a leader within the shortest
 * election timeout (4.2.3). A newer term does not change that, since the node may have promised it (leases, 6.4.1). A
 * node that has just started may have had contact with a leader before. If the leader's process has ended, only the
 * promise counts.
 */
export function hasLeaderContact(state: RaftState): boolean {
  const { localMs, heardMs, leaderGone = false } = silence(state);
  if (state.role === "Leader") return true;
  return localMs - heardMs < state.options.electionTimeoutMs && !(leaderGone && localMs >= state.promisedUntilMs);
}

/** What a voter knows about its contact with the leader. */
export interface Silence {
  /**
   * Current time, and time of the last contact with the leader, by this node's clock. Rounded to whole milliseconds so
   * that the difference is never too long.
   */
  readonly localMs: number;
  readonly heardMs: number;
  /** The leader's address refuses connections. Absent if it does not. */
  readonly leaderGone?: true;
}

/** Returns the figures for both the decision and the trace line of a vote, so that they cannot differ. */
export function silence(state: RaftState): Silence {
  const times = { localMs: Math.floor(state.nowMs), heardMs: Math.ceil(state.heardLeaderMs) };
  return state.leaderGone ? { ...times, leaderGone: true } : times;
}

export function handlePreVoteResponse(state: RaftState, message: PreVoteResponse): void {
  const { from, term: messageTerm, voteGranted: granted } = message;
  const step = { event: "HandlePreVoteResponse", from, messageTerm, granted } as const;
  if (!granted && messageTerm > state.currentTerm) {
    follow(state, messageTerm, null);
    trace(state, step);
    persist(state, { hardState: true });
    return;
  }
  if (!granted || state.role !== "PreCandidate" || messageTerm !== state.currentTerm + 1) return;
  trace(state, step);
  countVote(state, from);
}
