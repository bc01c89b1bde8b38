/**
 * The layout note: says where the disks are in the file of a volume, and lies beside that file.
 *
 * The size of a file shows which disks have been copied to their larger ranges (`relocationsOf`). That is true only if
 * the file has grown from the layout in the log, and if no other program has enlarged it. A log that went back in time
 * breaks the first condition, and `qemu-img resize` the second. So a worker notes the layout and the size before it
 * lets the file grow, and compares the note with the log before each use.
 *
 * The size in the note passes the end of a relocation only after that copy is durable. So after a crash at any step,
 * each size up to the noted one is true.
 */

import type { VmDisk, VmSpec } from "../records.ts";
import { continuesLayout } from "./layout-lineage.ts";
import { diskLimit, disksOf, relocationsOf, type Volume } from "./volume-layout.ts";

const mebibyte = 2 ** 20;

export interface LayoutNote {
  readonly layout: Volume;
  /** The worker has let the file grow up to this size. */
  readonly mostBytes: number;
  /** Written below level 9. Release 0.5.0 ignores the note, and may have changed the file since. */
  readonly isProvisional?: true;
}

export interface NotedFile {
  readonly note: LayoutNote;
  readonly bytes: number;
  /** Whether anything but zeros lies behind the noted size. */
  readonly hasTail: boolean;
}

/**
 * `other`: the file has disks that the layout lacks, or has them elsewhere.
 * `enlarged`: another program has enlarged it.
 * `padded`: the same, but only by zeros, and within ranges that are about to be filled. Its size is wrong until then.
 */
export type LayoutVerdict = "fits" | "padded" | "enlarged" | "other";

export function layoutVerdict({ note, bytes, hasTail }: NotedFile, layout: Volume): LayoutVerdict {
  const notedMib = Math.min(bytes, note.mostBytes) / mebibyte;
  if (!hasGrownFrom(note.layout, notedMib, layout)) return "other";
  if (bytes > layout.diskMib * mebibyte) return "enlarged";
  if (bytes <= note.mostBytes) return "fits";
  if (relocationsOf(layout, notedMib).length > 0) return hasTail ? "enlarged" : "padded";
  const coversTail = ({ offsetMib, diskMib }: VmDisk): boolean =>
    offsetMib < notedMib && (offsetMib + diskMib) * mebibyte >= bytes;
  return !hasTail || disksOf(layout).some(coversTail) ? "fits" : "enlarged";
}

/** Like `continuesLayout`, for a file of `sizeMib`. What `earlier` has behind its end was only planned. */
export function hasGrownFrom(earlier: Volume, sizeMib: number, later: Volume): boolean {
  const { nvram, ...rest } = earlier;
  const diskMib = Math.min(earlier.diskMib, Math.ceil(sizeMib));
  const hasNvram = nvram !== undefined && nvram.offsetMib < diskMib;
  return continuesLayout({ ...rest, disks: disksOf(earlier), diskMib, ...(hasNvram && { nvram }) }, later);
}

/** How a file is read. What lies behind `bytes` belongs to no disk. */
export interface VolumeContent {
  readonly layout: Volume;
  readonly bytes: number;
}

/** Returns the disks that a file really has, also if they are not those of `layout`. */
export function contentOf(file: NotedFile, layout: Volume): VolumeContent {
  const { note, bytes } = file;
  const real = layoutVerdict(file, layout) === "other" ? note.layout : layout;
  const isSizeTrue = bytes <= note.mostBytes || relocationsOf(real, note.mostBytes / mebibyte).length === 0;
  return isSizeTrue ? { layout: withTail(real, bytes), bytes } : { layout: real, bytes: note.mostBytes };
}

/** Returns the disk that ends with the volume, and so grows in place. */
export function lastDiskOf(layout: Volume): VmDisk | undefined {
  return disksOf(layout).find(({ offsetMib, diskMib }) => offsetMib + diskMib === layout.diskMib);
}

/** Returns the layout for a file that was enlarged to `bytes`. The last disk gets the space, or else a detached one. */
export function withTail<Layout extends Volume>(layout: Layout, bytes: number): Layout {
  const diskMib = Math.ceil(bytes / mebibyte);
  const moreMib = diskMib - layout.diskMib;
  if (moreMib <= 0 || layout.diskMib === 0) return layout;
  if (layout.disks === undefined) return { ...layout, diskMib };
  const last = lastDiskOf(layout);
  const grown = layout.disks.map((disk) => (disk === last ? { ...disk, diskMib: disk.diskMib + moreMib } : disk));
  return { ...layout, diskMib, disks: last === undefined ? [...grown, ...diskForTail(layout, moreMib)] : grown };
}

function diskForTail(layout: Volume, diskMib: number): readonly VmDisk[] {
  const disks = disksOf(layout);
  const ports = Array.from({ length: diskLimit - 1 }, (_, index) => index + 1);
  const port = ports.find((one) => disks.every((disk) => disk.port !== one));
  const offsetMib = layout.diskMib;
  return port === undefined ? [] : [{ name: `extra-${offsetMib}`, port, offsetMib, diskMib, isDetached: true }];
}

/** Returns the specification with other disks. */
export function withDisksOf(spec: VmSpec, layout: Volume): VmSpec {
  const { disks: _, nvram: __, ...kept } = spec;
  return { ...kept, ...layout };
}
