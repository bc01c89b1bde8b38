/**
 * Several disks of one VM. They are ranges of its volume, so whatever happens to the volume happens to all of them at
 * the same point in time: moves, backups, snapshots, clones. A range is never given to another disk. A disk that cannot
 * grow in place gets another range at the end, and keeps its former ones in its record. So older copies of the volume
 * still have the disks.
 */

import { isCount, isListOf, isShape, isTrue, shape, type Check } from "../check-value.ts";
import { diskLimit, disksOf, nvramMib, type Volume } from "./volume-layout.ts";
import type { FormerRange, VmDisk, VmSpec } from "../records.ts";

export type NewDisk = Pick<VmDisk, "name" | "diskMib">;

/** A new disk that recreates a deleted one. `originMib` is the offset at which the deleted disk was created. */
export interface RevivedDisk {
  readonly name: string;
  readonly originMib: number;
}

/** The guest has another disk with this name, for its first boot. */
const seedDisk = "seed";
/** virtio-blk has 20 bytes for a serial number. */
const namePattern = /^[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?$/;

export const isDiskName: Check = (value) =>
  typeof value === "string" && namePattern.test(value) && value !== seedDisk
    ? null
    : `must be a name of 1 to 20 characters a-z, 0-9 and '-', and not ${seedDisk}`;

const mibLimit = 2 ** 40;
const newDiskShape = { name: isDiskName, diskMib: isCount(1, mibLimit) };
export const isNewDisks: Check = isListOf(isShape(shape(newDiskShape)), diskLimit);
const revivedShape = shape({ name: isDiskName, originMib: isCount(0, mibLimit) });
export const isRevivedDisks: Check = isListOf(isShape(revivedShape), diskLimit);
const formerShape = shape({ offsetMib: isCount(0, mibLimit), diskMib: isCount(1, mibLimit), untilMib: isCount(1) });
export const isVmDisks: Check = isListOf(
  isShape(
    shape(
      { ...newDiskShape, offsetMib: isCount(0, mibLimit) },
      {
        port: isCount(0, diskLimit - 1),
        isDetached: isTrue,
        former: isListOf(isShape(formerShape), 1_000),
      },
    ),
  ),
  diskLimit,
);

export const isNvram: Check = isShape(shape({ offsetMib: isCount(0, mibLimit) }));

/** Copies a disk with its fields in a fixed order. An import may leave out the port. */
export function copyOfDisk(disk: VmDisk, index: number): VmDisk {
  const { name, port = index, offsetMib, diskMib, isDetached, former } = disk as Partial<VmDisk> & NewDisk;
  return {
    name,
    port,
    offsetMib: offsetMib ?? 0,
    diskMib,
    ...(isDetached === undefined ? {} : { isDetached }),
    ...(former === undefined ? {} : { former: former.map(formerCopy) }),
  };
}

const formerCopy = ({ offsetMib, diskMib, untilMib }: FormerRange): FormerRange => ({ offsetMib, diskMib, untilMib });

/** Returns the specification with another disk behind the others. */
export function withNewDisk(spec: VmSpec, { name, diskMib }: NewDisk): VmSpec {
  const disks = disksOf(spec);
  let port = 1;
  while (disks.some((disk) => disk.port === port)) port += 1;
  return {
    ...spec,
    diskMib: spec.diskMib + diskMib,
    disks: [...disks, { name, port, offsetMib: spec.diskMib, diskMib }],
  };
}

/**
 * Returns the layout after `disk` has grown to `diskMib`. Only the last disk grows in place; any other gets a new range
 * at the end. In the result, `diskMib` is the size of the whole volume.
 */
export function withLargerRange(
  spec: VmSpec,
  disk: VmDisk,
  diskMib: number,
): Required<Pick<VmSpec, "diskMib" | "disks">> {
  const isLast = disk.offsetMib + disk.diskMib === spec.diskMib;
  const offsetMib = isLast ? disk.offsetMib : spec.diskMib;
  const endMib = offsetMib + diskMib;
  const former = [...(disk.former ?? []), { offsetMib: disk.offsetMib, diskMib: disk.diskMib, untilMib: endMib }];
  const larger = { ...disk, offsetMib, diskMib, ...(isLast ? {} : { former }) };
  return { diskMib: endMib, disks: disksOf(spec).map((one) => (one === disk ? larger : one)) };
}

/** Returns what is wrong with the disks of a specification, or null. */
export function disksProblem({ driver, diskMib, disks, nvram }: Volume & Pick<VmSpec, "driver">): string | null {
  if (nvram !== undefined && !isFree(disks, nvram.offsetMib, diskMib)) return "has no room for its NVRAM";
  if (disks === undefined) return null;
  if (driver !== "qemu") return `cannot have several disks with the driver ${driver}`;
  if (new Set(disks.map(({ name }) => name)).size !== disks.length) return "names a disk twice";
  if (new Set(disks.map(({ port }, index) => port ?? index)).size !== disks.length) return "names a port twice";
  let end = 0;
  for (const disk of [...disks].sort((one, other) => one.offsetMib - other.offsetMib)) {
    if (disk.offsetMib < end) return `has another disk where the disk ${disk.name} begins`;
    end = disk.offsetMib + disk.diskMib;
  }
  return end <= diskMib ? null : "has disks behind the end of its volume";
}

function isFree(disks: Volume["disks"], fromMib: number, volumeMib: number): boolean {
  const untilMib = fromMib + nvramMib;
  const isApart = ({ offsetMib, diskMib }: VmDisk): boolean => offsetMib >= untilMib || offsetMib + diskMib <= fromMib;
  return untilMib <= volumeMib && disks?.every(isApart) === true;
}
