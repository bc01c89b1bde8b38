/** Changes the file of a volume so that it has the disks of its VM (`volume-layout.ts`). */

import { execFile } from "node:child_process";
import { type FileHandle, open } from "node:fs/promises";
import { promisify } from "node:util";

import { Holes, holesOfFile, seekHoles } from "../system/holes.ts";
import { gapsOf, type Relocation, relocationsOf, type Volume } from "../machine/model/volume-layout.ts";
import { writeAll } from "../system/write-all.ts";
import { isZero } from "./volume-transfer.ts";

const mebibyte = 1024 * 1024;
/** Amount of data after which the file is synced. One sync at the end would delay those of the log. */
const syncEveryBytes = 64 * mebibyte;

/**
 * Copies disks to larger places in the volume, and enlarges it. No process uses it meanwhile. The size of the file
 * shows which copies are complete, so this can end at any step and be repeated.
 */
export async function fitVolume(file: FileHandle, volume: Volume): Promise<void> {
  for (const relocation of relocationsOf(volume, (await file.stat()).size / mebibyte)) {
    await copyRange(file, file, relocation, (await file.stat()).size);
    await file.sync();
    await file.truncate(relocation.untilMib * mebibyte);
    await file.sync();
  }
  // It is never made smaller, because that would destroy data.
  if ((await file.stat()).size < volume.diskMib * mebibyte) await file.truncate(volume.diskMib * mebibyte);
}

/** Copies the content of a disk. From the offset `size` on, `target` is known to have only zeros. */
export async function copyRange(
  file: FileHandle,
  target: FileHandle,
  { fromMib, toMib, diskMib }: Omit<Relocation, "untilMib">,
  size: number,
): Promise<void> {
  const buffer = Buffer.alloc(mebibyte);
  const holes = holesOfFile(() => file);
  let unsyncedBytes = 0;
  for (let mib = 0; mib < diskMib; mib += 1) {
    const from = (fromMib + mib) * mebibyte;
    const at = (toMib + mib) * mebibyte;
    // Leave holes, unless an attempt that was interrupted has written something there.
    if (at >= size && (await holes.cover(from, mebibyte))) continue;
    const { bytesRead } = await file.read(buffer, 0, mebibyte, from);
    if (bytesRead === 0 || (at >= size && isZero(buffer.subarray(0, bytesRead)))) continue;
    await writeAll(target, buffer.subarray(0, bytesRead), at);
    unsyncedBytes += bytesRead;
    if (unsyncedBytes < syncEveryBytes) continue;
    await target.datasync();
    unsyncedBytes = 0;
  }
}

/**
 * Frees the room of ranges that no disk uses any more. Some file systems cannot do that. A range that is free is left
 * alone, because the time of the file would change (`equal-mark.ts`, `backup-marks.ts`).
 */
export async function freeGaps(
  path: string,
  volume: Volume,
  beforeChange = async (): Promise<void> => {},
): Promise<void> {
  for (const { offsetMib, diskMib } of gapsOf(volume)) {
    const file = await open(path, "r");
    const isFree = new Holes((from) => seekHoles(file, from)).cover(offsetMib * mebibyte, diskMib * mebibyte);
    if (await isFree.finally(() => file.close())) continue;
    await beforeChange();
    const range = ["--offset", `${offsetMib}MiB`, "--length", `${diskMib}MiB`];
    await promisify(execFile)("fallocate", ["--punch-hole", ...range, path]).catch(() => undefined);
  }
}
