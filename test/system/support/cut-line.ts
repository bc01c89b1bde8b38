/** Linux checks for a fatal signal after each page of a write, so `kill -9` can cut off the last line of a trace. */

import { readdirSync, readFileSync, truncateSync, unlinkSync } from "node:fs";
import { join } from "node:path";

/**
 * Drops such a line, as the daemon would at its next start. Call it only for a daemon that was killed: in any other
 * trace, `verify` must find an incomplete line.
 */
export function dropCutLine(traces: string): void {
  try {
    dropFromNewestFile(traces);
  } catch (error) {
    // The daemon has written nothing, or the run has ended and its directory is being removed.
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

function dropFromNewestFile(traces: string): void {
  const newest = readdirSync(traces)
    .filter((name) => /^trace-\d+-\d+\.jsonl$/.test(name))
    .sort()
    .at(-1);
  if (newest === undefined) return;
  const path = join(traces, newest);
  const bytes = readFileSync(path);
  const end = bytes.lastIndexOf("\n") + 1;
  if (end === 0) unlinkSync(path);
  else if (end < bytes.length) truncateSync(path, end);
}
