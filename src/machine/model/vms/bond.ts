/**
 * VMs that are pinned to their worker (row D9). The process of such a VM is *free*: it has no deadline, and keeps
 * running without lease, daemon and quorum. It runs only on the worker to which the latest record pins the VM. So the
 * VM leaves only after this worker has reported the end of the process, or after a fencing confirmation.
 *
 * Setting `failover` to `never` takes effect at once. A free process cannot get a deadline again, so a change to
 * `lease` waits in `next` until the next start.
 */

import type { VmRecord } from "../records.ts";

/** `ending`: the VM stays pinned until its present process has ended. */
export type Bond = "never" | "ending";

export function bondOf({ spec, next }: VmRecord): Bond | undefined {
  if (spec.failover !== "never") return undefined;
  return next?.settings?.failover === undefined ? "never" : "ending";
}

export function isBound(vm: VmRecord): boolean {
  return bondOf(vm) !== undefined;
}
