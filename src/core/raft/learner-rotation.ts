/**
 * Learners are served round-robin if there are many: at each tick, the leader sends to at most `learnersPerTick` of
 * them, whatever their number. So 300 machines cost the leader little more than five. Each learner gets its entries
 * later, and more of them in one message: with the default options, 300 learners get them every 0.3 s. A learner gets
 * entries at once if somebody waits for them there (the event `awaited`).
 */

import type { Member } from "./configuration.ts";
import type { NodeId } from "./message.ts";
import { chooseRelay } from "./relay.ts";
import { sendAppend, sendCommitIndex } from "./replicate.ts";
import { configurationInForce, rotatesLearners, type RaftState } from "./state.ts";

/** Sends the next learners in the rotation their missing entries, and the commit index. */
export function sendToLearners(state: RaftState): void {
  const isRotating = rotatesLearners(state);
  const relay = isRotating ? chooseRelay(state) : null;
  for (const { id } of nextLearners(state)) {
    const progress = state.progress.get(id);
    if (progress === undefined) continue;
    // If earlier entries are unacknowledged, they may be lost, so the leader does not use a relay.
    const isCurrent = progress.inflight.length === 0;
    // A learner in the rotation gets no other heartbeat.
    if (progress.isSpared || isRotating) sendAppend(state, id, progress, isRotating, isCurrent ? relay : null);
    sendCommitIndex(state, id);
    progress.dueIndex = state.log.lastIndex;
  }
}

/** Returns the learners that are served at this tick. */
function nextLearners(state: RaftState): readonly Member[] {
  const { learners } = configurationInForce(state).configuration;
  if (!rotatesLearners(state)) return learners;
  const first = state.nextLearner % learners.length;
  const end = first + state.options.learnersPerTick;
  state.nextLearner = end;
  return [...learners.slice(first, end), ...learners.slice(0, Math.max(0, end - learners.length))];
}

/**
 * Returns how many entries a learner lacks. In a rotation, entries appended since it was last served do not count.
 * Infinity if it has not acknowledged any entry to this leader: it may not even know yet that it was added.
 */
export function lagOf(state: RaftState, id: NodeId): number {
  const { lastIndex } = state.log;
  const { dueIndex = lastIndex, matchIndex = 0 } = state.progress.get(id) ?? {};
  if (matchIndex === 0) return Infinity;
  return Math.max(0, (rotatesLearners(state) ? dueIndex : lastIndex) - matchIndex);
}
