/** Queries about pools and volumes in Ceph (`model/disks/ceph-volume-record.ts`). */

import { poolOn, storageOf } from "../model/disks/pool-record.ts";
import type { NodeId, VmRecord, VmSpec } from "../model/records.ts";
import type { CephPoolRecord } from "../model/disks/ceph-pool-record.ts";
import type { CephVolumeRecord } from "../model/disks/ceph-volume-record.ts";
import { hasVolume } from "../model/disks/volume-record.ts";
import type { ReplicatedState } from "./state.ts";

export function listCephPools({ cephPools }: ReplicatedState): readonly CephPoolRecord[] {
  return cephPools.keys().flatMap((name) => cephPools.get(name) ?? []);
}

export function listCephVolumes({ cephVolumes }: ReplicatedState): readonly CephVolumeRecord[] {
  return cephVolumes.keys().flatMap((image) => cephVolumes.get(image) ?? []);
}

/** Returns whether `storage` names a pool in Ceph. The volume may still be elsewhere, or not exist. */
export function wantsCephPool(state: Pick<ReplicatedState, "cephPools">, spec: Pick<VmSpec, "storage">): boolean {
  return state.cephPools.has(storageOf(spec));
}

/** Returns whether the volume is in Ceph, or will be made there. */
export function isOnCephPool(state: Pick<ReplicatedState, "cephPools">, { disk, spec }: VmRecord): boolean {
  return disk === "shared" || (disk === "absent" && hasVolume(spec) && wantsCephPool(state, spec));
}

/** Returns the row of the image that the VM uses. */
export function cephVolumeOf(state: ReplicatedState, vm: VmRecord | undefined): CephVolumeRecord | undefined {
  return vm?.sharedImage === undefined ? undefined : state.cephVolumes.get(vm.sharedImage);
}

/** Returns the rows that are drafts, dropped or in doubt, by the name of the image. */
export function unsettledVolumes(state: ReplicatedState): readonly CephVolumeRecord[] {
  return [...state.unsettledImages].sort().flatMap((image) => state.cephVolumes.get(image) ?? []);
}

export function draftsOf(state: ReplicatedState, uuid: string): readonly CephVolumeRecord[] {
  return unsettledVolumes(state).filter((volume) => volume.uuid === uuid && volume.state === "draft");
}

/** Returns the rows that have a writer of this worker, by the name of the image. */
export function volumesWrittenBy(state: ReplicatedState, node: NodeId): readonly CephVolumeRecord[] {
  return [...(state.writtenImages.get(node) ?? [])].sort().flatMap((image) => state.cephVolumes.get(image) ?? []);
}

/** Returns whether workers may change anything in this pool. */
export function isConfirmed({ cephPools }: ReplicatedState, pool: string): boolean {
  return cephPools.has(pool) && cephPools.get(pool)?.isUnconfirmed !== true;
}

/** Returns whether the last report of the worker says that it can use this pool in Ceph. */
export function reachesPool({ workers }: ReplicatedState, node: NodeId, pool: string): boolean {
  const reported = poolOn(workers.get(node), pool);
  return reported?.kind === "ceph" && reported.problem === undefined;
}
