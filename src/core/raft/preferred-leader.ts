/** Transfers leadership to the preferred voter (row M11), when it can lead at once, and not often. */

import { isJoint } from "./configuration.ts";
import type { NodeId } from "./message.ts";
import { configurationInForce, type RaftState } from "./state.ts";
import { startTransfer } from "./transfer.ts";
import { minWaitTimeouts } from "./preference-watch.ts";

const maxWaitTimeouts = 640;

/** Request id of a transfer that no client requested. */
const nobody = 0;

/**
 * Starts a transfer to the preferred voter if it is due. The leader calls this at every tick. If that voter soon loses
 * the leadership again, it must be able to lead for twice as long before the next attempt, up to 640 election timeouts,
 * so that a preference does not cause frequent elections.
 */
export function transferToPreferred(state: RaftState): void {
  const { preference: watch, nowMs } = state;
  const { electionTimeoutMs } = state.options;
  const target = fitTarget(state);
  if (target === null) {
    watch.fitSinceMs = null;
    return;
  }
  watch.fitSinceMs ??= nowMs;
  if (state.transfer !== null || nowMs - watch.fitSinceMs < watch.waitTimeouts * electionTimeoutMs) return;
  const soon = nowMs - watch.triedMs < 4 * watch.waitTimeouts * electionTimeoutMs;
  watch.waitTimeouts = soon ? Math.min(2 * watch.waitTimeouts, maxWaitTimeouts) : minWaitTimeouts;
  watch.triedMs = nowMs;
  watch.fitSinceMs = null;
  startTransfer(state, nobody, target);
}

/**
 * Returns the preferred voter if it is another node, has contact with this one and has nearly the whole log. Null
 * during a membership change.
 */
function fitTarget(state: RaftState): NodeId | null {
  const { configuration, index } = configurationInForce(state);
  if (isJoint(configuration) || index > state.commitIndex) return null;
  const preferred = configuration.voters.find((voter) => voter.preferred === true);
  if (preferred === undefined || preferred.id === state.self) return null;
  const progress = state.progress.get(preferred.id);
  if (progress === undefined || progress.mode !== "replicate") return null;
  const silentMs = state.nowMs - progress.heardMs;
  const lag = state.log.lastIndex - progress.matchIndex;
  return silentMs <= state.options.electionTimeoutMs && lag <= state.options.maxPromoteLag ? preferred.id : null;
}
