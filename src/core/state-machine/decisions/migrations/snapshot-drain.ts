/**
 * Where the snapshots of a VM can be, and which of them a drain moves. A snapshot stays on the worker that took it.
 * When the VM leaves, that worker keeps a copy of the volume, so the rows of the copies name all such workers.
 */

import { isEmptied } from "../../model/placement/drain-record.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import type { ReportedSnapshot } from "../../model/disks/snapshot-record.ts";
import { copyKey } from "../../model/disks/volume-record.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { isExpired } from "../failover/lease.ts";
import { freeOn } from "../placement/placement.ts";

export interface StoredSnapshot extends ReportedSnapshot {
  readonly vm: VmRecord;
  readonly node: NodeId;
}

/** Returns whether snapshots of the VM on this worker are valid, and are not about to be deleted. */
function mayStoreSnapshots(state: ReplicatedState, { uuid, owner }: VmRecord, node: NodeId): boolean {
  const copy = state.copies.get(copyKey(uuid, node));
  return node === owner || (copy !== undefined && copy.isForgotten !== true);
}

/** Returns the workers that may store snapshots of the VM, its owner first. */
export function snapshotWorkers(state: ReplicatedState, vm: VmRecord): readonly NodeId[] {
  const others = state.workers.keys().filter((node) => node !== vm.owner && mayStoreSnapshots(state, vm, node));
  return vm.owner === "" ? others : [vm.owner, ...others];
}

/** Returns the snapshots that the report of a worker names. */
export function storedSnapshots(state: ReplicatedState, node: NodeId): readonly StoredSnapshot[] {
  return (state.workers.get(node)?.snapshots?.first ?? []).flatMap((snapshot) => {
    const vm = getVmByUuid(state, snapshot.uuid);
    const isValid = vm !== undefined && vm.desired !== "deleted" && mayStoreSnapshots(state, vm, node);
    return isValid ? [{ ...snapshot, vm, node }] : [];
  });
}

/** Returns why a snapshot cannot follow its VM to another worker now, or null. */
export function snapshotObstacle(state: ReplicatedState, { vm, node, usedMib }: StoredSnapshot): string | null {
  const nameOf = (id: NodeId): string => state.workers.get(id)?.name ?? id;
  const silent = [node, vm.owner].find((id) => isExpired(state, id) || state.former.has(id));
  if (silent !== undefined) return `worker ${nameOf(silent)} does not answer`;
  if (vm.owner === node) return null;
  if (vm.disk === "shared") return "the disks of its VM have moved into Ceph, where a snapshot cannot follow them";
  const owner = state.workers.get(vm.owner);
  if (owner === undefined || vm.disk !== "made") return "its VM has no disk yet";
  const freeMib = freeOn(state, owner, vm.spec.name).diskMib;
  return freeMib < usedMib ? `it needs ${usedMib} MiB, and worker ${owner.name} has ${freeMib} MiB free` : null;
}

/**
 * Returns the snapshots that the owners of their VMs fetch from a worker that is not active. The drain waits for them.
 * The others stay, so that a worker can be drained for a reboot although the other workers are full.
 */
export function snapshotsInDrain(state: ReplicatedState, node: NodeId): readonly StoredSnapshot[] {
  if (!isEmptied(state.workers.get(node))) return [];
  return storedSnapshots(state, node).filter((one) => one.vm.owner !== node && snapshotObstacle(state, one) === null);
}
