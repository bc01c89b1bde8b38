/**
 * VMs whose volume is on one worker. The leader proposes another owner for such a VM only if that worker has a complete
 * copy of the volume. If the worker fails or has no capacity, the VM waits until this has changed.
 */

import { isExpired } from "../failover/lease.ts";
import { isPinned } from "../../model/vms/pinning.ts";
import { isEmptied } from "../../model/placement/drain-record.ts";
import type { VmRecord } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { kindOf } from "../../../../base/workload-name.ts";
import { isStartBlocked } from "../../state/former-disks.ts";
import { copyInSync } from "../../state/query.ts";
import { requiredAction } from "../../state/required-actions.ts";

/**
 * Returns whether the owner may have data of the VM. This is the case if the VM has a volume and the owner was ever
 * asked to start it.
 */
export function mayHaveData(vm: VmRecord): boolean {
  if (vm.disk !== undefined) return vm.disk === "made";
  const neverStarted = vm.observed === "pending" && vm.observedGeneration === vm.generation;
  const waitsForFirstStart = vm.waiting !== undefined && vm.exit === null;
  return vm.spec.diskMib > 0 && !neverStarted && !waitsForFirstStart;
}

/** Returns whether the VM gets another worker only if an operator asks for that. Otherwise it waits for its own. */
export function staysAtWorker(vm: VmRecord): boolean {
  return mayHaveData(vm) || isPinned(vm);
}

/**
 * Returns whether the worker of the replica should take over a VM whose owner has no lease. A stopped VM waits for its
 * owner, because then its copies stay in sync.
 */
export function failsOverToCopy(state: ReplicatedState, vm: VmRecord): boolean {
  const isNeeded = vm.desired !== "stopped" || vm.migration !== undefined;
  return (isNeeded || isEmptied(state.workers.get(vm.owner))) && copyInSync(state, vm) !== undefined;
}

/** Returns whether the VM ran before, so that its volume was created. If the volume is missing, it is lost. */
export function hasRun({ observed, exit }: VmRecord): boolean {
  return exit !== null || observed === "starting" || observed === "running" || observed === "paused";
}

/** Returns what a VM waits for because of its volume, or null. The text follows "waits for". */
export function volumeWait(state: ReplicatedState, vm: VmRecord): string | null {
  const worker = `worker ${state.workers.get(vm.owner)?.name ?? vm.owner}`;
  if (isStartBlocked(state, vm) && requiredAction(vm) === "start" && !isExpired(state, vm.owner))
    return `the newest disk, which ${worker} may not have after the recovery`;
  const hasFailed = isExpired(state, vm.owner);
  const why = state.former.has(vm.owner) ? "was removed from the cluster" : "does not answer";
  if (!mayHaveData(vm)) {
    if (!isPinned(vm) || !isGivingWay(vm)) return null;
    return hasFailed
      ? `${worker}, to which it is pinned and which ${why}`
      : `capacity on ${worker}, to which it is pinned`;
  }
  if (!hasFailed) return isGivingWay(vm) ? `capacity on ${worker}, which holds its disk` : null;
  const isToRun = vm.desired === "running" || (vm.migration?.disk?.state === "copying" && vm.migration.restart);
  if (!isToRun && !isGivingWay(vm)) return null;
  const copy = copyInSync(state, vm);
  if (copy !== undefined)
    return `worker ${state.workers.get(copy.node)?.name ?? copy.node} to take over with its copy of the disk`;
  return `${worker}, which holds its disk and ${why}`;
}

/** Returns whether the VM was stopped to free capacity, or because its start was not confirmed, and is to run again. */
export function isGivingWay({ migration }: VmRecord): boolean {
  return migration?.restart === true && (migration.preemptedBy !== undefined || migration.unconfirmed !== undefined);
}

/** Returns the names of the VMs that should run and wait until `node`, which has their volumes, is back. */
export function waitingForVolumesOf(state: ReplicatedState, node: string): readonly string[] {
  if (!isExpired(state, node)) return [];
  return state.vms
    .keys()
    .map((name) => state.vms.get(name))
    .filter((vm) => vm !== undefined)
    .filter(
      (vm) => vm.owner === node && kindOf(vm.spec.name) === "vm" && !isPinned(vm) && volumeWait(state, vm) !== null,
    )
    .filter((vm) => copyInSync(state, vm) === undefined)
    .map(({ spec }) => spec.name);
}
