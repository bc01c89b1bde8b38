/**
 * Checks the stamps of the copies in sync on this worker, also while nothing uses them. A pool can go back in time at
 * any moment, and its copies should not count until a failover needs them.
 */

import { copyInSync } from "../../../machine/state/query.ts";
import type { Stamps } from "../../../shell/stamps.ts";
import { fallBack, sleep } from "../../../system/expected-errors.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";

const roundPauseMs = 5_000;
const copyPauseMs = 100;

export async function patrolStamps(
  { self, machine }: Pick<ExecutorOptions, "self" | "machine">,
  stamps: Stamps,
  signal: AbortSignal,
): Promise<void> {
  const pause = (ms: number): Promise<boolean> => sleep(ms, { signal, ref: false });
  while (await pause(roundPauseMs))
    for (const [uuid] of [...machine().secondCopies].filter(([, node]) => node === self)) {
      if (!(await pause(copyPauseMs))) return;
      // The pool may be unavailable. Each use of the copy checks it, too.
      if (copyInSync(machine(), { uuid })?.node === self)
        await promiseOf(stamps.copies.check(uuid)).catch(fallBack(null, "POOL_UNAVAILABLE", "no-quorum"));
    }
}
