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
  const measure = async (send: (bytes: number) => Promise<void>): Promise<Init<MeasuredLink>> => {
    const time = async (bytes: number): Promise<number> => {
      const beganMs = monotonicClock();
      await send(bytes);
      return monotonicClock() - beganMs;
    };
    const roundTripMs = Math.min(await time(0), await time(0), await time(0));
    let bytesPerSecond = 0;
    for (let bytes = burstBytes.first, slow = 0; bytes <= burstBytes.most && slow < 3;) {
      const tookMs = await time(bytes);
      bytesPerSecond = Math.max(bytesPerSecond, (bytes / tookMs) * 1_000);
      // A slow burst is repeated, because it may have waited for a new connection.
      if (tookMs < roundTripMs + burstMs) [bytes, slow] = [2 * bytes, 0];
      else slow += 1;
    }
    return { roundTripMs, bytesPerSecond };
  };
  return withPadding(async () => dial(node, callMs), measure).catch((error: unknown) => {
    if (!(error instanceof UserError)) throw error;
    return { failure: error.message };
  });
}
