/** Finds the files of traces under the paths that a user names, and groups them by run and by node. */

import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { groupBy } from "../../base/lists.ts";
import { isError, recover, tryOr } from "../../base/os/expected-errors.ts";
import type { TraceHeader, TraceLine } from "../event.ts";
import { TraceFault } from "../fault.ts";
import { noTraceFault } from "./file-forms.ts";
import { checkNotJoined } from "./joined-files.ts";
import { LineFile } from "./line-file.ts";
import { parseLine } from "./parse-line.ts";
import { lastRemoved, removedRecord } from "../writing/removed-files.ts";
import { isSystemDirectory, isSystemFile } from "./system-files.ts";
import { compressedSuffix, inEitherForm, plainName, TraceBytes } from "./trace-bytes.ts";
import { parseTraceFileName, traceFileName, unfinishedSuffix } from "../trace-file-name.ts";
import { eachOnce } from "./trace-forms.ts";
import { periodFile, readTracePeriod, type TracePeriod } from "../transfer/trace-period.ts";

/** Trace files of one run of one cluster. */
export interface TraceRun {
  /** The directory of the run, or the paths that the user named. */
  readonly root: string;
  /** May contain both forms of a file; see `eachOnce`. */
  readonly files: readonly string[];
  /** True if `root` has a `verdict.json`, or the file of a period. */
  readonly isMarked?: boolean;
  /** The reason why these files are no run. */
  readonly fault?: RunFault;
  readonly warnings?: readonly string[];
}

/** A `TRACE_INVALID` as data, which can be sent to a thread. */
export interface RunFault {
  readonly file: string;
  readonly line: number;
  readonly what: string;
  readonly next: string;
}

/** The trace files of one node, the oldest first. */
export interface NodeTrace {
  readonly node: string;
  /** Name of the node. It must be the same in all headers. */
  readonly name: string;
  readonly files: readonly TraceFile[];
  /** Number of the last line before these files that need not be read, because it was read before; 0: none. */
  readonly startsAfter: number;
  /** Number of the last line that is needed and that the node has removed; 0: none. See `removed-files.ts`. */
  readonly removedLines: number;
}

export interface TraceFile {
  readonly path: string;
  readonly header: TraceHeader;
  /** True if the last file of the previous incarnation has no complete line. */
  readonly followsTorn?: boolean;
}

/** A directory with this file is one run, whatever its traces say. */
const verdictFile = "verdict.json";
/**
 * A directory with this file contains copies of traces. It is read only if the user names it, because it may lie in a
 * data directory, beside an original.
 */
export const copiesMarker = "copies.txt";

/** Names of files that may contain traces in another form: archives, and traces that were renamed. */
const unreadName = /\.jsonl\b|^trace-\d+-\d+\.|\.(tar(\.\w+)?|tgz|zip|7z)$/i;

export interface FoundFiles {
  readonly runs: readonly TraceRun[];
  /** Files in directories that may contain traces, but do not have the name of one. */
  readonly unread: readonly string[];
}

/**
 * Finds the `.jsonl` and `.jsonl.gz` files under `paths`, including subdirectories, and divides them by `verdict.json`
 * alone. `runsByCluster` divides them further. Throws if a path does not exist.
 */
export function findRuns(paths: readonly string[]): readonly TraceRun[] {
  return findFiles(paths).runs;
}

export function findFiles(paths: readonly string[]): FoundFiles {
  const traces: { readonly path: string; readonly marked: string | undefined }[] = [];
  const unread = new Set<string>();
  const seen = new Set<string>();
  for (const { path, marked, isTrace } of paths.flatMap((named) => [...walk(named, periodAround(named), true)])) {
    if (!isTrace) {
      unread.add(path);
      continue;
    }
    const real = inEitherForm(path, (found) => realpathSync(found));
    if (seen.has(real)) continue;
    seen.add(real);
    traces.push({ path, marked });
  }
  return {
    runs: [...groupBy(traces, ({ marked }) => marked)].map(([marked, ofRun]) => {
      const files = ofRun.map(({ path }) => path);
      return marked === undefined ? { root: paths.join(" "), files } : { root: marked, files, isMarked: true };
    }),
    unread: [...unread],
  };
}

