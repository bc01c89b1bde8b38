/**
 * Where the disks of a VM are in its volume (`core/state-machine/model/disks/vm-disks.ts`), as the state, the workers
 * and the drivers see it.
 */

import type { VmDisk, VmSpec } from "../records.ts";

/** What determines the disks of a VM. */
export type Volume = Pick<VmSpec, "diskMib" | "disks" | "nvram">;

/** A part of the volume. */
export type Range = Pick<VmDisk, "offsetMib" | "diskMib">;

/** Size of the NVRAM (`pc-settings.ts`). */
export const nvramMib = 4;

/** The disk of the image, or that of `vm create --disk`. */
export const rootDisk = "root";

/** The largest number of disks of a VM. */
export const diskLimit = 12;

/** Returns the disks of a VM. */
export function disksOf({ diskMib, disks }: Volume): readonly VmDisk[] {
  return disks ?? (diskMib === 0 ? [] : [{ name: rootDisk, port: 0, offsetMib: 0, diskMib }]);
}

/** Returns all parts of the volume that are in use: the disks and the NVRAM. */
export function rangesOf(volume: Volume): readonly Range[] {
  const { nvram } = volume;
  return nvram === undefined ? disksOf(volume) : [...disksOf(volume), { ...nvram, diskMib: nvramMib }];
}

/** Returns where a new volume has its first disk, which may have grown into another range since. */
export function imageOffsetMib(volume: Volume): number {
  const first = disksOf(volume).find(({ port }) => port === 0);
  return (first?.former?.[0] ?? first)?.offsetMib ?? 0;
}

/** Returns the disks that the guest has. */
export function attachedDisks(volume: Volume): readonly VmDisk[] {
  return disksOf(volume).filter(({ isDetached }) => isDetached !== true);
}

/** Returns the space that the disks use. Ranges that no disk uses any more are holes. */
export function usedMib(volume: Volume): number {
  const { diskMib: limit, disks } = volume;
  return Math.min(limit, disks?.reduce((total, { diskMib }) => total + diskMib, 0) ?? limit);
}

/** The content of a disk that must be copied within the volume before the VM can use the disk. */
export interface Relocation {
  readonly fromMib: number;
  readonly toMib: number;
  readonly diskMib: number;
  /** The volume grows to this size only after the copy is durable, so this size proves that the copy is complete. */
  readonly untilMib: number;
}

/**
 * Returns the copies that a volume of this size still needs, in their order. So it does not matter whether the volume
 * is the present one, or an older copy of it.
 */
export function relocationsOf(volume: Volume, sizeMib: number): readonly Relocation[] {
  return disksOf(volume)
    .flatMap(({ offsetMib, former = [] }) =>
      former.map((range, index): Relocation => {
        const toMib = former[index + 1]?.offsetMib ?? offsetMib;
        return { fromMib: range.offsetMib, toMib, diskMib: range.diskMib, untilMib: range.untilMib };
      }),
    )
    .filter(({ untilMib }) => sizeMib < untilMib)
    .sort((one, other) => one.untilMib - other.untilMib);
}

/**
 * Returns the ranges that no disk uses. They are never used again, so what they contain can be deleted. In a file of
 * `sizeMib`, a disk still uses the former range from which it has not been copied.
 */
export function gapsOf(volume: Volume, sizeMib = Infinity): readonly Range[] {
  const pending = relocationsOf(volume, sizeMib).map(({ fromMib, diskMib }) => ({ offsetMib: fromMib, diskMib }));
  const used = [...rangesOf(volume), ...pending].sort((one, other) => one.offsetMib - other.offsetMib);
  const gaps = [];
  let end = 0;
  for (const { offsetMib, diskMib } of used) {
    if (offsetMib > end) gaps.push({ offsetMib: end, diskMib: offsetMib - end });
    end = offsetMib + diskMib;
  }
  if (volume.diskMib > end) gaps.push({ offsetMib: end, diskMib: volume.diskMib - end });
  return gaps;
}

/** Returns the specification of a volume that exists, with the NVRAM behind its disks. */
export function withNvramBehind(spec: VmSpec): VmSpec {
  return { ...spec, diskMib: spec.diskMib + nvramMib, disks: disksOf(spec), nvram: { offsetMib: spec.diskMib } };
}

/** The same for a volume that does not exist yet. The NVRAM comes first, so that the last disk can grow in place. */
export function withNvramFirst(spec: VmSpec): VmSpec {
  const disks = disksOf(spec).map((disk) => ({ ...disk, offsetMib: disk.offsetMib + nvramMib }));
  return { ...spec, diskMib: spec.diskMib + nvramMib, disks, nvram: { offsetMib: 0 } };
}
