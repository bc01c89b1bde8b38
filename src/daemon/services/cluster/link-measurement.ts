/** Measures a network between this node and another one, for `cluster validate`. */

import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { MeasuredLink } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { DialNode } from "../../host/connections.ts";
import { withPadding } from "../../worker/transfers/padding.ts";

/** Bursts double until one takes so long. The last one then delays a heartbeat by at most twice that. */
const burstMs = 100;
const burstBytes = { first: 2 ** 16, most: 2 ** 26 };
const callMs = 10_000;

export function measureLink(dial: DialNode, node: NodeId): Promise<Init<MeasuredLink>> {
  const measure = (send: (bytes: number) => Promise<void>): Promise<Init<MeasuredLink>> =>
    measureSpeed(async (bytes) => {
      const beganMs = monotonicClock();
      await send(bytes);
      return monotonicClock() - beganMs;
    });
  return withPadding(async () => dial(node, callMs), measure).catch((error: unknown) => {
    if (!(error instanceof UserError)) throw error;
    return { failure: error.message };
  });
}

/**
 * `timeBurst` sends a burst, and returns the milliseconds until it is acknowledged. Only the largest size counts,
 * because a link with a rate limit lets a short burst pass at the speed of its cable.
 */
export async function measureSpeed(timeBurst: (bytes: number) => Promise<number>): Promise<Init<MeasuredLink>> {
  const roundTripMs = Math.min(await timeBurst(0), await timeBurst(0), await timeBurst(0));
  let bytesPerSecond = 0;
  for (let bytes = burstBytes.first, slow = 0; bytes <= burstBytes.most && slow < 3;) {
    const tookMs = await timeBurst(bytes);
    bytesPerSecond = Math.max(slow === 0 ? 0 : bytesPerSecond, (bytes / tookMs) * 1_000);
    // A slow burst is repeated, because it may have waited for a new connection.
    if (tookMs < roundTripMs + burstMs) [bytes, slow] = [2 * bytes, 0];
    else slow += 1;
  }
  return { roundTripMs, bytesPerSecond };
}
