/**
 * Finds up to which clock the traces of a running cluster can be checked together. The files are read one after the
 * other while the nodes continue to write, so the last lines of one node may depend on lines of another that were
 * written after its file was read.
 */

import { fstatSync, readdirSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { withFileSync } from "../../base/os/open-file.ts";
import { lineBefore, lineBreakBefore } from "./last-line.ts";
import { compressedSuffix, plainName } from "./trace-bytes.ts";
import type { NodeTrace } from "./trace-files.ts";
import { isBefore, parseTraceFileName } from "../trace-file-name.ts";

/** The end of the trace of a node at the moment when it was looked at. */
export interface TraceEnd {
  readonly path: string;
  readonly bytes: number;
  /** Number of later files of the node, which were written since its files were listed. */
  readonly laterFiles: number;
  /** Clock of the last complete line. */
  readonly clock: number;
}

/** Returns the ends of the traces to which nodes may be writing. */
export function traceEnds(nodes: readonly NodeTrace[]): readonly TraceEnd[] {
  return nodes.flatMap(({ files }) => endOf(files.at(-1)?.path ?? "") ?? []);
}

/**
 * Returns the lowest last clock of the traces that have grown since `traceEnds`, or infinity if there are none. All
 * lines up to this clock are on disk, with everything on which they depend.
 */
export function commonClock(ends: readonly TraceEnd[]): number {
  return Math.min(...ends.filter(hasGrown).map(({ clock }) => clock));
}

function clockOf(line: string): number {
  return Number(/"clock":(\d+)/.exec(line)?.[1]);
}

/** Returns undefined for a file to which nothing is written. */
function endOf(path: string): TraceEnd | undefined {
  if (path.endsWith(compressedSuffix) || statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return undefined;
  const laterFiles = laterFilesOf(path);
  return withFileSync(path, "r", (descriptor) => {
    const { size } = fstatSync(descriptor);
    const end = lineBreakBefore(descriptor, size);
    const clock = end < 0 ? Number.NaN : clockOf(lineBefore(descriptor, end));
    return Number.isSafeInteger(clock) ? { path, bytes: size, laterFiles, clock } : undefined;
  });
}

function hasGrown({ path, bytes, laterFiles }: TraceEnd): boolean {
  return statSync(path, { throwIfNoEntry: false })?.size !== bytes || laterFilesOf(path) !== laterFiles;
}

function laterFilesOf(path: string): number {
  const file = parseTraceFileName(basename(path));
  if (file === undefined) return 0;
  const others = new Set(readdirSync(dirname(path)).map(plainName));
  return [...others].filter((name) => {
    const other = parseTraceFileName(name);
    return other !== undefined && isBefore(file, other);
  }).length;
}
