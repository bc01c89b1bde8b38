/**
 * The guard of membership changes. A configuration is in force as soon as it is appended. If its voters have no quorum,
 * the group cannot commit it, and cannot take it back either. So a leader appends a configuration only after a quorum
 * of it has answered since the request. Safety does not depend on this. Leaving a joint configuration needs no guard,
 * because a majority of the new voters has committed that one.
 */

import { allVoters, type Configuration, hasQuorum, isVoter, type Member } from "./configuration.ts";
import type { NodeId } from "./message.ts";
import type { RaftState } from "./state.ts";

/** Whether a member has answered the leader since the request. The leader counts as having answered. */
export type HasAnswered = (id: NodeId) => boolean;

export interface SilentVoters {
  readonly problem: string;
  /** What the operator must do first. */
  readonly advice: string;
}

/** What the leader knows of a member. */
export interface Contact {
  readonly matchIndex: number;
  readonly heardMs: number;
  /** Its usual time for an answer. */
  readonly delayMs: number;
}

/** Added to the usual time for an answer. */
const jitterMs = 20;

/**
 * A response that arrives just after `sinceMs` may have been sent earlier, by a member that has died since. For a
 * member that has acknowledged nothing, `heardMs` is only the time at which the leader began to track it.
 */
export function isAnswerSince({ matchIndex, heardMs, delayMs }: Contact, sinceMs: number): boolean {
  return matchIndex > 0 && heardMs > sinceMs + delayMs + jitterMs;
}

/**
 * On the leader. A member has also answered if it has acknowledged a round of heartbeats that began after this call, so
 * a roll call gets the answers without waiting for the next heartbeat.
 */
export function answersSince(state: RaftState, sinceMs: number): HasAnswered {
  const { currentTerm, round } = state;
  return (id) => {
    const progress = state.progress.get(id);
    if (progress === undefined) return id === state.self;
    const isInLaterRound = state.currentTerm === currentTerm && progress.round > round && progress.matchIndex > 0;
    return isInLaterRound || isAnswerSince(progress, sinceMs);
  };
}

/** Returns why `next` must not follow `present` yet, or null. A silent learner is not promoted, even with a quorum. */
export function silentVoters(
  present: Configuration,
  next: Configuration,
  hasAnswered: HasAnswered,
): SilentVoters | null {
  const silent = allVoters(next).filter(({ id }) => !hasAnswered(id));
  const entering = silent.filter(({ id }) => !isVoter(present, id));
  if (entering.length > 0)
    return {
      problem: `${namesOf(entering)} cannot become a voter: the leader gets no answer from there`,
      advice: `Start ${namesOf(entering)}, or repair the connection to the leader.`,
    };
  if (hasQuorum(next, hasAnswered)) return null;
  const short = [next.voters, next.outgoing ?? []].find((voters) => !hasQuorum({ voters, learners: [] }, hasAnswered));
  const voters = short ?? next.voters;
  const answering = voters.filter(({ id }) => hasAnswered(id)).length;
  const needed = Math.floor(voters.length / 2) + 1;
  const count = `${answering} of ${voters.length} voters answer, and ${needed} are needed`;
  const removal = `\`blixard cluster remove ${silent[0]?.name}\``;
  return {
    problem: `the change would leave no quorum: ${count}; the leader gets no answer from ${namesOf(silent)}`,
    advice: `Start ${namesOf(silent)}. If a machine is lost for good, remove it first: ${removal}.`,
  };
}

function namesOf(members: readonly Member[]): string {
  return members.map(({ name }) => name).join(", ");
}
