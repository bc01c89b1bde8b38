/**
 * Removal of the oldest trace files: to keep the traces of a node within their budget, and when they were checked long
 * ago. The file that is being written is never removed. Blocks the thread.
 */

import { createHash } from "node:crypto";
import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import type { TraceLine } from "../event.ts";
import { TraceFault } from "../fault.ts";
import { fileLines, LineFile } from "../reading/line-file.ts";
import { parseLine } from "../reading/parse-line.ts";
import { lastRemoved, recordRemoval } from "./removed-files.ts";
import { compressedSuffix, readPieces } from "../reading/trace-bytes.ts";
import { isBefore, parseTraceFileName, traceFileName, type TraceFileName } from "../trace-file-name.ts";
import type { SizedFile } from "./growth.ts";

const pieceBytes = 256 * 1024;

interface StoredFile extends SizedFile {
  readonly name: TraceFileName;
  /** Bytes on disk, in both forms if both exist. */
  readonly bytes: number;
}

/** Returns the size of all trace files in `directory`. */
export function storedBytes(directory: string): number {
  return total(storedFiles(directory));
}

export interface RemovalRules {
  /** Size of all files above which the oldest are removed. */
  readonly mostBytes: number;
  /** Number of the last line that was checked and is not needed for the next check. */
  readonly checkedSeq: number;
  /** Checked files are removed after this time, even if the traces are within their budget. Default: never. */
  readonly retentionMs?: number;
}

export interface Removal {
  /** Names of the removed files, the oldest first. */
  readonly files: readonly string[];
  /** Number of these files that contain lines which were not checked. */
  readonly unchecked: number;
}

/** Removes old files before `open`, the one that is being written. */
export function removeOldFiles(
  directory: string,
  open: TraceFileName,
  { mostBytes, checkedSeq, retentionMs = Infinity }: RemovalRules,
): Removal {
  const stored = storedFiles(directory);
  const files: string[] = [];
  let unchecked = 0;
  let left = total(stored);
  for (const [at, file] of stored.entries()) {
    if (!isBefore(file.name, open)) break;
    const next = firstHeader(directory, stored.slice(at + 1));
    const isChecked = next !== undefined && next.seq - 1 <= checkedSeq;
    const isOld = Date.now() - file.changedMs > retentionMs;
    if (left <= mostBytes && !(isChecked && isOld)) break;
    removeFile(directory, file.name, next);
    files.push(traceFileName(file.name));
    if (!isChecked) unchecked++;
    left -= file.bytes;
  }
  return { files, unchecked };
}

function total(files: readonly StoredFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Returns the trace files in `directory`, the oldest first. */
export function storedFiles(directory: string): readonly StoredFile[] {
  const files = new Map<string, StoredFile>();
  for (const entry of readdirSync(directory)) {
    const name = parseTraceFileName(entry);
    if (name === undefined) continue;
    const plain = traceFileName(name);
    // A user may compress or delete files at any time.
    const { size = 0, mtimeMs = 0 } = statSync(join(directory, entry), { throwIfNoEntry: false }) ?? {};
    const isCompressed = entry !== plain && !files.has(plain);
    files.set(plain, { name, bytes: (files.get(plain)?.bytes ?? 0) + size, isCompressed, changedMs: mtimeMs });
  }
  return [...files.values()].sort((a, b) => (isBefore(a.name, b.name) ? -1 : 1));
}

/** Records the removal first, so that a missing file is always explained. */
function removeFile(directory: string, name: TraceFileName, next: TraceLine | undefined): void {
  const file = traceFileName(name);
  const path = join(directory, file);
  const known = lastRemoved(directory);
  const last = next === undefined ? lastLine(path) : { node: next.node, seq: next.seq - 1 };
  const { node = "", lastSeq = 0 } = known ?? {};
  if (known === undefined || (last === undefined ? known.file !== file : lastSeq < last.seq)) {
    const removedAt = new Date().toISOString();
    const sha256 = hashOf(path);
    recordRemoval(directory, { file, node: last?.node ?? node, lastSeq: last?.seq ?? lastSeq, sha256, removedAt });
  }
  rmSync(path, { force: true });
  rmSync(path + compressedSuffix, { force: true });
}

/** Returns the last line of a file, or the last one before the damage. Undefined if no line can be read. */
function lastLine(path: string): TraceLine | undefined {
  let last: string | undefined;
  unlessDamaged(() => {
    for (const text of fileLines(path)) last = text;
  });
  const text = last;
  return text === undefined ? undefined : unlessDamaged(() => parseLine(text, path, 0, false));
}

/** Returns the first line of the oldest undamaged file. */
function firstHeader(directory: string, files: readonly StoredFile[]): TraceLine | undefined {
  for (const { name } of files) {
    const path = join(directory, traceFileName(name));
    const header = unlessDamaged(() => {
      const lines = new LineFile(path);
      const text = lines.next();
      lines.close();
      return text === undefined ? undefined : parseLine(text, path, 1, false);
    });
    if (header !== undefined) return header;
  }
  return undefined;
}

/** Returns the hash of the uncompressed content, or of the part before the damage if the file is damaged. */
function hashOf(path: string): string {
  const hash = createHash("sha256");
  unlessDamaged(() => {
    for (const piece of readPieces(path, pieceBytes)) hash.update(piece);
  });
  return hash.digest("hex");
}

function unlessDamaged<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch (error) {
    if (error instanceof TraceFault) return undefined;
    throw error;
  }
}
