/**
 * VMs that are pinned to their worker (row D9). The process of such a VM has no deadline, and keeps
 * running without lease, daemon and quorum. It runs only on the worker to which the latest record pins the VM. So the
 * VM leaves only after this worker has reported the end of the process, or after a fencing confirmation.
 *
 * Setting `failover` to `never` takes effect at once. Such a process cannot get a deadline again, so a change to
 * `lease` waits in `next` until the next start.
 */

import type { VmRecord } from "../records.ts";
import type { SettingName } from "./vm-settings.ts";

/** `ending`: the VM stays pinned until its present process has ended. */
export type Pinning = "never" | "ending";

export function pinningOf({ spec, next }: VmRecord): Pinning | undefined {
  if (spec.failover !== "never") return undefined;
  return next?.settings?.failover === undefined ? "never" : "ending";
}

export function isPinned(vm: VmRecord): boolean {
  return pinningOf(vm) !== undefined;
}

/**
 * Returns the settings that a change must name to satisfy a description of the whole VM, such as a file of `apply`. If
 * that has a pin, a change that would lift it names the pin, too.
 */
export function withStatedPin(
  changed: readonly SettingName[],
  { failover }: { readonly failover?: unknown },
): readonly SettingName[] {
  const mayLift = changed.includes("replicas") || changed.includes("storage");
  return failover === "never" && mayLift ? [...new Set([...changed, "failover" as const])] : changed;
}
