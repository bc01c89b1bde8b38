/**
 * How long an election may take. Votes and the first entry of a term must be durable, so an election on slow disks
 * outlasts the configured timeout, and each node would interrupt it with the next one.
 *
 * Only progress depends on these times. A follower notices a silent leader after the configured timeout, and promises
 * (`lease.ts`, `hasLeaderContact`) last exactly that long.
 */

import { backoffMs } from "../../base/backoff.ts";
import { hasQuorum } from "./configuration.ts";
import { configurationInForce, type RaftState } from "./state.ts";

/** Failed elections lengthen the timeout up to this, so that several more fit into the lease of a worker. */
const longestBackoffMs = 2_400;

/** Returns the configured timeout, doubled for each failed election after the first. One split vote is usual. */
function lengthenedMs({ options, elections }: RaftState): number {
  const firstMs = options.electionTimeoutMs;
  return backoffMs({ firstMs, lastMs: Math.max(longestBackoffMs, firstMs * 2) }, Math.max(0, elections.count - 2));
}

/**
 * Returns how long this node waits at least for an answer that another node must make durable first. That takes up to
 * two writes: the one in progress, and its own. On fast disks, the result is the configured timeout.
 */
export function electionTimeMs(state: RaftState): number {
  return Math.max(lengthenedMs(state), 2 * state.writePeak.ms + state.options.electionTimeoutMs / 2);
}

/** Counts an election in which this node is a candidate or votes. */
export function countElection({ elections, currentTerm }: RaftState): void {
  if (elections.term === currentTerm) return;
  elections.term = currentTerm;
  elections.count += 1;
}

/**
 * True if a term or vote may not be durable yet, so that the election cannot have made progress. The bootstrap write of
 * a new group does not count.
 */
export function isVoteOnItsWay({ leader, pending, durableTerm, role }: RaftState): boolean {
  return leader === null && pending.length > 0 && (durableTerm > 0 || role === "Candidate");
}

/** Postpones the next campaign of this node, so that an election that has begun can end. */
export function awaitElection(state: RaftState): void {
  const waitMs = electionTimeMs(state);
  if (waitMs <= state.options.electionTimeoutMs) return;
  if (hasQuorum(configurationInForce(state).configuration, (id) => id === state.self)) return;
  const deadlineMs = state.nowMs + waitMs + lengthenedMs(state) * state.random.next();
  state.electionDeadlineMs = Math.max(state.electionDeadlineMs, deadlineMs);
}

/**
 * Postpones this node's campaign after it has granted a pre-vote. The candidate must persist its term before it
 * requests votes, and another campaign would split them. Only once per term, because the candidate may be unable to
 * receive responses.
 */
export function awaitCandidate(state: RaftState): void {
  if (state.elections.awaitedAfterTerm === state.currentTerm) return;
  state.elections.awaitedAfterTerm = state.currentTerm;
  awaitElection(state);
}