/** Returns the parent directory if it has a period file, so that the period also applies to `verify unpacked/*`. */
function periodAround(path: string): string | undefined {
  return existsSync(join(dirname(path), periodFile)) ? dirname(path) : undefined;
}

/** Returns the period that the directory of a run names. Throws `TraceFault` if its file is damaged. */
export function periodOf(run: TraceRun): TracePeriod | undefined {
  return hasPeriod(run) ? readTracePeriod(run.root) : undefined;
}

export function hasPeriod({ root, isMarked }: TraceRun): boolean {
  return isMarked === true && existsSync(join(root, periodFile));
}

interface FoundFile {
  readonly path: string;
  /** The nearest directory with a `verdict.json` or the file of a period. */
  readonly marked: string | undefined;
  readonly isTrace: boolean;
}

function* walk(path: string, marked: string | undefined, isNamed: boolean): Generator<FoundFile> {
  if (!isDirectory(path)) {
    // Skip the files that lie beside traces, because a shell passes them for `verify run/*`.
    const isCompanion = [verdictFile, periodFile, copiesMarker, removedRecord].includes(basename(path));
    if (!isCompanion && !isSystemFile(path)) yield { path, marked, isTrace: true };
    return;
  }
  const entries = readdirSync(path, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  if (!isNamed && entries.some((entry) => entry.name === copiesMarker)) return;
  const nearest = entries.some(({ name }) => name === verdictFile || name === periodFile) ? path : marked;
  for (const entry of entries) {
    const below = join(path, entry.name);
    // Links to directories are not followed, so that cycles are impossible.
    if (entry.isDirectory()) {
      if (!isSystemDirectory(entry.name)) yield* walk(below, nearest, false);
    } else if (isTraceName(entry.name)) {
      if (!isSystemFile(below)) yield* walk(below, nearest, false);
    } else if (unreadName.test(entry.name) && !entry.name.endsWith(unfinishedSuffix) && !isSystemFile(below)) {
      yield { path: below, marked: nearest, isTrace: false };
    }
  }
}

function isDirectory(path: string): boolean {
  try {
    return inEitherForm(path, (found) => statSync(found)).isDirectory();
  } catch (error) {
    if (!isError(error, "absent")) throw error;
    throw new UserError("NOT_FOUND", `there is no trace at ${path}`, {
      next: "Name a directory with .jsonl files, or the files.",
    });
  }
}

export function isTraceName(path: string): boolean {
  return plainName(path).endsWith(".jsonl");
}

/**
 * Groups the files of a run by node, and sorts those of each node by their headers. With `allowTorn`, skips files whose
 * header was cut off, and calls `warn`. `readUpTo` returns the number of the last line of a node that was read before.
 * With `allowLoss`, such a file is skipped also if the next incarnation follows it.
 */
export function groupByNode(
  run: TraceRun,
  allowTorn: boolean,
  warn: (text: string) => void,
  readUpTo: (node: string) => number = () => 0,
  allowLoss = false,
): readonly NodeTrace[] {
  const byNode = new Map<string, TraceFile[]>();
  const all: TraceFile[] = [];
  const paths = [...eachOnce(run.files)];
  const afterTorn = new Set<string>();
  for (const path of paths) {
    let isTorn = false;
    const header = readHeader(path, true, () => (isTorn = true));
    const next = isTorn && allowLoss ? nextIncarnation(path, paths) : undefined;
    if (next !== undefined) afterTorn.add(next);
    else if (isTorn) readHeader(path, allowTorn, warn);
    if (header === undefined) continue;
    const files = byNode.get(header.node) ?? [];
    checkOneCluster(files, { path, header });
    files.push({ path, header });
    byNode.set(header.node, files);
    all.push({ path, header });
  }
  all.reduce(commonCluster, "");
  if (byNode.size === 0) {
    throw new TraceFault(
      "TRACE_EMPTY",
      run.root,
      0,
      "there is no line of a trace here",
      "Name the directory that holds the .jsonl files.",
    );
  }
  const marked = (file: TraceFile): TraceFile => (afterTorn.has(file.path) ? { ...file, followsTorn: true } : file);
  return [...byNode.keys()].sort().map((node) => nodeTrace(node, (byNode.get(node) ?? []).map(marked), readUpTo(node)));
}

/** Returns the first file of the next incarnation in the same directory. Only the names tell that without a header. */
function nextIncarnation(path: string, paths: readonly string[]): string | undefined {
  const own = parseTraceFileName(basename(path));
  const next = own && join(dirname(path), traceFileName({ incarnation: own.incarnation + 1, part: 1 }));
  return paths.find((other) => join(plainName(other)) === next);
}

/** Throws if one of the other files of its node is of another cluster. */
function checkOneCluster(others: readonly TraceFile[], { path, header }: TraceFile): void {
  const other = others.find((file) => ![header.cluster, ""].includes(file.header.cluster));
  if (other === undefined || header.cluster === "") return;
  const what = `node ${header.node} appears in two clusters: this is of cluster ${header.cluster}, ${other.path} is of cluster ${other.header.cluster}`;
  const next = "A node belongs to one cluster. Look for a data directory that was copied, or a file that was changed.";
  throw new TraceFault("TRACE_INVALID", path, 1, what, next);
}

/** Returns the cluster to which all files belong, given that of the files before; `""` if it is unknown. */
export function commonCluster(cluster: string, { path, header }: TraceFile): string {
  if (header.cluster === "" || header.cluster === cluster) return cluster;
  if (cluster === "") return header.cluster;
  const what = `this is of cluster ${header.cluster}, other files are of cluster ${cluster}`;
  throw new TraceFault("TRACE_INVALID", path, 1, what, "Check the traces of each cluster by themselves.");
}

function nodeTrace(node: string, files: TraceFile[], readUpTo: number): NodeTrace {
  files.sort((a, b) => a.header.incarnation - b.header.incarnation || a.header.seq - b.header.seq);
  const name = files[0]?.header.name ?? node;
  for (const [at, file] of files.entries()) {
    checkName(name, file);
    checkFollows(files[at - 1], file);
  }
  return { node, name, ...neededFiles(files, readUpTo) };
}

/** Throws if two files of a node begin with the same line, because one of them is a copy or is of another run. */
export function checkFollows(former: TraceFile | undefined, { path, header }: TraceFile): void {
  // After a power cut, the next incarnation may begin at the same line.
  if (former?.header.seq !== header.seq || former.header.incarnation < header.incarnation) return;
  const what = `${former.path} begins with the same line ${header.seq} of node ${header.node}, which has the name ${header.name}`;
  const next =
    "Keep the one that the node wrote, and move the other away. If two runs have a node with this id, check each by itself.";
  throw new TraceFault("TRACE_GAP", path, 1, what, next);
}

/** Omits files whose lines were read before. `files` are those of one node, the oldest first. */
export function neededFiles(files: readonly TraceFile[], readUpTo: number): Omit<NodeTrace, "node" | "name"> {
  const begin = readUpTo === 0 ? 0 : files.findLastIndex(({ header }) => header.seq <= readUpTo + 1);
  const needed = files.slice(Math.max(begin, 0));
  const before = (needed[0]?.header.seq ?? 1) - 1;
  const removedLines = before > readUpTo ? removedBefore(needed[0]) : 0;
  return { files: needed, startsAfter: Math.min(before, readUpTo), removedLines };
}

/** Returns 0 if lines are missing and the node has not recorded that it removed them. */
function removedBefore(first: TraceFile | undefined): number {
  if (first === undefined || first.header.seq === 1) return 0;
  const { node, seq } = first.header;
  const removed = lastRemoved(dirname(first.path));
  return removed?.node === node && removed.lastSeq >= seq - 1 ? seq - 1 : 0;
}

/** Throws if the header contains another name than `name`, that of the node. */
export function checkName(name: string, { path, header }: TraceFile): void {
  if (header.name === name) return;
  const what = `the header says that node ${header.node} has the name ${header.name}, and it has the name ${name}`;
  throw new TraceFault("TRACE_INVALID", path, 1, what, "A node keeps its name: look for a file that was changed.");
}

/** Returns undefined if the file does not exist. A node may remove its oldest files at any time. */
function unlessRemoved<T>(act: () => T): T | undefined {
  return tryOr(act, recover(undefined, "ENOENT"));
}

/** Returns the header of a file. With `allowTorn`, returns undefined and calls `warn` if its line is incomplete. */
export function readHeader(path: string, allowTorn: boolean, warn: (text: string) => void): TraceHeader | undefined {
  const lines = unlessRemoved(() => new LineFile(path));
  if (lines === undefined) return undefined;
  try {
    return headerOf(lines, path);
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
    const fault = noTraceFault(path, lines.beginning) ?? error;
    if (!allowTorn || fault.code === "TRACE_INVALID") throw fault;
    warn(`${basename(path)} holds no complete line and was passed over`);
    return undefined;
  } finally {
    lines.close();
  }
}

function headerOf(lines: LineFile, path: string): TraceHeader {
  const text = lines.next();
  if (text === undefined || lines.endsInZeros(text)) throw tornTail(path, lines.number + 1, lines.tornBytes);
  const line: TraceLine = parseLine(text, path, lines.number, true);
  if (line.event === "Header") return line;
  throw new TraceFault("TRACE_INVALID", path, lines.number, `the first line must be a Header, this is ${line.event}`);
}

/** Approximate ratio between the sizes of a trace and of its compressed form. */
export const compressionRatio = 20;

/** Returns the number of bytes to read. It is estimated for compressed files. */
export function runBytes(run: TraceRun): number {
  return run.files.reduce((total, file) => {
    const size = unlessRemoved(() => inEitherForm(file, (path) => statSync(path)))?.size ?? 0;
    return total + (file.endsWith(compressedSuffix) ? size * compressionRatio : size);
  }, 0);
}

/**
 * Returns the error of the first damaged compressed file, or of a file with several traces. A flipped bit may result in
 * valid lines that were never written, so all files must be checked before any other error in a trace is reported.
 */
export function damageOf(run: TraceRun): TraceFault | undefined {
  try {
    for (const path of eachOnce(run.files)) unlessRemoved(() => checkWhole(path));
    for (const path of eachOnce(run.files)) unlessRemoved(() => checkNotJoined(path));
    return undefined;
  } catch (error) {
    if (error instanceof TraceFault) return error;
    throw error;
  }
}

function checkWhole(path: string): void {
  const file = new TraceBytes(path);
  try {
    file.checkRest();
  } finally {
    file.close();
  }
}

const linesAhead = 256;

/** Returns the groups that occur in the first lines of the run's files. */
export function groupsAhead(run: TraceRun): ReadonlySet<string> {
  const groups = new Set<string>();
  for (const path of run.files) {
    const lines = new LineFile(path);
    try {
      for (let text = lines.next(); text !== undefined && lines.number <= linesAhead; text = lines.next()) {
        const group = /^\{"group":"([^"]+)"/.exec(text)?.[1];
        if (group !== undefined && group !== "node") groups.add(group);
      }
    } catch (error) {
      // Ignore the error. The full read of the file reports it.
      if (!(error instanceof TraceFault)) throw error;
    } finally {
      lines.close();
    }
  }
  return groups;
}

/** Returns the error for a file that does not end with a newline. `line` is the number of the incomplete line. */
export function tornTail(path: string, line: number, bytes: number): TraceFault {
  const what = bytes === 0 ? "the file is empty" : `the last line was cut off after ${bytes} bytes`;
  const next = "A node repairs this when it starts again; --allow-torn checks what is there without the cut line.";
  return bytes === 0
    ? new TraceFault("TRACE_EMPTY", path, 0, what, next)
    : new TraceFault("TRACE_TORN_TAIL", path, line, what, next);
}
