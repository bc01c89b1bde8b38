/**
 * Compares the disks that the log gives a VM with those of its file, or of its image in Ceph. The log may be the older
 * one. No range is given to another disk (`vm-disks.ts`), so a layout shows all layouts from which it has grown.
 */

import type { VmDisk } from "../records.ts";
import { disksOf, relocationsOf, type Volume } from "./volume-layout.ts";

/** Returns whether resizes, additions and deletions of disks lead from `earlier` to `later`. */
export function continuesLayout(earlier: Volume, later: Volume): boolean {
  const endMib = earlier.diskMib;
  const known = new Set(footprintsOf(earlier, endMib));
  const nvramMib = later.nvram?.offsetMib ?? Infinity;
  const keepsNvram = earlier.nvram === undefined ? nvramMib >= endMib : nvramMib === earlier.nvram.offsetMib;
  return later.diskMib >= endMib && keepsNvram && footprintsOf(later, endMib).every((one) => known.has(one));
}

/** Returns whether both have the same disks in the same ranges. */
export function isSameLayout(one: Volume, other: Volume): boolean {
  return continuesLayout(one, other) && continuesLayout(other, one);
}

/** Returns whether `later`, which continues `earlier`, lacks one of its disks. */
export function lacksDisk(earlier: Volume, later: Volume): boolean {
  return footprintsOf(later, earlier.diskMib).length < disksOf(earlier).length;
}

/**
 * Returns whether a volume of this size can have these disks. The size shows which relocations are complete, so the
 * volume must not extend past the target range of the next one, which may hold an interrupted copy.
 */
export function fitsSize(volume: Volume, sizeMib: number): boolean {
  const [next] = relocationsOf(volume, sizeMib);
  return sizeMib <= (next === undefined ? volume.diskMib : next.toMib + next.diskMib);
}

/** Returns a text for each disk that begins before `endMib`, with its name and all its ranges up to there. */
function footprintsOf(volume: Volume, endMib: number): readonly string[] {
  return disksOf(volume).flatMap((disk) => {
    const ranges = rangesBefore(disk, endMib);
    return ranges.length === 0 ? [] : [`${disk.name} ${ranges.join(" ")}`];
  });
}

/** Formats the ranges of a disk below `endMib`. A relocation's `untilMib` is included only if its target range is. */
function rangesBefore({ former = [], ...last }: VmDisk, endMib: number): readonly string[] {
  const ranges = [...former, last].filter(({ offsetMib }) => offsetMib < endMib);
  return ranges.map(({ offsetMib, diskMib }, index) => {
    const untilMib = index < ranges.length - 1 ? former[index]?.untilMib : "";
    return `${offsetMib}-${Math.min(offsetMib + diskMib, endMib)}/${untilMib}`;
  });
}
