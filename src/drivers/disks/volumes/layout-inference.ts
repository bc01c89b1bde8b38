/**
 * Finds out how far the size of a file without a layout note can be trusted (`layout-file.ts`). Such a file is new, or
 * comes from release 0.5.0 or earlier. The search skips holes, and ends at the first data, so it reads no disk whole.
 */

import type { FileHandle } from "node:fs/promises";

import { type Relocation, relocationsOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { holesOfFile, isHoleOfFile } from "../../../base/os/holes.ts";
import { isZero } from "./chunk-reader.ts";

const mebibyte = 2 ** 20;
const sectorBytes = 512;

/** Returns the largest size that implies only copies which the file really has. */
export async function inferTrueSize(file: FileHandle, layout: Volume): Promise<number> {
  const { size } = await file.stat();
  for (const relocation of relocationsOf(layout, 0)) {
    const start = relocation.toMib * mebibyte;
    if (size <= start) return size;
    if (size < relocation.untilMib * mebibyte) return (await isInterruptedCopy(file, relocation, size)) ? size : start;
    if (await isLeftBehind(file, relocation)) return start;
  }
  return Math.min(size, layout.diskMib * mebibyte);
}

/** Returns whether the disk has data only in its former range. */
async function isLeftBehind(file: FileHandle, { fromMib, toMib, diskMib }: Relocation): Promise<boolean> {
  const hasData = (offsetMib: number) => hasDataIn(file, offsetMib * mebibyte, (offsetMib + diskMib) * mebibyte);
  return (await hasData(fromMib)) && !(await hasData(toMib));
}

/** Returns whether the end of the file begins like a copy of the former range. A crash may leave sectors of zeros. */
async function isInterruptedCopy(file: FileHandle, relocation: Relocation, size: number): Promise<boolean> {
  const { fromMib, toMib, diskMib } = relocation;
  if (size > (toMib + diskMib) * mebibyte) return false;
  const position = await firstDataIn(file, toMib * mebibyte, size);
  if (position === null) return true;
  const copied = await readAt(file, position, size);
  const original = await readAt(file, position - (toMib - fromMib) * mebibyte, size);
  for (let at = 0; at < copied.length; at += sectorBytes) {
    const sector = copied.subarray(at, at + sectorBytes);
    if (!isZero(sector) && !sector.equals(original.subarray(at, at + sector.length))) return false;
  }
  return true;
}

/** Returns whether anything but zeros lies between two positions. */
export async function hasDataIn(file: FileHandle, from: number, until: number): Promise<boolean> {
  return (await firstDataIn(file, from, until)) !== null;
}

async function firstDataIn(file: FileHandle, from: number, until: number): Promise<number | null> {
  if (await isHoleOfFile(file, from, until - from)) return null;
  const holes = holesOfFile(() => file);
  for (let at = await holes.nextData(from); at < until; at = await holes.nextData(at + mebibyte))
    if (!isZero(await readAt(file, at, until))) return at;
  return null;
}

/** Reads at most one MiB. */
async function readAt(file: FileHandle, position: number, until: number): Promise<Buffer> {
  const buffer = Buffer.alloc(Math.min(mebibyte, until - position));
  const { bytesRead } = await file.read(buffer, 0, buffer.length, position);
  return buffer.subarray(0, bytesRead);
}
