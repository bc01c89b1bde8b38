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
import { UserError } from "../base/errors.ts";
import { runToExport } from "../trace/cluster-runs.ts";
import { groupInEpoch } from "../trace/epoch-trace.ts";
import { epochOf, isSelected, withoutEpoch } from "../trace/group-names.ts";
import { LineFile } from "../trace/line-file.ts";
import { openRun } from "../trace/merge.ts";
import type { TraceRun } from "../trace/trace-files.ts";
import { Examination } from "./examination.ts";
import { lostText } from "./lost-nodes.ts";
import { ShardCheck, shardsModule } from "./shard-check.ts";
import { SharedNames } from "./shared-names.ts";
import { SmallNumbers } from "./small-numbers.ts";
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

/**
 * Exports one run. Each group gets its own subdirectory, and the steps of all shards together get `shards`. After an
 * error, nothing of the export is left.
 */
export async function exportTla(options: TlaExportOptions): Promise<readonly ExportedGroup[]> {
  const { paths, directory } = options;
  const run = runToExport(paths);
  if (existsSync(directory) && readdirSync(directory).length > 0) {
    throw new UserError("ALREADY_EXISTS", `${directory} is not empty`, { next: "Name a new directory." });
  }
  const created = mkdirSync(directory, { recursive: true });
  const unfinished = mkdtempSync(join(directory, ".unfinished-"));
  const finished: string[] = [];
  try {
    const groups = (await exportGroups(run, unfinished, options)).map((one) => ({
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

async function exportGroups(
  run: TraceRun,
  directory: string,
  options: TlaExportOptions,
): Promise<readonly ExportedGroup[]> {
  const { group, allowTorn, warn } = options;
  const { lastClock = Infinity } = options;
  const reading = { schema: true, allowTorn, allowRemoved: true, afterLastGap: true, warn, lastClock };
  const { nodes, lines, gaps, isPartial } = openRun(run, reading);
  const traced = nodes.map(({ node }) => node);
  const servers = [...new Set([...traced, ...gaps.map(({ node }) => node)])];
  const cut = nodes.flatMap(({ node, removedLines }) => (removedLines > 0 ? [node] : []));
  const lost = servers.filter(
    (id) => !traced.includes(id) || gaps.some((gap) => gap.node === id && gap.toSeq === null),
  );
  for (const node of lost) warn(lostText(node, nodes));
  const writers = new Map<string, GroupWriter>();
  const numbers = new SmallNumbers();
  const add = (name: string, module: string, line: object): void => {
    if (!writers.has(name)) writers.set(name, new GroupWriter(join(directory, name), name, module));
    writers.get(name)?.add(line);
    numbers.add({ ...line });
  };
  const addStep = (step: object, epoch: number): void => add(groupInEpoch("shards", epoch), shardsModule, step);
  const examination = new Examination();
  const shards = new ShardCheck(options, examination, addStep);
  for (const node of cut) shards.loseTrack(node);
  const names = new SharedNames(nodes);
  for (const placed of lines) {
    const { line } = placed;
    // The exported lines contain no headers, so TLC cannot check the names.
    names.check(placed);
    if (line.event === "Header" || !isSelected(line.group, group)) continue;
    add(line.group, "BlixardTrace", line);
    if (shards.needsLoad(line)) await shards.load();
    shards.add(placed);
  }
  // A step that `verify` rejects comes last, so that TLC rejects it, too.
  const refused = isPartial ? undefined : (await shards.settle(new Set(gaps.map(({ node }) => node))))?.event;
  if (refused !== undefined) addStep({ ...refused, group: withoutEpoch(refused.group) }, epochOf(refused.group));
  else shards.warnOfRest();
  for (const text of examination.warnings) warn(text);
  if (writers.size === 0) {
    throw new UserError("TRACE_EMPTY", `no step${group === undefined ? "" : ` of group ${group}`} is in the trace`, {
      next: "Name the directory that holds the .jsonl files of a run.",
    });
  }
  return [...writers.values()].map((writer) => writer.finish(options.specDirectory, { servers, cut, lost }, numbers));
}

/** The values of the constants `Server`, `Cut` and `Lost`. */
interface NodeSets {
  readonly servers: readonly string[];
  readonly cut: readonly string[];
  readonly lost: readonly string[];
}

/** Writes the directory of one group in portions: the lines as JSON, and as TLA+ when all their numbers are known. */
class GroupWriter {
  readonly #directory: string;
  readonly #group: string;
  readonly #module: string;
  readonly #jsonPath: string;
  #waiting: object[] = [];
  #lines = 0;

  constructor(directory: string, group: string, module: string) {
    this.#directory = directory;
    this.#group = group;
    this.#module = module;
    this.#jsonPath = join(directory, "trace.ndjson");
    mkdirSync(directory);
  }

  add(line: object): void {
    this.#waiting.push(line);
    this.#lines++;
    if (this.#waiting.length === chunkSize) this.#writeJson();
  }

  finish(specDirectory: string, nodes: NodeSets, numbers: SmallNumbers): ExportedGroup {
    const module = this.#module;
    // The steps of shards name no nodes.
    const { servers, cut, lost } = module === shardsModule ? { servers: [], cut: [], lost: [] } : nodes;
    this.#writeJson();
    this.#writeRecords(numbers);
    writeFileSync(join(this.#directory, `${module}File.tla`), rootText(module, cut, lost));
    for (const name of modulesOf(specDirectory, module))
      copyFileSync(join(specDirectory, `${name}.tla`), join(this.#directory, `${name}.tla`));
    const configuration = readFileSync(join(specDirectory, `${module}.cfg`), "utf8");
    writeFileSync(join(this.#directory, `${module}File.cfg`), configurationText(configuration, servers, cut, lost));
    writeFileSync(join(this.#directory, "README.md"), readmeText(module, this.#group, this.#lines, numbers.hasChanged));
    return { group: this.#group, directory: this.#directory, lines: this.#lines };
  }

  #writeJson(): void {
    appendFileSync(this.#jsonPath, this.#waiting.map((line) => `${JSON.stringify(line)}\n`).join(""));
    this.#waiting = [];
  }

  #writeRecords(numbers: SmallNumbers): void {
    const path = join(this.#directory, `${this.#module}Lines.tla`);
    writeFileSync(path, linesHead(this.#module, this.#group));
    const chunks = Math.ceil(this.#lines / chunkSize);
    const file = new LineFile(this.#jsonPath);
    try {
      for (let chunk = 0; chunk < chunks; chunk++) {
        const before = chunk * chunkSize;
        const texts = Array.from({ length: Math.min(chunkSize, this.#lines - before) }, () => file.next() ?? "");
        const records = texts.map((text) => `    ${recordText(numbers.small(JSON.parse(text)))}`).join(",\n");
        appendFileSync(path, `${chunkHead(chunk + 1, before + 1)}${records}${chunkTail}`);
      }
    } finally {
      file.close();
    }
    appendFileSync(path, linesFooter(chunks));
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
