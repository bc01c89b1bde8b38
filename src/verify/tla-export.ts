/**
 * Exports a trace as a directory that TLC can check without changes: a TLA+ module with the lines, the specification,
 * and a configuration. It requires only the standard modules of TLC, because the lines are records in the module and
 * are not read from a file.
 */

import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { UserError } from "../errors.ts";
import type { TraceLine } from "../trace/event.ts";
import { isSelected } from "../trace/group-names.ts";
import { openRun } from "../trace/merge.ts";
import { findRuns, type TraceRun } from "../trace/trace-files.ts";
import { SharedNames } from "./shared-names.ts";
import {
  chunkHead,
  chunkTail,
  chunkSize,
  configurationText,
  linesFooter,
  linesHead,
  readmeText,
  recordText,
  rootText,
} from "./tla-export-text.ts";

export interface TlaExportOptions {
  readonly paths: readonly string[];
  /** Directory to create. If it exists, it must be empty. */
  readonly directory: string;
  readonly specDirectory: string;
  /** Export only this group. */
  readonly group?: string;
  readonly allowTorn: boolean;
  /** Clock after which lines are left out. Default: none. */
  readonly lastClock?: number;
  readonly warn: (text: string) => void;
}

export interface ExportedGroup {
  readonly group: string;
  readonly directory: string;
  readonly lines: number;
}

const module = "BlixardTrace";

/** Exports one run. Each group gets its own subdirectory. After an error, nothing of the export is left. */
export function exportTla(options: TlaExportOptions): readonly ExportedGroup[] {
  const { paths, directory } = options;
  const [run, another] = findRuns(paths);
  if (run === undefined || another !== undefined) {
    throw new UserError(
      "INVALID_ARGUMENT",
      run === undefined
        ? `there is no trace at ${paths.join(" ")}`
        : `these are several runs: ${run.root}, ${another?.root ?? ""}, …`,
      {
        next: "Name the traces of one run of one cluster.",
      },
    );
  }
  if (existsSync(directory) && readdirSync(directory).length > 0) {
    throw new UserError("ALREADY_EXISTS", `${directory} is not empty`, { next: "Name a new directory." });
  }
  const created = mkdirSync(directory, { recursive: true });
  const unfinished = mkdtempSync(join(directory, ".unfinished-"));
  const finished: string[] = [];
  try {
    const groups = exportGroups(run, unfinished, options).map((one) => ({
      ...one,
      directory: join(directory, one.group),
    }));
    for (const one of groups) {
      renameSync(join(unfinished, one.group), one.directory);
      finished.push(one.directory);
    }
    rmdirSync(unfinished);
    return groups;
  } catch (error) {
    for (const path of [unfinished, ...finished]) rmSync(path, { recursive: true, force: true });
    removeEmpty(directory, created);
    throw error;
  }
}

/** Removes the directories from `directory` up to `first`, which were created for the export. */
function removeEmpty(directory: string, first: string | undefined): void {
  if (first === undefined) return;
  for (let path = resolve(directory); path.startsWith(resolve(first)); path = dirname(path)) rmdirSync(path);
}

function exportGroups(run: TraceRun, directory: string, options: TlaExportOptions): readonly ExportedGroup[] {
  const { group, allowTorn, warn } = options;
  const { lastClock = Infinity } = options;
  const { nodes, lines } = openRun(run, { schema: true, allowTorn, allowRemoved: true, warn, lastClock });
  const servers = nodes.map(({ node }) => node);
  const cut = nodes.flatMap(({ node, removedLines }) => (removedLines > 0 ? [node] : []));
  const writers = new Map<string, GroupWriter>();
  const names = new SharedNames(nodes);
  for (const placed of lines) {
    const { line } = placed;
    // The exported lines contain no headers, so TLC cannot check the names.
    names.check(placed);
    if (line.event === "Header" || !isSelected(line.group, group)) continue;
    let writer = writers.get(line.group);
    if (writer === undefined)
      writers.set(line.group, (writer = new GroupWriter(join(directory, line.group), line.group)));
    writer.add(line);
  }
  if (writers.size === 0) {
    throw new UserError("TRACE_EMPTY", `no step${group === undefined ? "" : ` of group ${group}`} is in the trace`, {
      next: "Name the directory that holds the .jsonl files of a run.",
    });
  }
  return [...writers.values()].map((writer) => writer.finish(options.specDirectory, servers, cut));
}

/** Writes the directory of one group in portions. */
class GroupWriter {
  readonly #directory: string;
  readonly #group: string;
  readonly #module: string;
  #waiting: TraceLine[] = [];
  #lines = 0;
  #chunks = 0;

  constructor(directory: string, group: string) {
    this.#directory = directory;
    this.#group = group;
    this.#module = join(directory, `${module}Lines.tla`);
    mkdirSync(directory);
    writeFileSync(this.#module, linesHead(module, group));
    writeFileSync(join(directory, "trace.ndjson"), "");
  }

  add(line: TraceLine): void {
    this.#waiting.push(line);
    this.#lines++;
    if (this.#waiting.length === chunkSize) this.#write();
  }

  finish(specDirectory: string, servers: readonly string[], cut: readonly string[]): ExportedGroup {
    if (this.#waiting.length > 0) this.#write();
    appendFileSync(this.#module, linesFooter(this.#chunks));
    writeFileSync(join(this.#directory, `${module}File.tla`), rootText(module, cut));
    for (const name of modulesOf(specDirectory, module))
      copyFileSync(join(specDirectory, `${name}.tla`), join(this.#directory, `${name}.tla`));
    const configuration = readFileSync(join(specDirectory, `${module}.cfg`), "utf8");
    writeFileSync(join(this.#directory, `${module}File.cfg`), configurationText(configuration, servers, cut));
    writeFileSync(join(this.#directory, "README.md"), readmeText(module, this.#group, this.#lines));
    return { group: this.#group, directory: this.#directory, lines: this.#lines };
  }

  #write(): void {
    this.#chunks++;
    const first = this.#lines - this.#waiting.length + 1;
    const records = this.#waiting.map((line) => `    ${recordText(line)}`).join(",\n");
    appendFileSync(this.#module, `${chunkHead(this.#chunks, first)}${records}${chunkTail}`);
    appendFileSync(
      join(this.#directory, "trace.ndjson"),
      this.#waiting.map((line) => `${JSON.stringify(line)}\n`).join(""),
    );
    this.#waiting = [];
  }
}

/**
 * Returns the module and all modules that it extends or instantiates, directly or indirectly, if they are in the same
 * directory.
 */
function modulesOf(directory: string, root: string): ReadonlySet<string> {
  const found = new Set([root]);
  for (const name of found) {
    const text = readFileSync(join(directory, `${name}.tla`), "utf8");
    const extended = [...text.matchAll(/\bEXTENDS\s+(\w+(?:\s*,\s*\w+)*)/g)].flatMap((match) =>
      (match[1] ?? "").split(","),
    );
    const instantiated = [...text.matchAll(/\bINSTANCE\s+(\w+)/g)].map((match) => match[1] ?? "");
    for (const other of [...extended, ...instantiated])
      if (existsSync(join(directory, `${other.trim()}.tla`))) found.add(other.trim());
  }
  return found;
}
