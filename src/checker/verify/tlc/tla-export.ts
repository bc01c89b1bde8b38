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
import { basename, dirname, join, resolve } from "node:path";
import { UserError } from "../../../base/errors.ts";
import { runToExport } from "../../../trace/reading/cluster-runs.ts";
import { groupInEpoch } from "../../../trace/writing/epoch-trace.ts";
import { epochOf, isSelected, withoutEpoch } from "../../../trace/group-names.ts";
import { LineFile } from "../../../trace/reading/line-file.ts";
import { openRun } from "../../../trace/reading/merge.ts";
import type { TraceRun } from "../../../trace/reading/trace-files.ts";
import { parseTraceFileName } from "../../../trace/trace-file-name.ts";
import type { TraceGap } from "../../../trace/transfer/trace-period.ts";
import { checkFiles } from "../check.ts";
import { Examination } from "../explanations/examination.ts";
import { KnownGaps } from "../gaps/known-gaps.ts";
import { LostSoFar, lostText } from "../gaps/lost-nodes.ts";
import { ShardCheck, shardsModule } from "../shard-check.ts";
import { DuplicateNames } from "../explanations/duplicate-names.ts";
import { withPostponed } from "./postponed-lines.ts";
import { SmallNumbers } from "./small-numbers.ts";
import {
  chunkHead,
  chunkTail,
  chunkSize,
  configurationText,
  endEvent,
  linesFooter,
  linesHead,
  readmeText,
  recordText,
  rootText,
} from "./tla-export-text.ts";
import type { TracedNode } from "../traced-node.ts";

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
  const afterGaps = await lostBeforeRestarts(run, options);
  const allowLoss = afterGaps.length > 0;
  const reading = { schema: true, allowTorn, allowRemoved: true, allowLoss, afterGaps, warn, lastClock };
  const { nodes, lines, gaps, isPartial } = openRun(run, reading);
  const traced = nodes.map(({ node }) => node);
  const servers = [...new Set([...traced, ...gaps.map(({ node }) => node)])];
  const cut = nodes.flatMap(({ node, removedLines }) => (removedLines > 0 ? [node] : []));
  const lastSeqs = new Map(new KnownGaps(gaps, nodes, () => 0).ended);
  for (const node of servers) if (!traced.includes(node)) lastSeqs.set(node, 0);
  const lost = new LostSoFar(lastSeqs, () => 0);
  const gapTexts = [
    ...cut.map((node) => cutText(node, nodes)),
    ...[...lastSeqs.keys()].map((node) => lostText(node, nodes)),
  ];
  for (const text of gapTexts) warn(text);
  const writers = new Map<string, GroupWriter>();
  const numbers = new SmallNumbers();
  const add = (name: string, module: string, line: object): void => {
    if (!writers.has(name)) writers.set(name, new GroupWriter(join(directory, name), name, module, lost.ids));
    writers.get(name)?.add(line);
    numbers.add({ ...line });
  };
  const addStep = (step: object, epoch: number): void => add(groupInEpoch("shards", epoch), shardsModule, step);
  const examination = new Examination();
  const shards = new ShardCheck(options, examination, addStep);
  for (const node of cut) shards.loseTrack(node);
  const names = new DuplicateNames(nodes);
  const restarted = new Set(afterGaps.map(({ node }) => node));
  for (const placed of withPostponed(lines, restarted)) {
    const { line } = placed;
    // The exported lines contain no headers, so TLC cannot check the names.
    names.check(placed);
    if (line.event !== "Header" && isSelected(line.group, group)) {
      add(line.group, "BlixardTrace", line);
      if (shards.needsLoad(line)) await shards.load();
      shards.add(placed);
    }
    if (lost.add(line)) for (const writer of writers.values()) writer.endLinesOf(line.node);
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
  return [...writers.values()].map((writer) =>
    writer.finish(options.specDirectory, { servers, cut, gapTexts }, numbers),
  );
}

/** Returns the gaps that power cuts have left. Only the check finds them all, so it runs if a daemon has restarted. */
async function lostBeforeRestarts(
  run: TraceRun,
  { specDirectory, allowTorn, group }: TlaExportOptions,
): Promise<readonly TraceGap[]> {
  const isFirstRun = (path: string): boolean => parseTraceFileName(basename(path))?.incarnation === 1;
  if (run.files.every(isFirstRun)) return [];
  const { gaps = [] } = await checkFiles(run, { specDirectory, allowTorn, ...(group !== undefined && { group }) });
  return gaps;
}

function cutText(node: string, nodes: readonly TracedNode[]): string {
  const { name, removedLines } = nodes.find((one) => one.node === node) as TracedNode;
  return `the export lacks the lines of ${name} up to ${removedLines}: its steps before its next line with its state are assumed, not checked`;
}

/** The values of the constants `Server` and `Cut`, and the warnings about gaps. */
interface NodeSets {
  readonly servers: readonly string[];
  readonly cut: readonly string[];
  readonly gapTexts: readonly string[];
}

/** Writes the directory of one group in portions: the lines as JSON, and as TLA+ when all their numbers are known. */
class GroupWriter {
  readonly #directory: string;
  readonly #group: string;
  readonly #module: string;
  readonly #jsonPath: string;
  readonly #lostAfter: Map<string, number>;
  #waiting: object[] = [];
  #lines = 0;

  /** `lost` contains the nodes whose known lines have ended before the first line of the group. */
  constructor(directory: string, group: string, module: string, lost: Iterable<string>) {
    this.#lostAfter = new Map(module === shardsModule ? [] : [...lost].map((node) => [node, 0]));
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

  /** Marks `node` as lost after an extra line, so that the invariants are still checked after its last real line. */
  endLinesOf(node: string): void {
    if (this.#module === shardsModule) return;
    this.add({ event: endEvent, node });
    this.#lostAfter.set(node, this.#lines);
  }

  finish(specDirectory: string, nodes: NodeSets, numbers: SmallNumbers): ExportedGroup {
    const module = this.#module;
    // The steps of shards name no nodes.
    const { servers, cut } = module === shardsModule ? { servers: [], cut: [] } : nodes;
    const lost = this.#lostAfter;
    this.#writeJson();
    this.#writeRecords(numbers);
    writeFileSync(join(this.#directory, `${module}File.tla`), rootText(module, cut, lost));
    for (const name of modulesOf(specDirectory, module))
      copyFileSync(join(specDirectory, `${name}.tla`), join(this.#directory, `${name}.tla`));
    const configuration = readFileSync(join(specDirectory, `${module}.cfg`), "utf8");
    writeFileSync(join(this.#directory, `${module}File.cfg`), configurationText(configuration, servers, cut, lost));
    const facts = { lines: this.#lines, hasSmallNumbers: numbers.hasChanged, gaps: nodes.gapTexts };
    writeFileSync(join(this.#directory, "README.md"), readmeText(module, this.#group, facts));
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
