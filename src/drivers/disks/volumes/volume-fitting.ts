/** Changes a volume so that it has the disks of its VM (`volume-layout.ts`). */

import { stat } from "node:fs/promises";

import { isHoleOfFile } from "../../../base/os/holes.ts";
import {
  gapsOf,
  type Range,
  type Relocation,
  relocationsOf,
  type Volume,
} from "../../../core/state-machine/model/disks/volume-layout.ts";
import { withFile } from "../../../base/os/open-file.ts";
import type { BlockDevice } from "./block-device.ts";
import { isZero } from "./chunk-reader.ts";

const mebibyte = 1024 * 1024;
/** Amount of data after which the file is synced. One sync at the end would delay those of the log. */
const syncEveryBytes = 64 * mebibyte;

/**
 * Copies disks to their larger ranges, and enlarges the volume. No process may use it meanwhile. The size of the volume
 * shows which copies are complete (`layout-note.ts`), so this can be interrupted at any step and repeated.
 */
export async function fitVolume(device: BlockDevice, volume: Volume): Promise<void> {
  for (const relocation of relocationsOf(volume, (await device.size()) / mebibyte)) {
    const size = await device.size();
    // The disk is smaller than its new range, so this is less than `untilMib`.
    await device.reserve((relocation.toMib + relocation.diskMib) * mebibyte);
    await copyRange(device, device, relocation, size);
    await device.flush();
    await device.grow(relocation.untilMib * mebibyte);
  }
  await device.grow(volume.diskMib * mebibyte);
}

/** Copies the content of a disk. From the offset `size` on, `target` is known to have only zeros. */
export async function copyRange(
  source: BlockDevice,
  target: BlockDevice,
  { fromMib, toMib, diskMib }: Omit<Relocation, "untilMib">,
  size: number,
): Promise<void> {
  const buffer = Buffer.alloc(mebibyte);
  const holes = source.holes();
  const targetHoles = target.holes();
  let unsyncedBytes = 0;
  // The target has data where an attempt that was interrupted has written something.
  const nextWritten = async (mib: number): Promise<number> => {
    const at = (toMib + mib) * mebibyte < size ? await targetHoles.nextData((toMib + mib) * mebibyte) : Infinity;
    return at < size ? Math.floor(at / mebibyte) - toMib : Infinity;
  };
  for (let mib = 0; mib < diskMib; mib += 1) {
    const written = await nextWritten(mib);
    mib = Math.min(written, Math.floor((await holes.nextData((fromMib + mib) * mebibyte)) / mebibyte) - fromMib);
    if (mib >= diskMib) break;
    const from = (fromMib + mib) * mebibyte;
    const at = (toMib + mib) * mebibyte;
    const isEmpty = mib < written;
    const bytesRead = await source.read(buffer, from);
    if (bytesRead === 0 || (isEmpty && isZero(buffer.subarray(0, bytesRead)))) continue;
    await target.write(buffer.subarray(0, bytesRead), at);
    unsyncedBytes += bytesRead;
    if (unsyncedBytes < syncEveryBytes) continue;
    await target.flush();
    unsyncedBytes = 0;
  }
}

/**
 * Returns those of the ranges that are not holes already. Punching the others would change the timestamp of the file
 * (`equal-marker.ts`, `dirty-bitmaps.ts`).
 */
export function rangesWithData(path: string, ranges: readonly Range[]): Promise<readonly Range[]> {
  return withFile(path, "r", async (file) => {
    const found: Range[] = [];
    for (const range of ranges)
      if (!(await isHoleOfFile(file, range.offsetMib * mebibyte, range.diskMib * mebibyte))) found.push(range);
    return found;
  });
}

/** Returns the ranges of deleted and relocated disks that still have data. */
export async function gapsWithData(path: string, volume: Volume): Promise<readonly Range[]> {
  if (gapsOf(volume).length === 0) return [];
  return rangesWithData(path, gapsOf(volume, (await stat(path)).size / mebibyte));
}
