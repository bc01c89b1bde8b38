/** The order of VMs in a cluster shutdown and startup. Tasks are excluded, because a stop would cancel them. */

import { healthOf, runsAsDesired } from "../../model/vms/health.ts";
import type { VmRecord } from "../../model/records.ts";
import { restartDelayMs } from "../../model/vms/restart-policy.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { copyInSync, listVms } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { isExpired } from "../failover/lease.ts";
import { staysAtWorker } from "../disks/local-volume.ts";
import { hasNoProcess } from "../vms/vm-patch.ts";

/** VMs without a start order come after all others, as in Proxmox VE. */
export function orderOf({ spec }: VmRecord): number {
  return spec.startOrder || Number.MAX_SAFE_INTEGER;
}

/** Returns the VMs and services that are not at rest, by name. */
function activeVms(state: ReplicatedState): readonly VmRecord[] {
  const names = [...state.active.values()].flatMap((ofWorker) => [...ofWorker]).sort();
  return names.flatMap((name) => state.vms.get(name) ?? []).filter((vm) => !isTask(vm));
}

/** Returns whether the VM runs, or will start automatically: by its restart policy, or after a migration. */
export function isToRun(vm: VmRecord): boolean {
  if (vm.desired !== "running") return vm.migration?.restart === true;
  return vm.waiting === undefined && (!hasNoProcess(vm) || restartDelayMs(vm) !== null);
}

/** Returns the guests for whose end a shutdown waits. Nobody can confirm the end of those on a failed worker. */
export function liveGuests(state: ReplicatedState): readonly VmRecord[] {
  return activeVms(state).filter((vm) => !hasNoProcess(vm) && !isExpired(state, vm.owner));
}

/** Returns the guests with the highest order. The others run until these have ended. */
export function lastGroup(guests: readonly VmRecord[]): readonly VmRecord[] {
  const last = guests.reduce((order, vm) => Math.max(order, orderOf(vm)), 0);
  return guests.filter((vm) => orderOf(vm) === last);
}

/** Returns the VMs that the leader must stop now. A stop also cancels a move. */
export function dueStops(state: ReplicatedState): readonly VmRecord[] {
  const live = liveGuests(state);
  const [last] = lastGroup(live).map(orderOf);
  const later = new Set(live.filter((vm) => orderOf(vm) !== last && vm.desired !== "stopped").map(({ uuid }) => uuid));
  const needsStop = (vm: VmRecord): boolean =>
    isToRun(vm) || vm.migration !== undefined || (vm.desired === "paused" && !hasNoProcess(vm));
  return activeVms(state).filter((vm) => needsStop(vm) && !later.has(vm.uuid));
}

/** Returns the VMs that a startup has still to start, in their order. */
export function unstartedVms(state: ReplicatedState): readonly VmRecord[] {
  const marked = listVms(state).filter((vm) => vm.startsWithCluster === true && vm.desired !== "deleted");
  return marked.sort((one, other) => orderOf(one) - orderOf(other));
}

/** Returns the VMs that are on their way up: they boot, restart or fail over, or are not healthy yet. */
export function bootingVms(state: ReplicatedState): readonly VmRecord[] {
  const isReady = (vm: VmRecord): boolean => runsAsDesired(vm) && (healthOf(vm) ?? "healthy") === "healthy";
  const isStranded = (vm: VmRecord): boolean =>
    isExpired(state, vm.owner) && staysAtWorker(vm) && copyInSync(state, vm) === undefined;
  return activeVms(state).filter((vm) => isToRun(vm) && !isReady(vm) && !isStranded(vm));
}
