/** The age of reads, by the clock of the daemon. */

import type { Replica } from "../../replica/replica.ts";
import { freshnessOf, mustAskLeader } from "../../shell/freshness.ts";
import type { Freshness, Read } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { monotonicClock } from "../host/clocks.ts";

export function freshness(replica: Replica, consistent: boolean): Init<Freshness> {
  return freshnessOf(replica, consistent, monotonicClock);
}

export function lagOf(replica: Replica): number | null {
  return replica.lagMs(monotonicClock());
}

/** Returns whether this read must wait for the leader. */
export function needsLeader(replica: Replica, read: Partial<Read> | null): boolean {
  return mustAskLeader(replica, read, monotonicClock);
}
