/**
 * Record of the trace files that a node has removed: one JSON object a line, in the directory of the traces. With it,
 * `verify` distinguishes lines that the node removed from lines that are missing for an unknown reason. The hashes show
 * whether an archived copy of a file is the original.
 */

import { appendFileSync, existsSync, fsyncSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseJson } from "../../base/json.ts";
import { withFileSync } from "../../base/os/open-file.ts";
import { syncDirectorySync } from "../../base/os/own-directory.ts";

/** The name does not end in `.jsonl`, so that no reader takes the file for a trace. */
export const removedRecord = "removed.ndjson";

export interface RemovedFile {
  readonly file: string;
  readonly node: string;
  /** The last line of the file. The node has removed all lines up to this one. */
  readonly lastSeq: number;
  /** SHA-256 of the uncompressed file. */
  readonly sha256: string;
  readonly removedAt: string;
}

/** Adds a file to the record. When this returns, the record is on disk. */
export function recordRemoval(directory: string, removed: RemovedFile): void {
  const path = join(directory, removedRecord);
  // A daemon that was killed here may have left an incomplete line.
  const isNew = !existsSync(path);
  const isTorn = !isNew && !readFileSync(path, "utf8").endsWith("\n");
  withFileSync(path, "a", (descriptor) => {
    appendFileSync(descriptor, `${isTorn ? "\n" : ""}${JSON.stringify(removed)}\n`);
    fsyncSync(descriptor);
  });
  if (isNew) syncDirectorySync(directory);
}

/** Returns the file that was removed last, or undefined if there is none. */
export function lastRemoved(directory: string): RemovedFile | undefined {
  const path = join(directory, removedRecord);
  if (!existsSync(path)) return undefined;
  const lines = readFileSync(path, "utf8").split(/[\r\n\ufeff]/);
  for (const line of lines.toReversed()) {
    const removed = parse(line);
    if (removed !== undefined) return removed;
  }
  return undefined;
}

/** Returns undefined for an incomplete line. */
function parse(line: string): RemovedFile | undefined {
  const value = parseJson<Partial<RemovedFile>>(line);
  return typeof value?.node === "string" && typeof value.lastSeq === "number" ? (value as RemovedFile) : undefined;
}
