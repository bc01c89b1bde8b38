/** Views of volumes in Ceph. With them, neither placement nor a worker looks at the rows of stopped VMs. */

import { defaultPool, presentPoolOf, storageOf } from "../model/disks/pool-record.ts";
import type { NodeId, VmRecord } from "../model/records.ts";
import type { CephVolumeRecord } from "../model/disks/ceph-volume-record.ts";
import { usedMib } from "../model/disks/volume-layout.ts";

export interface CephViews {
  readonly unsettledImages: Set<string>;
  readonly writtenImages: Map<NodeId, Set<string>>;
  readonly poolUsage: Map<string, number>;
}

export function viewCephVolume(
  { unsettledImages, writtenImages }: CephViews,
  before: CephVolumeRecord | undefined,
  after: CephVolumeRecord | undefined,
): void {
  if (before !== undefined) {
    unsettledImages.delete(before.image);
    for (const { node } of before.writers) {
      writtenImages.get(node)?.delete(before.image);
      if (writtenImages.get(node)?.size === 0) writtenImages.delete(node);
    }
  }
  if (after === undefined) return;
  if (after.state !== "used" || after.isInDoubt === true) unsettledImages.add(after.image);
  for (const { node } of after.writers)
    writtenImages.set(node, (writtenImages.get(node) ?? new Set()).add(after.image));
}

/** Adds or subtracts the disk space of a VM. A volume that is to move needs space in both pools. */
export function viewPoolUsage({ poolUsage }: Pick<CephViews, "poolUsage">, vm: VmRecord, sign: 1 | -1): void {
  if (vm.spec.storage === undefined && vm.storedIn === undefined) return;
  for (const pool of new Set([storageOf(vm.spec), presentPoolOf(vm)])) {
    const mib = (poolUsage.get(pool) ?? 0) + sign * usedMib(vm.spec);
    if (mib === 0 || pool === defaultPool) poolUsage.delete(pool);
    else poolUsage.set(pool, mib);
  }
}
