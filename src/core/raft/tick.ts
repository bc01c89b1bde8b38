/** Actions that depend on time, and on the loss of a leader. */

import { allVoters, hasQuorum, type Member } from "./configuration.ts";
import { electionTimeMs, isVoteOnItsWay } from "./election-time.ts";
import type { NodeId } from "./message.ts";
import { askAgain, refuseReads } from "./read.ts";
import { transferToPreferred } from "./preferred-leader.ts";
import { broadcastAppend } from "./replicate.ts";
import { followerLost, sendDeferred } from "./quorum-first.ts";
import { stepDown } from "./follower.ts";
import { becomePreCandidate } from "./role.ts";
import { configurationInForce, mayCampaign, type RaftState, resetElectionTimer, send } from "./state.ts";

export function tick(state: RaftState): void {
  if (state.role === "Leader") return tickLeader(state);
  askAgain(state);
  if (state.nowMs < state.electionDeadlineMs) return;
  if (mayCampaign(state)) return campaign(state);
  // A node that cannot campaign keeps its leader, however long that leader is silent. Its readers should not wait that
  // long.
  refuseReads(state, "this node knows no leader");
  resetElectionTimer(state);
  askMembership(state, allVoters(configurationInForce(state).configuration));
}

/**
 * Starts an election. If the previous pre-vote got no quorum, the node also asks the learners whether it is still a
 * member: all voters that it knows may have been removed, and former learners may lead the cluster without it.
 */
function campaign(state: RaftState): void {
  if (isVoteOnItsWay(state)) return;
  const hasFailed = state.role === "PreCandidate";
  becomePreCandidate(state);
  if (hasFailed && state.role === "PreCandidate")
    askMembership(state, configurationInForce(state).configuration.learners);
}

/**
 * Asks members whether this node was removed. A node that cannot campaign would not learn it otherwise: a learner, or a
 * voter whose log has the entry that removes it, but not its commitment.
 */
function askMembership(state: RaftState, of: readonly Member[]): void {
  const { group, self: from, currentTerm: term } = state;
  for (const { id: to } of of) {
    send(state, { kind: "RemovedNotice", group, from, to, term, configurationIndex: 0, wasMember: false });
  }
}

/**
 * Handles a broken connection. If it was the connection to the leader, the leader has most likely failed, so this node
 * need not wait for a random time (5.2). It asks for votes as soon as others may grant them (4.2.3), in the order of
 * the voters in the configuration, so that votes do not split. If the leader is alive, it makes contact again before
 * that, or other voters have contact with it and refuse.
 */
export function disconnected(state: RaftState, peer: NodeId): void {
  if (state.role === "Leader") return followerLost(state, peer);
  if (state.role === "Follower" && state.leader === peer)
    campaignInOrder(state, peer, state.heardLeaderMs + state.options.electionTimeoutMs);
}

/**
 * Handles the end of the leader's process, after its machine refused a connection. This node campaigns in the order of
 * the voters, unless it has made a promise to that leader (leases, 6.4.1). If the leader is alive, and something else
 * refused the connection, voters that have contact with it refuse their votes.
 */
export function gone(state: RaftState, peer: NodeId): void {
  if (state.role !== "Follower" || state.leader !== peer || state.leaderGone) return;
  state.leaderGone = true;
  campaignInOrder(state, peer, Math.max(state.nowMs, state.promisedUntilMs));
}

/** Schedules a campaign after `freeMs`. The remaining voters campaign in the order of the configuration. */
function campaignInOrder(state: RaftState, lost: NodeId, freeMs: number): void {
  const others = allVoters(configurationInForce(state).configuration).filter(({ id }) => id !== lost);
  const rank = others.findIndex(({ id }) => id === state.self);
  // Half a heartbeat, since the others may detect the failure a moment later. This replaces the random deadline, which
  // could coincide with the campaign of another voter.
  if (rank !== -1) state.electionDeadlineMs = freeMs + (rank + 0.5) * state.options.heartbeatMs;
}

function tickLeader(state: RaftState): void {
  if (state.nowMs >= state.quorumDeadlineMs && !checkQuorum(state)) return;
  abandonLateTransfer(state);
  transferToPreferred(state);
  if (state.nowMs >= state.heartbeatDeadlineMs) {
    state.heartbeatDeadlineMs = state.nowMs + state.options.heartbeatMs;
    broadcastAppend(state, true);
  }
  sendDeferred(state);
}

/**
 * Steps down if no quorum has responded within the last two election timeouts (dissertation, 6.2). Checked once in each
 * election timeout. The first answer of a follower needs a write, so it may take as long as an election; afterwards the
 * follower also answers while it writes (`keep-alive.ts`).
 */
function checkQuorum(state: RaftState): boolean {
  const { configuration } = configurationInForce(state);
  const isHeard = (id: NodeId): boolean => {
    const progress = state.progress.get(id);
    if (progress === undefined) return id === state.self;
    const timeoutMs = progress.matchIndex === 0 ? electionTimeMs(state) : state.options.electionTimeoutMs;
    return progress.heardMs >= state.nowMs - timeoutMs * 2;
  };
  state.quorumDeadlineMs = state.nowMs + state.options.electionTimeoutMs;
  if (hasQuorum(configuration, isHeard)) return true;
  stepDown(state, "no quorum");
  return false;
}

/**
 * Steps down if the disk hangs. Otherwise this leader could send heartbeats and answer reads for ever, while it cannot
 * complete a write. It does not campaign either, since its caller sends no ticks until the write has ended.
 */
export function diskStalled(state: RaftState): void {
  state.isDiskStalled = state.pending.length > 0;
  if (state.role === "Leader") stepDown(state, "the disk stalled");
}

function abandonLateTransfer(state: RaftState): void {
  const { transfer } = state;
  if (transfer === null || state.nowMs < transfer.deadlineMs) return;
  // The target of the transfer may start an election at any time in this term, and voters may vote for it at once.
  if (transfer.sent) state.reads.hasTransferred = true;
  state.transfer = null;
  const refusal = {
    code: "TIMEOUT",
    message: `${transfer.to} did not take over leadership in time`,
    leader: state.self,
  } as const;
  state.effects.push({ kind: "refused", id: transfer.id, refusal });
}
