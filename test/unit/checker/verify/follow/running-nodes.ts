/** Writes a sample run again as its daemons did: in causal order, and lines in parts. */

import { appendFileSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { dirname, join } from "node:path";
import { load, type Line } from "../../../../conformance/sample-files.ts";
import { seededRandom } from "../../../../../src/core/raft/random.ts";

export interface WriteOptions {
  readonly seed: number;
  /** Replaces lines before they are written. */
  readonly change?: (line: Line) => Line;
  readonly isStopped?: () => boolean;
  /** Returns whether the writer must wait, after this number of lines. */
  readonly waits?: (lines: number) => boolean;
}

/** Writes the run in `source` to `directory`. Readers get time to run between the parts. */
export async function writeSlowly(source: string, directory: string, options: WriteOptions): Promise<void> {
  const { seed, change = (line) => line, isStopped = () => false, waits = () => false } = options;
  const random = seededRandom(seed);
  const lines = [...load(source)].flatMap(([file, inFile]) => inFile.map((line) => ({ file, line })));
  lines.sort((a, b) => a.line.clock - b.line.clock);
  for (const [at, { file, line }] of lines.entries()) {
    while (waits(at)) await setImmediate();
    if (isStopped()) return;
    const path = join(directory, file);
    const text = `${JSON.stringify(change(line))}\n`;
    if (line.event === "Header") {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(`${path}.new`, text);
      renameSync(`${path}.new`, path);
      continue;
    }
    const cut = Math.floor(random.next() * text.length);
    appendFileSync(path, text.slice(0, cut));
    if (random.next() < 0.2) await setImmediate();
    appendFileSync(path, text.slice(cut));
  }
}
