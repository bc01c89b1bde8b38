/**
 * Where the disks of a VM are in its volume (`machine/model/vm-disks.ts`), as the state, the workers and the drivers
 * see it.
 */

import type { VmDisk, VmSpec } from "./records.ts";

/** What determines the disks of a VM. */
export type Volume = Pick<VmSpec, "diskMib" | "disks">;

/** The disk of the image, or that of `vm create --disk`. */
export const rootDisk = "root";

/** The largest number of disks of a VM. */
export const diskLimit = 12;

/** Returns the disks of a VM. */
export function disksOf({ diskMib, disks }: Volume): readonly VmDisk[] {
  return disks ?? (diskMib === 0 ? [] : [{ name: rootDisk, port: 0, offsetMib: 0, diskMib }]);
}

/** Returns the disks that the guest has. */
export function attachedDisks(volume: Volume): readonly VmDisk[] {
  return disksOf(volume).filter(({ isDetached }) => isDetached !== true);
}

/** Returns the room that the disks take. Ranges that no disk uses any more are holes. */
export function usedMib(volume: Volume): number {
  const { diskMib: limit, disks } = volume;
  return Math.min(limit, disks?.reduce((total, { diskMib }) => total + diskMib, 0) ?? limit);
}

/** The content of a disk that must be copied within the volume before the VM can use the disk. */
export interface Relocation {
  readonly fromMib: number;
  readonly toMib: number;
  readonly diskMib: number;
  /** When the volume has this size, the copy is complete. It becomes as large only after the copy is durable. */
  readonly untilMib: number;
}

/**
 * Returns the copies that a volume of this size still needs, in their order. So it does not matter whether the volume
 * is the present one, or an older copy of it.
 */
export function relocationsOf(volume: Volume, sizeMib: number): readonly Relocation[] {
  return disksOf(volume)
    .flatMap(({ offsetMib, former = [] }) =>
      former.map((range, place): Relocation => {
        const toMib = former[place + 1]?.offsetMib ?? offsetMib;
        return { fromMib: range.offsetMib, toMib, diskMib: range.diskMib, untilMib: range.untilMib };
      }),
    )
    .filter(({ untilMib }) => sizeMib < untilMib)
    .sort((one, other) => one.untilMib - other.untilMib);
}

/** Returns the ranges that no disk uses. They are never used again, so what they contain can be deleted. */
export function gapsOf(volume: Volume): readonly { readonly offsetMib: number; readonly diskMib: number }[] {
  const gaps = [];
  let end = 0;
  for (const { offsetMib, diskMib } of [...disksOf(volume)].sort((one, other) => one.offsetMib - other.offsetMib)) {
    if (offsetMib > end) gaps.push({ offsetMib: end, diskMib: offsetMib - end });
    end = offsetMib + diskMib;
  }
  if (volume.diskMib > end) gaps.push({ offsetMib: end, diskMib: volume.diskMib - end });
  return gaps;
}
