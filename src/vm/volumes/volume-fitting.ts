/** Changes a volume so that it has the disks of its VM (`volume-layout.ts`). */

import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { isError, logUnexpected } from "../../system/expected-errors.ts";
import { isHoleOfFile } from "../../system/holes.ts";
import {
  gapsOf,
  type Range,
  type Relocation,
  relocationsOf,
  type Volume,
} from "../../machine/model/disks/volume-layout.ts";
import { withFile } from "../../system/open-file.ts";
import type { BlockDevice } from "./block-device.ts";
import { isZero } from "./volume-transfer.ts";

const mebibyte = 1024 * 1024;
/** Amount of data after which the file is synced. One sync at the end would delay those of the log. */
const syncEveryBytes = 64 * mebibyte;

/**
 * Copies disks to their larger ranges, and enlarges the volume. No process may use it meanwhile. The size of the volume
 * shows which copies are complete, so this can be interrupted at any step and repeated.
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
 * Frees the space of ranges that no disk uses any more. Skips ranges that are holes already, because the timestamp of
 * the file would change (`equal-marker.ts`, `dirty-bitmaps.ts`).
 */
export async function freeGaps(path: string, volume: Volume): Promise<void> {
  await punchGaps(path, await gapsWithData(path, volume));
}

export async function gapsWithData(path: string, volume: Volume): Promise<readonly Range[]> {
  const found: Range[] = [];
  if (gapsOf(volume).length === 0) return found;
  return withFile(path, "r", async (file) => {
    for (const gap of gapsOf(volume, (await file.stat()).size / mebibyte))
      if (!(await isHoleOfFile(file, gap.offsetMib * mebibyte, gap.diskMib * mebibyte))) found.push(gap);
    return found;
  });
}

/** Makes these ranges holes, durably. Returns false if the file system cannot do that. */
export async function punchGaps(path: string, gaps: readonly Range[]): Promise<boolean> {
  if (gaps.length === 0) return true;
  try {
    for (const { offsetMib, diskMib } of gaps) {
      const range = ["--offset", `${offsetMib}MiB`, "--length", `${diskMib}MiB`];
      // The program syncs the file.
      await promisify(execFile)("fallocate", ["--punch-hole", ...range, path]);
    }
    return true;
  } catch (error) {
    // `fallocate` exits with 1 if the file system has no holes.
    if (!isError(error, 1)) logUnexpected(error);
    return false;
  }
}
