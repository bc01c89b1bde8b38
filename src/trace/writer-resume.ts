/** Finds the point at which a node's trace continues after a restart, and repairs the last file. */

import { closeSync, existsSync, fstatSync, ftruncateSync, openSync, readdirSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import type { TraceLine } from "./event.ts";
import { lineBefore, lineBreakBefore } from "./last-line.ts";
import { parseLine } from "./parse-line.ts";
import { compressedSuffix, TraceBytes } from "./trace-bytes.ts";
import {
  isBefore,
  parseTraceFileName,
  traceFileName,
  type TraceFileName,
  unfinishedSuffix,
} from "./trace-file-name.ts";
import { fullerForm } from "./trace-forms.ts";
import { writeWhole } from "./whole-file.ts";

const chunkBytes = 64 * 1024;

/** The last complete line of the trace. If there is none, `node` is undefined and all numbers are 0. */
export interface TraceTail extends TraceFileName {
  readonly node: string | undefined;
  readonly seq: number;
  readonly clock: number;
}

/**
 * Finds the last complete line in `directory`, and removes a line that `kill -9` has cut off. This is safe: its `flush`
 * had not returned, so no effect of the step has left the node.
 */
export function repairTail(directory: string): TraceTail {
  const files = new Map<string, TraceFileName>();
  for (const name of readdirSync(directory)) {
    if (name.endsWith(unfinishedSuffix)) unlinkSync(join(directory, name));
    const file = parseTraceFileName(name);
    if (file !== undefined) files.set(join(directory, traceFileName(file)), file);
  }
  for (const [path, { incarnation, part }] of [...files].sort(([, a], [, b]) => (isBefore(b, a) ? -1 : 1))) {
    decompress(path);
    const last = repairFile(path);
    if (last !== undefined) return { incarnation, part, node: last.node, seq: last.seq, clock: last.clock };
    unlinkSync(path);
  }
  return { incarnation: 0, part: 0, node: undefined, seq: 0, clock: 0 };
}

/** Restores the plain form of a file and deletes the compressed one. A user may have compressed the newest file. */
function decompress(path: string): void {
  const compressed = path + compressedSuffix;
  if (!existsSync(compressed)) return;
  const source = existsSync(path) ? fullerForm(path, compressed) : compressed;
  writeWhole(path, (append) => readAll(source, append));
  unlinkSync(compressed);
}

function readAll(path: string, onBytes: (bytes: Buffer) => void): void {
  const file = new TraceBytes(path);
  const buffer = Buffer.allocUnsafe(chunkBytes);
  try {
    for (let piece = file.fill(buffer); piece.length > 0; piece = file.fill(buffer)) onBytes(piece);
  } finally {
    file.close();
  }
}

/** Truncates `path` after its last newline. Returns the last line, or undefined if no line is complete. */
function repairFile(path: string): TraceLine | undefined {
  const descriptor = openSync(path, "r+");
  try {
    const size = fstatSync(descriptor).size;
    const end = lineBreakBefore(descriptor, size) + 1;
    if (end < size) ftruncateSync(descriptor, end);
    if (end === 0) return undefined;
    return parseLine(lineBefore(descriptor, end - 1), path, 0, false);
  } finally {
    closeSync(descriptor);
  }
}
