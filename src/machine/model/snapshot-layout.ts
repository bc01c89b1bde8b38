/**
 * What a rollback does to a VM whose disks have changed since the snapshot. Disks are matched by name. A deleted disk
 * is created again, and a newer disk keeps its content.
 */

import type { VmDisk } from "./records.ts";
import type { NewDisk } from "./vm-disks.ts";
import { disksOf, type Range, type Volume } from "./volume-layout.ts";

/** Returns only the fields of a specification that describe its disks. */
export function layoutOf({ diskMib, disks, nvram }: Volume): Volume {
  return { diskMib, ...(disks && { disks }), ...(nvram && { nvram }) };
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

/** Content that a copy of the snapshot lacks at the place where the VM has this disk. */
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
