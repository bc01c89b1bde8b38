/**
 * VMs that are pinned to their worker (row D9). The process of such a VM has no deadline, and keeps
 * running without lease, daemon and quorum. It runs only on the worker to which the latest record pins the VM. So the
 * VM leaves only after this worker has reported the end of the process, or after a fencing confirmation.
 *
 * Setting `failover` to `never` takes effect at once. Such a process cannot get a deadline again, so a change to
 * `lease` waits in `next` until the next start.
 */

import type { VmRecord } from "../records.ts";

/** `ending`: the VM stays pinned until its present process has ended. */
export type Pinning = "never" | "ending";

export function pinningOf({ spec, next }: VmRecord): Pinning | undefined {
  if (spec.failover !== "never") return undefined;
  return next?.settings?.failover === undefined ? "never" : "ending";
}

export function isPinned(vm: VmRecord): boolean {
  return pinningOf(vm) !== undefined;
}
