/** Reads a whole file that a user has named. It may be a disk image by mistake, a pipe, or a device without an end. */

import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { UserError } from "../errors.ts";

const mebibyte = 1024 * 1024;
/** For settings, keys, lists of checksums and other files that people write. */
export const smallFileMib = 16;
/** For a file that becomes a part of a request. A larger one would fail as a message, without its name. */
export const sentFileMib = 1;
const partBytes = 64 * 1024;

/**
 * Throws `INVALID_ARGUMENT` for a file with more MiB than `limit`, which may depend on the beginning of the file. A
 * regular file is refused before the rest is read.
 */
export function readBoundedFile(path: string, limit: number | ((beginning: Buffer) => number) = smallFileMib): Buffer {
  const descriptor = openSync(path, "r");
  try {
    const { size } = fstatSync(descriptor);
    const read = (mostBytes: number): Buffer => {
      const part = Buffer.allocUnsafe(mostBytes);
      return part.subarray(0, readSync(descriptor, part));
    };
    const parts = typeof limit === "number" ? [] : [read(partBytes)];
    const limitMib = typeof limit === "number" ? limit : limit(Buffer.concat(parts));
    if (size > limitMib * mebibyte) throw fileTooLarge(path, limitMib);
    for (let total = parts[0]?.length ?? 0; total <= limitMib * mebibyte;) {
      const part = read(Math.min(Math.max(size - total, partBytes), 1024 * mebibyte));
      if (part.length === 0) return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
      parts.push(part);
      total += part.length;
    }
    throw fileTooLarge(path, limitMib);
  } catch (error) {
    // Errors of an open file do not name it.
    throw error instanceof UserError ? error : Object.assign(error as Error, { path });
  } finally {
    closeSync(descriptor);
  }
}

export function fileTooLarge(path: string, limitMib: number): UserError {
  return new UserError("INVALID_ARGUMENT", `${path} has more than ${limitMib} MiB, the limit for such a file`, {
    next: "Check that it is the right file, and not a disk image or an archive.",
  });
}
