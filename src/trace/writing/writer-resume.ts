/** Finds the point at which a node's trace continues after a restart, and repairs the last file. */

import { existsSync, fstatSync, ftruncateSync, readdirSync, readSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { parseJson } from "../../base/json.ts";
import { withFileSync } from "../../base/os/open-file.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import type { TraceLine } from "../event.ts";
import { lineBefore, lineBreakBefore } from "../reading/last-line.ts";
import { parseLine } from "../reading/parse-line.ts";
import { compressedSuffix, readPieces } from "../reading/trace-bytes.ts";
import {
  isBefore,
  parseTraceFileName,
  traceFileName,
  type TraceFileName,
  unfinishedSuffix,
} from "../trace-file-name.ts";
import { fullerForm } from "../reading/trace-forms.ts";

const chunkBytes = 64 * 1024;

/** The last complete line of the trace. If there is none, `node` is undefined and all numbers are 0. */
export interface TraceTail extends TraceFileName {
  readonly node: string | undefined;
  readonly seq: number;
  readonly clock: number;
  /** True if something incomplete followed it. After a power cut, whole lines may be lost with it. */
  readonly wasTorn: boolean;
  /** That of the header of its file. */
  readonly bootId?: string | undefined;
}

/**
 * Finds the last complete line in `directory`, and removes what follows it: a line that was cut off, or the NUL bytes
 * that a power cut leaves in place of data.
 */
export function repairTail(directory: string): TraceTail {
  const files = new Map<string, TraceFileName>();
  for (const name of readdirSync(directory)) {
    if (name.endsWith(unfinishedSuffix)) unlinkSync(join(directory, name));
    const file = parseTraceFileName(name);
    if (file !== undefined) files.set(join(directory, traceFileName(file)), file);
  }
  let wasTorn = false;
  for (const [path, { incarnation, part }] of [...files].sort(([, a], [, b]) => (isBefore(b, a) ? -1 : 1))) {
    decompress(path);
    const { last, isTorn, bootId } = repairFile(path);
    wasTorn ||= isTorn;
    if (last !== undefined)
      return { incarnation, part, node: last.node, seq: last.seq, clock: last.clock, wasTorn, bootId };
    unlinkSync(path);
  }
  return { incarnation: 0, part: 0, node: undefined, seq: 0, clock: 0, wasTorn };
}

/** Restores the plain form of a file and deletes the compressed one. A user may have compressed the newest file. */
function decompress(path: string): void {
  const compressed = path + compressedSuffix;
  if (!existsSync(compressed)) return;
  const source = existsSync(path) ? fullerForm(path, compressed) : compressed;
  writeWholeSync(path, (append) => {
    for (const piece of readPieces(source, chunkBytes)) append(piece);
  });
  unlinkSync(compressed);
}

/** Truncates `path` after its last complete line, and returns this line if there is one. */
function repairFile(path: string): {
  readonly last?: TraceLine;
  readonly isTorn: boolean;
  readonly bootId?: string | undefined;
} {
  return withFileSync(path, "r+", (descriptor) => {
    const size = fstatSync(descriptor).size;
    let end = lineBreakBefore(descriptor, size) + 1;
    while (end > 0 && lineBefore(descriptor, end - 1).includes("\0")) end = lineBreakBefore(descriptor, end - 1) + 1;
    if (end < size) ftruncateSync(descriptor, end);
    if (end === 0) return { isTorn: true };
    return {
      last: parseLine(lineBefore(descriptor, end - 1), path, 0, false),
      isTorn: end < size,
      bootId: bootIdIn(descriptor),
    };
  });
}

/** Returns the boot id in the header of a file. A damaged header must not keep the daemon from starting. */
function bootIdIn(descriptor: number): string | undefined {
  const chunk = Buffer.alloc(chunkBytes);
  const [first = ""] = chunk.toString("utf8", 0, readSync(descriptor, chunk, 0, chunkBytes, 0)).split("\n", 1);
  const bootId = parseJson<{ readonly bootId?: unknown } | null>(first)?.bootId;
  return typeof bootId === "string" ? bootId : undefined;
}
