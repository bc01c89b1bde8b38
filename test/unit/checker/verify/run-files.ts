/** The files of a run in memory, for tests that damage them. */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { gunzipSync } from "node:zlib";
import { findRuns } from "../../../../src/trace/reading/trace-files.ts";
import type { Line } from "./line-change.ts";

export interface RunFile {
  /** The path relative to the directory of the run. */
  readonly path: string;
  readonly lines: readonly Line[];
  /** Sequence numbers that replace those in the lines. */
  readonly numbers?: readonly number[];
}

export type Files = readonly RunFile[];

/**
 * Reads a run. Clocks are doubled, which makes room for a repeated line between two others. Their order stays the same.
 */
export function filesOf(run: string): Files {
  return findRuns([run]).flatMap(({ files }) =>
    files.map((path) => {
      const bytes = path.endsWith(".gz") ? gunzipSync(readFileSync(path)) : readFileSync(path);
      const texts = bytes.toString("utf8").split("\n").slice(0, -1);
      const lines = texts.map((text) => JSON.parse(text) as Line).map((line) => ({ ...line, clock: line.clock * 2 }));
      return { path: relative(run, path), lines };
    }),
  );
}

/** Returns the lines of a file with their sequence numbers. */
export function numbered({ lines, numbers }: RunFile): readonly Line[] {
  return numbers === undefined
    ? lines
    : lines.map((line, at) => (line.seq === numbers[at] ? line : { ...line, seq: numbers[at]! }));
}

/** Writes the run to `directory`, which is emptied first. */
export function writeFiles(directory: string, files: Files): void {
  rmSync(directory, { recursive: true, force: true });
  for (const file of files) {
    const target = join(directory, file.path);
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(
      target,
      numbered(file)
        .map((line) => `${JSON.stringify(line)}\n`)
        .join(""),
    );
  }
}
