/** Finds the last line of an uncompressed file without reading the rest. */

import { readSync } from "node:fs";

const newline = 0x0a;
const chunkBytes = 64 * 1024;

/** Returns the offset of the last newline before `end`, or -1 if there is none. */
export function lineBreakBefore(descriptor: number, end: number): number {
  const chunk = Buffer.alloc(chunkBytes);
  let behind = end;
  while (behind > 0) {
    const from = Math.max(0, behind - chunk.length);
    const read = readSync(descriptor, chunk, 0, behind - from, from);
    const at = chunk.subarray(0, read).lastIndexOf(newline);
    if (at >= 0) return from + at;
    behind = from;
  }
  return -1;
}

/** Returns the line that ends with the newline at `end`. */
export function lineBefore(descriptor: number, end: number): string {
  const start = lineBreakBefore(descriptor, end) + 1;
  const bytes = Buffer.alloc(end - start);
  readSync(descriptor, bytes, 0, bytes.length, start);
  return bytes.toString("utf8");
}
