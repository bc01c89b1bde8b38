/** The time limits of live migrations in a daemon. */

import { hangMs } from "../../base/time-limits.ts";
import type { LiveMigrationLimits } from "../../worker/vms/worker.ts";

/** Detects a failed target. It is short, because the guest is suspended meanwhile. */
const handOverMs = 5_000;
/** A handover waits for two syncs of the volume and for two commits, each of which may wait for two writes. */
const writesPerHandOver = 6;

/** `slowestWriteMs` returns the duration of the slowest recent write of this node. */
export function moveLimits(slowestWriteMs: () => number): LiveMigrationLimits {
  return {
    advanceWithinMs: hangMs,
    get handOverWithinMs(): number {
      return handOverMs + writesPerHandOver * slowestWriteMs();
    },
  };
}
