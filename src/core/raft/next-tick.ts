/**
 * When a node needs its next tick. Most ticks of an idle cluster would do nothing, but each wakes up the processor, so
 * the daemon leaves them out.
 */

import { allVoters } from "./configuration.ts";
import type { Progress } from "./progress.ts";
import { configurationInForce, rotatesLearners, type RaftState } from "./state.ts";

/**
 * Returns the time of the next tick that may have an effect if no other event arrives before. A time in the past: every
 * tick may have one.
 */
export function nextTickMs(state: RaftState): number {
  if (state.role !== "Leader") return state.reads.asked === null ? state.electionDeadlineMs : -Infinity;
  if (state.transfer !== null || state.pending.length > 0 || rotatesLearners(state)) return -Infinity;
  const { configuration } = configurationInForce(state);
  // The leader observes for how long the preferred voter is able to lead.
  if (allVoters(configuration).some(({ id, preferred }) => preferred === true && id !== state.self)) return -Infinity;
  for (const progress of state.progress.values()) if (isBehind(state, progress)) return -Infinity;
  return Math.min(state.heartbeatDeadlineMs, state.quorumDeadlineMs);
}

/** Whether a tick may send the member something other than a heartbeat, or change the quorum because of its answers. */
function isBehind({ log, commitIndex }: RaftState, progress: Progress): boolean {
  const { mode, probing, nextIndex, dueIndex, inflight, sentCommit } = progress;
  if (mode === "snapshot") return !probing;
  if (mode === "probe") return !probing && nextIndex <= log.lastIndex;
  return inflight.length > 0 || nextIndex <= log.lastIndex || dueIndex < log.lastIndex || sentCommit < commitIndex;
}
