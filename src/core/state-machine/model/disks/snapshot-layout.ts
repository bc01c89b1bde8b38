/**
 * What a rollback does to a VM whose disks have changed since the snapshot. A deleted disk is created again, and a
 * newer disk keeps its content. `withPresentNames` finds out which disks are the same; the rest goes by their names.
 */

import type { VmDisk, VmRecord } from "../records.ts";
import type { NewDisk } from "./vm-disks.ts";
import { disksOf, type Range, type Volume } from "./volume-layout.ts";

/** virtio-blk has 20 bytes for a serial number. */
const longestName = 20;

/** Returns only the fields of a specification that describe its disks. */
export function layoutOf({ diskMib, disks, nvram }: Volume): Volume {
  return { diskMib, ...(disks && { disks }), ...(nvram && { nvram }) };
}

/**
 * Infers from the size of a snapshot which present disks it contains, for snapshots whose layout is unknown. This works
 * because a new disk always begins at the end of the volume.
 */
export function disksWithin(present: Volume, sizeMib: number): Volume {
  const disks = disksOf(present).filter((disk) => disk.port === 0 || firstOffsetOf(disk) < sizeMib);
  return { ...layoutOf(present), disks };
}

type DiskLineage = Pick<VmRecord, "revivals"> & { readonly spec: Volume };

/** Identifies a disk of the VM or of one of its snapshots, also after it has grown or has come back. */
export function originOf({ revivals = [] }: DiskLineage, disk: VmDisk): number {
  const firstMib = firstOffsetOf(disk);
  return revivals.find(({ offsetMib }) => offsetMib === firstMib)?.originMib ?? firstMib;
}

/**
 * Returns the disks of a snapshot with the names that they have in the VM. A deleted disk gets another name if a newer
 * disk has its own.
 */
export function withPresentNames(vm: DiskLineage, saved: Volume): Volume {
  const present = disksOf(vm.spec);
  const taken = new Set([...present, ...disksOf(saved)].map(({ name }) => name));
  const nameOf = (disk: VmDisk): string => {
    // The first disk cannot be deleted.
    const same = present.find((one) => (disk.port === 0 ? one.port === 0 : originOf(vm, one) === originOf(vm, disk)));
    if (same !== undefined || diskNamed(vm.spec, disk.name) === undefined) return same?.name ?? disk.name;
    const name = freeName(disk.name, taken);
    taken.add(name);
    return name;
  };
  return { ...saved, disks: disksOf(saved).map((disk) => ({ ...disk, name: nameOf(disk) })) };
}

function freeName(name: string, taken: ReadonlySet<string>): string {
  for (let number = 1; ; number += 1) {
    const suffix = `-restored${number === 1 ? "" : number}`;
    const other = name.slice(0, longestName - suffix.length) + suffix;
    if (!taken.has(other)) return other;
  }
}

/** Returns the disks of `one` whose names `other` lacks. */
export function disksOnlyIn(one: Volume, other: Volume): readonly VmDisk[] {
  return disksOf(one).filter(({ name }) => diskNamed(other, name) === undefined);
}

/** Returns the disks that the VM must get, or must enlarge, before it can take the content of the snapshot. */
export function lackingDisks(present: Volume, saved: Volume): readonly NewDisk[] {
  return disksOf(saved)
    .filter(({ name, diskMib }) => diskMib > (diskNamed(present, name)?.diskMib ?? 0))
    .map(({ name, diskMib }) => ({ name, diskMib }));
}

/** A disk that must be copied to offset `toMib`, because a plain copy of the snapshot does not have it there. */
export interface DiskTransfer {
  readonly source: "snapshot" | "volume";
  /** The disk as its source has it. */
  readonly disk: VmDisk;
  readonly toMib: number;
}

export function transfersOf(present: Volume, saved: Volume): readonly DiskTransfer[] {
  return disksOf(present).flatMap((disk): DiskTransfer[] => {
    const former = diskNamed(saved, disk.name);
    if (former === undefined) return [{ source: "volume", disk, toMib: disk.offsetMib }];
    return firstOffsetOf(former) === firstOffsetOf(disk)
      ? []
      : [{ source: "snapshot", disk: former, toMib: disk.offsetMib }];
  });
}

/** Returns where a file of this size has the content of a disk, whose relocation may be pending. */
export function rangeIn(disk: VmDisk, sizeMib: number): Range {
  return disk.former?.find(({ untilMib }) => sizeMib < untilMib) ?? disk;
}

/** A range is never given to another disk, so this tells a disk from a later one of the same name. */
function firstOffsetOf(disk: VmDisk): number {
  return (disk.former?.[0] ?? disk).offsetMib;
}

function diskNamed(volume: Volume, name: string): VmDisk | undefined {
  return disksOf(volume).find((disk) => disk.name === name);
}
