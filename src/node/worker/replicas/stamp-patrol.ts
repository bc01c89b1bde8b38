/** Checks the stamps of files that nobody uses at the moment. */

import { copyInSync } from "../../../machine/state/query.ts";
import type { StampPorts } from "../../../shell/stamp-ports.ts";
import type { Stamps } from "../../../shell/stamps.ts";
import type { Task } from "../../../shell/task.ts";
import { ignore, sleep } from "../../../system/expected-errors.ts";
import { promiseOf } from "../../host/task-promise.ts";

export interface PatrolPorts extends Pick<StampPorts, "self" | "machine"> {
  readonly stamps: Stamps;
  /** Whether this daemon has applied everything that was committed before its start. */
  readonly isCaughtUp: () => boolean;
}

const roundPauseMs = 5_000;

const copyPauseMs = 100;

/**
 * Checks the log once against the stamps of the VMs in `directories`. Then it periodically checks the stamps of the
 * in-sync replicas on this worker, even idle ones. A pool can be rolled back at any moment, and that must be detected
 * before a failover needs its replicas.
 */
export async function patrolStamps(
  { self, machine, stamps, isCaughtUp }: PatrolPorts,
  directories: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const pause = (ms: number): Promise<boolean> => sleep(ms, { signal, ref: false });
  while (!isCaughtUp()) if (!(await pause(copyPauseMs))) return;
  for (const uuid of directories) void attempt(stamps.adopt(uuid));
  while (await pause(roundPauseMs))
    for (const [uuid] of [...machine().secondCopies].filter(([, node]) => node === self)) {
      if (!(await pause(copyPauseMs))) return;
      if (copyInSync(machine(), { uuid })?.node === self) await attempt(stamps.copies.check(uuid));
    }
}

/** The pool may be unavailable. Each use of the file checks it, too. */
async function attempt(check: Task<unknown>): Promise<void> {
  await promiseOf(check).catch(ignore("POOL_UNAVAILABLE", "no-quorum"));
}
