/** Evidence from outside of the daemons: trace files on disk, and the processes of VMs. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { LineFile } from "../../../src/trace/reading/line-file.ts";
import { groupByNode, findRuns } from "../../../src/trace/reading/trace-files.ts";
import { type OwnProcess, processesIn } from "./own-processes.ts";

/** A trace line as it was written. Its format is checked elsewhere. */
export interface WrittenLine {
  readonly event: string;
  readonly [field: string]: unknown;
}

/**
 * Returns the trace files, sorted by name. A daemon that was stopped during a compression leaves an incomplete file
 * with a hidden name, which is skipped.
 */
export function traceFiles(directory: string): readonly string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((file) => !file.startsWith("."))
    .sort()
    .map((file) => join(directory, file));
}

/** Returns all lines of a node's trace in order. An incomplete last line is left out. */
export function traceLines(directory: string): readonly WrittenLine[] {
  const files = (existsSync(directory) ? findRuns([directory]) : [])
    .flatMap((run) => groupByNode(run, true, () => {}))
    .flatMap((node) => node.files);
  return files.flatMap(({ path }) => {
    const file = new LineFile(path);
    const lines: WrittenLine[] = [];
    for (let line = file.next(); line !== undefined; line = file.next()) lines.push(JSON.parse(line) as WrittenLine);
    return lines;
  });
}

/**
 * Returns the running VM processes in `directory`: all of them, or those of one VM. A process that a VM starts has the
 * command line of its parent until it runs its own program, so children of VMs do not count. For `elsewhere` see
 * `processesIn`.
 */
export function guestsIn(directory: string, uuid?: string, elsewhere?: Set<number>): readonly OwnProcess[] {
  const guests = processesIn(directory, elsewhere).filter(({ commandLine }) => {
    const at = commandLine.indexOf("-uuid");
    return at >= 0 && (uuid === undefined || commandLine[at + 1] === uuid);
  });
  const pids = new Set(guests.map(({ pid }) => pid));
  return guests.filter(({ parent }) => !pids.has(parent));
}
