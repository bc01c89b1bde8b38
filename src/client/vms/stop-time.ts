/** How the stop timeouts of VMs lengthen a wait, and which guests were killed. */

import { killText } from "../../core/state-machine/texts/event-wording.ts";
import type { ViewDetails } from "../../daemon/services/vms/typed-view.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { detailsIn } from "./vm-details.ts";
import { listWorkloads } from "./workload-list.ts";

export const detailsOf = (vm: VmView): ViewDetails => detailsIn<ViewDetails>(vm) ?? {};

/** Returns by how much the setting of the VM lengthens a default wait for its shutdown. */
export function stopWaitMs(vm: VmView): number {
  const { stopTimeoutMs, graceMs = 0 } = detailsOf(vm);
  return stopTimeoutMs === undefined ? 0 : Math.max(stopTimeoutMs, graceMs);
}

/** Does the same for the drain of a worker, in which VMs may have to move one after the other. */
export function drainWaitMs(vms: readonly VmView[]): number {
  return vms.filter(({ observed }) => observed !== "stopped").reduce((sum, vm) => sum + stopWaitMs(vm), 0);
}

/** Returns a warning for each of the VMs whose guest was killed after the entry `sinceIndex`. */
export function killWarnings(vms: readonly (VmView | null)[], sinceIndex: number): readonly string[] {
  return vms.flatMap((vm) => {
    const killed = vm === null ? undefined : detailsOf(vm).killed;
    if (vm === null || killed === undefined || killed.index <= sinceIndex) return [];
    return [`warning: VM ${vm.name}: ${killText(vm.name, killed.afterMs)}`];
  });
}

/** Does the same for all VMs. The work is done, so the command must not fail for the sake of a warning. */
export async function killsSince(daemon: DaemonSession, sinceIndex: number): Promise<readonly string[]> {
  const { vms } = await listWorkloads(daemon, "vm", false).catch(fallBack({ vms: [] }, "UserError"));
  return killWarnings(vms, sinceIndex);
}
