/** Queries about pools and volumes in Ceph (`model/disks/shared-volume-record.ts`). */

import { poolOn, storageOf } from "../model/disks/pool-record.ts";
import type { NodeId, VmRecord, VmSpec } from "../model/records.ts";
import type { SharedPoolRecord } from "../model/disks/shared-pool-record.ts";
import type { SharedVolumeRecord } from "../model/disks/shared-volume-record.ts";
import { hasVolume } from "../model/disks/volume-record.ts";
import type { MachineState } from "./state.ts";

export function listSharedPools({ sharedPools }: MachineState): readonly SharedPoolRecord[] {
  return sharedPools.keys().flatMap((name) => sharedPools.get(name) ?? []);
}

export function listSharedVolumes({ sharedVolumes }: MachineState): readonly SharedVolumeRecord[] {
  return sharedVolumes.keys().flatMap((image) => sharedVolumes.get(image) ?? []);
}

/** Returns whether `storage` names a pool in Ceph. The volume may still be elsewhere, or not exist. */
export function wantsSharedPool(state: Pick<MachineState, "sharedPools">, spec: Pick<VmSpec, "storage">): boolean {
  return state.sharedPools.has(storageOf(spec));
}

/** Returns whether the volume is in Ceph, or will be made there. */
export function isOnSharedPool(state: Pick<MachineState, "sharedPools">, { disk, spec }: VmRecord): boolean {
  return disk === "shared" || (disk === "absent" && hasVolume(spec) && wantsSharedPool(state, spec));
}

/** Returns the row of the image that the VM uses. */
export function sharedVolumeOf(state: MachineState, vm: VmRecord | undefined): SharedVolumeRecord | undefined {
  return vm?.sharedImage === undefined ? undefined : state.sharedVolumes.get(vm.sharedImage);
}

/** Returns the rows that are drafts, dropped or in doubt, by the name of the image. */
export function unsettledVolumes(state: MachineState): readonly SharedVolumeRecord[] {
  return [...state.unsettledImages].sort().flatMap((image) => state.sharedVolumes.get(image) ?? []);
}

export function draftsOf(state: MachineState, uuid: string): readonly SharedVolumeRecord[] {
  return unsettledVolumes(state).filter((volume) => volume.uuid === uuid && volume.state === "draft");
}

/** Returns the rows that have a writer of this worker, by the name of the image. */
export function volumesWrittenBy(state: MachineState, node: NodeId): readonly SharedVolumeRecord[] {
  return [...(state.writtenImages.get(node) ?? [])].sort().flatMap((image) => state.sharedVolumes.get(image) ?? []);
}

/** Returns whether workers may change anything in this pool. */
export function isConfirmed({ sharedPools }: MachineState, pool: string): boolean {
  return sharedPools.has(pool) && sharedPools.get(pool)?.isUnconfirmed !== true;
}

/** Returns whether the last report of the worker says that it can use this pool in Ceph. */
export function reachesPool({ workers }: MachineState, node: NodeId, pool: string): boolean {
  const reported = poolOn(workers.get(node), pool);
  return reported?.kind === "ceph" && reported.problem === undefined;
}
