/** Offers of files for the tests of the archive. */

import { checkpointPath, tracePath } from "../../../../src/trace/archive/archive-paths.ts";
import type { StoredCheckpoint, StoredTrace, Offer } from "../../../../src/trace/archive/stored-file.ts";
import { traceFileName } from "../../../../src/trace/trace-file-name.ts";

export const dayMs = 86_400_000;

/** File `part` of a node has 100 lines, ends on day `part`, and has 10 bytes. Other nodes hold it in their archives. */
export function trace(holder: string, node: string, part: number, more: Partial<StoredTrace> = {}): Offer<StoredTrace> {
  const file = traceFileName({ incarnation: 1, part });
  const lines = { firstSeq: part * 100 - 99, lastSeq: part * 100, firstClock: part * 1000 };
  const stored = { node, name: node, file, ...lines, bytes: 10, timeMs: part * dayMs, ...more };
  return { holder, path: holder === node ? `traces/${file}` : tracePath(stored), ...stored };
}

export function checkpoint(holder: string, digit: string, day: number): Offer<StoredCheckpoint> {
  const stored = { hash: digit.repeat(64), timeMs: day * dayMs, bytes: 1 };
  return { holder, path: checkpointPath(stored), ...stored };
}
