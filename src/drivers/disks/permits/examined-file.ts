/** Examines a file by a descriptor, so that the facts are those of the file that a write to its path would reach. */

import type { BigIntStats } from "node:fs";

import { isError } from "../../../base/os/expected-errors.ts";
import { withFile } from "../../../base/os/open-file.ts";

/** `O_PATH` of open(2). It needs no right to read, and does not open a device or a pipe. */
const onlyPath = 0o10_000_000;

export interface ExaminedFile {
  /** `absent` includes a link that leads nowhere. `unknown`: it is no regular file, or cannot be examined. */
  readonly kind: "file" | "absent" | "unknown";
  readonly bytes: number;
  /** Is the same for all names of a file. */
  readonly identity: string;
  /** Changes with the identity, and with each write. */
  readonly version: string;
}

export async function examineFile(path: string): Promise<ExaminedFile> {
  try {
    return examined(await withFile(path, onlyPath, (file) => file.stat({ bigint: true })));
  } catch (error) {
    const kind = isError(error, "absent", "ELOOP") ? "absent" : "unknown";
    return { kind, bytes: 0, identity: kind, version: kind };
  }
}

export function examined(stats: BigIntStats): ExaminedFile {
  const { dev, ino, size, mtimeNs } = stats;
  const identity = `${dev} ${ino}`;
  const kind = stats.isFile() ? "file" : "unknown";
  return { kind, bytes: Number(size), identity, version: `${identity} ${size} ${mtimeNs}` };
}

/** A file that is not understood may have data. */
export function mayHaveData({ kind, bytes }: ExaminedFile): boolean {
  return kind === "unknown" || bytes > 0;
}
