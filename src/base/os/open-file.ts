/** Opens a file for the time of some work. A file that this creates is only for its owner. */

import { closeSync, openSync, readFileSync } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { fallBack, ignore, tryOr } from "./expected-errors.ts";

export async function withFile<T>(
  path: string,
  flags: string | number,
  use: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const file = await open(path, flags, 0o600);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

export function withFileSync<T>(path: string, flags: string, use: (descriptor: number) => T, mode = 0o600): T {
  const descriptor = openSync(path, flags, mode);
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Returns "" for a file that cannot be read. It may be absent or hidden, as in /proc. */
export function readOptionalText(path: string): string {
  return tryOr(() => readFileSync(path, "utf8"), fallBack("", "absent", "process-ended", "denied"));
}

/** Returns 0 for a file that is absent. */
export async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(ignore("absent")))?.size ?? 0;
}
