/**
 * VMs that are bound to their worker (row D9). The process of such a VM is free: it has no deadline, and runs on
 * without lease, daemon and quorum. A free process runs only where the latest record binds its VM. So the VM leaves
 * only after this worker has reported that the process is gone, or an operator has asserted that its machine is off.
 *
 * `failover` goes to `never` at once. A deadline never comes back to a process, so `lease` waits in `next` like other
 * settings of the next start.
 */

import type { VmRecord } from "../records.ts";

/** `ending`: the VM is bound until its present process has ended. */
export type Bond = "never" | "ending";

export function bondOf({ spec, next }: VmRecord): Bond | undefined {
  if (spec.failover !== "never") return undefined;
  return next?.settings?.failover === undefined ? "never" : "ending";
}

export function isBound(vm: VmRecord): boolean {
  return bondOf(vm) !== undefined;
}
