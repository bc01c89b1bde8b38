/** Whether a worker has a pool, can use it, and has free space in it. The texts follow the name of the worker. */

import { addedPools, defaultPool, poolOn, presentPoolOf, storageOf, usageKey } from "../../model/disks/pool-record.ts";
import type { Name, NodeId, VmRecord, WorkerRecord } from "../../model/records.ts";
import { listCopies, listVms } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { unsettledVolumes } from "../../state/ceph-volumes.ts";

export function poolMissing(worker: WorkerRecord, name: Name): Phrase | null {
  return name === defaultPool || poolOn(worker, name) !== undefined ? null : phrase("without-pool", name);
}

/** Returns why the worker lacks the pool, or null. A stale report of the wrong kind (local or Ceph) does not count. */
export function poolLack(state: ReplicatedState, worker: WorkerRecord, name: Name): Phrase | null {
  const isOtherKind = (poolOn(worker, name)?.kind === "ceph") !== state.cephPools.has(name);
  return isOtherKind ? phrase("without-pool", name) : poolMissing(worker, name);
}

/** Returns why the worker cannot use its pool now, or null. Unlike a missing pool, it may return with its data. */
export function poolUnavailable(worker: WorkerRecord | undefined, name: Name): Phrase | null {
  const problem = poolOn(worker, name)?.problem;
  return problem === undefined ? null : phrase("pool-unavailable", name, problem);
}

/** Returns the space that snapshots use in a pool. */
export function snapshotMibIn(worker: WorkerRecord, name: Name): number {
  if (name !== defaultPool) return poolOn(worker, name)?.snapshotMib ?? 0;
  const elsewhereMib = addedPools(worker).reduce((sum, { snapshotMib }) => sum + snapshotMib, 0);
  return Math.max(0, (worker.snapshots?.usedMib ?? 0) - elsewhereMib);
}

/** Returns the space that no volume, copy or snapshot uses. It can be negative if the pool has shrunk. */
export function unassignedMib(state: ReplicatedState, worker: WorkerRecord, name: Name): number {
  if (state.cephPools.has(name)) return unassignedCephMib(state, name);
  const sizeMib = name === defaultPool ? worker.diskMib : (poolOn(worker, name)?.sizeMib ?? 0);
  return sizeMib - (state.usage.get(usageKey(worker.node, name))?.diskMib ?? 0) - snapshotMibIn(worker, name);
}

/** Does the same for a pool in Ceph. A draft counts until its VM exists. */
export function unassignedCephMib(state: ReplicatedState, name: Name): number {
  const draftsMib = unsettledVolumes(state)
    .filter((volume) => volume.pool === name && volume.state === "draft" && !state.vmUuids.has(volume.uuid))
    .reduce((sum, { diskMib }) => sum + diskMib, 0);
  return (state.cephPools.get(name)?.sizeMib ?? 0) - (state.poolUsage.get(name) ?? 0) - draftsMib;
}

/** Returns the VMs that have a disk or a copy in a pool of this worker, or whose disks belong there. */
export function poolUsers(state: ReplicatedState, node: NodeId, name: Name): readonly Name[] {
  const isConcerned = ({ owner, migration, uuid }: VmRecord): boolean =>
    [owner, migration?.disk?.to, migration?.to, state.replicaHolders.get(uuid)].includes(node);
  const vms = listVms(state).filter(
    (vm) => (storageOf(vm.spec) === name && isConcerned(vm)) || (vm.owner === node && presentPoolOf(vm) === name),
  );
  const copies = listCopies(state).filter((copy) => copy.node === node && storageOf(copy) === name);
  return [...new Set([...vms.map(({ spec }) => spec.name), ...copies.map(({ vm }) => vm)])].sort();
}
