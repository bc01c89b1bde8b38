/** Reads the trace files of nodes while their daemons write them. */

import { readdirSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { recover, tryOr } from "../../base/os/expected-errors.ts";
import type { TraceFault } from "../fault.ts";
import { LineFile } from "./line-file.ts";
import { NodeOrder } from "./node-order.ts";
import { parseLine } from "./parse-line.ts";
import type { PlacedLine } from "./reader.ts";
import { lastRemoved } from "../writing/removed-files.ts";
import { isSystemDirectory, isSystemFile } from "./system-files.ts";
import { plainName } from "./trace-bytes.ts";
import {
  checkFollows,
  checkName,
  commonCluster,
  copiesMarker,
  damageOf,
  isTraceName,
  neededFiles,
  type NodeTrace,
  readHeader,
  type TraceFile,
} from "./trace-files.ts";

export class GrowingTraces {
  readonly #paths: Iterable<string>;
  /** Files that were found, under the names of their plain forms, because a daemon compresses closed files. */
  readonly #known = new Set<string>();
  readonly #nodes = new Map<string, GrowingTrace>();
  readonly #readUpTo: (node: string) => number;
  /** The id of the cluster, or `""` if no header has it yet. */
  cluster = "";

  /**
   * `paths` are directories and files. They need not exist yet, and the caller may add more. `readUpTo` returns the
   * number of the last line of a node that was read before.
   */
  constructor(paths: Iterable<string>, readUpTo: (node: string) => number = () => 0) {
    this.#paths = paths;
    this.#readUpTo = readUpTo;
  }

  /** The nodes whose traces `find` has found. */
  get nodes(): readonly GrowingTrace[] {
    return [...this.#nodes.values()];
  }

  of(node: string): GrowingTrace | undefined {
    return this.#nodes.get(node);
  }

  /** Finds new files. Each file has its header when it appears under its name. Returns the paths that do not exist. */
  find(): readonly string[] {
    const absent: string[] = [];
    const found: TraceFile[] = [];
    for (const path of this.#paths) {
      const real = ifPresent(() => realpathSync(path));
      if (real === undefined) absent.push(path);
      else for (const name of traceNames(path)) this.#addFile(join(path, name), join(real, name), found);
    }
    found.sort((a, b) => a.header.incarnation - b.header.incarnation || a.header.seq - b.header.seq);
    for (const node of new Set(found.map(({ header }) => header.node))) {
      const files = found.filter(({ header }) => header.node === node);
      const trace = this.#nodes.get(node) ?? this.#begin(node, files);
      for (const file of files) trace.add(file);
    }
    return absent;
  }

  /** Returns the damage of a compressed file that is being read, which may be the cause of an error in a line. */
  damage(): TraceFault | undefined {
    return damageOf({ root: "", files: this.nodes.flatMap(({ path }) => path ?? []) });
  }

  close(): void {
    for (const trace of this.#nodes.values()) trace.close();
  }

  #addFile(path: string, real: string, found: TraceFile[]): void {
    const plain = plainName(real);
    if (this.#known.has(plain)) return;
    const header = ifPresent(() => readHeader(path, true, () => {}));
    if (header === undefined) return;
    this.#known.add(plain);
    this.cluster = commonCluster(this.cluster, { path, header });
    found.push({ path, header });
  }

  /** Removes files from `files` that need not be read. */
  #begin(node: string, files: TraceFile[]): GrowingTrace {
    const { files: needed, ...beginning } = neededFiles(files, this.#readUpTo(node));
    files.splice(0, files.length - needed.length);
    const trace = new GrowingTrace({ node, name: files[0]?.header.name ?? node, ...beginning });
    this.#nodes.set(node, trace);
    return trace;
  }
}

/** The trace of one node. */
export class GrowingTrace {
  readonly node: string;
  readonly name: string;
  readonly startsAfter: number;
  readonly removedLines: number;
  /** Files that were not opened yet. */
  readonly #files: TraceFile[] = [];
  #last: TraceFile | undefined;
  #order: NodeOrder;
  /** The number of the line that was read last. */
  #seq: number;
  /** Whether the last line of the previous file was cut off. */
  #isTorn = false;
  /** The first lines of files before which lines were removed, with the reason. */
  readonly #gaps = new WeakMap<PlacedLine, string>();
  #file: LineFile | undefined;

  constructor({ node, name, startsAfter, removedLines }: Omit<NodeTrace, "files">) {
    this.#seq = startsAfter;
    this.node = node;
    this.name = name;
    this.startsAfter = startsAfter;
    this.removedLines = removedLines;
    this.#order = new NodeOrder(node, startsAfter);
  }

  /** The file that is being read. */
  get path(): string | undefined {
    return this.#file?.path;
  }

  add(file: TraceFile): void {
    checkName(this.name, file);
    checkFollows(this.#last, file);
    this.#last = file;
    this.#files.push(file);
  }

  /** Says which lines before this one were removed, if there are any. */
  gapBefore(placed: PlacedLine): string | undefined {
    return this.#gaps.get(placed);
  }

  /** Returns the next line, or undefined if the node has written no more. */
  next(): PlacedLine | undefined {
    for (;;) {
      this.#file ??= this.#open();
      const text = this.#file?.next();
      if (this.#file === undefined) return undefined;
      if (text !== undefined && !this.#file.endsInZeros(text)) return this.#placed(this.#file, text);
      // A daemon begins a file after it has written the previous one. If `kill -9` has cut off the last line there, the
      // daemon removes this line when it starts again.
      if (this.#files.length === 0) return undefined;
      this.#isTorn = (text !== undefined || this.#file.tornBytes > 0) && isStillTorn(this.#file.path);
      this.close();
    }
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  #open(): LineFile | undefined {
    const file = this.#files.shift();
    return file === undefined ? undefined : new LineFile(file.path, true);
  }

  #placed({ path, number, isAtFirstLine }: LineFile, text: string): PlacedLine {
    const line = parseLine(text, path, number, true);
    const lostFromSeq = isAtFirstLine ? this.#order.passLoss(line, this.#isTorn) : undefined;
    const placed = { line, file: path, number, text, ...(lostFromSeq !== undefined && { lostFromSeq }) };
    const gap = isAtFirstLine && lostFromSeq === undefined ? this.#gapAt(placed) : undefined;
    if (gap !== undefined) {
      this.#gaps.set(placed, gap);
      this.#order = new NodeOrder(this.node, line.seq - 1);
    }
    this.#order.check(line, path, number, isAtFirstLine);
    this.#seq = line.seq;
    return placed;
  }

  /** Explains why a file does not begin with the next line. Returns undefined if it does, or if nothing explains it. */
  #gapAt({ line, file }: PlacedLine): string | undefined {
    const seq = this.#seq;
    if (line.seq <= seq + 1) return undefined;
    const removed = lastRemoved(dirname(file));
    if (removed?.node !== this.node || removed.lastSeq < line.seq - 1) return undefined;
    return `lines ${seq + 1} to ${line.seq - 1} were removed before they were checked`;
  }
}

/** Reopens the file to check for a torn last line, because an open reader does not see a repair by the daemon. */
function isStillTorn(path: string): boolean {
  const file = ifPresent(() => new LineFile(path));
  let text = file?.next();
  while (text !== undefined && file?.endsInZeros(text) === false) text = file.next();
  return (file?.tornBytes ?? 0) > 0;
}

/** Returns the trace files in a directory and below it, or `""` if `path` is a file. */
function traceNames(path: string): readonly string[] {
  const names = ifPresent(() =>
    statSync(path).isDirectory() ? readdirSync(path, { recursive: true, encoding: "utf8" }) : undefined,
  );
  if (names === undefined) return isSystemFile(path) ? [] : [""];
  const copies = names.filter((name) => name.endsWith(`/${copiesMarker}`)).map((name) => `${dirname(name)}/`);
  return names
    .filter((name) => isTraceName(name) && !copies.some((copy) => name.startsWith(copy)))
    .filter((name) => !name.split("/").some(isSystemDirectory) && !isSystemFile(join(path, name)))
    .sort();
}

/** Returns undefined if the file does not exist, or was deleted in the meantime. */
function ifPresent<T>(check: () => T): T | undefined {
  return tryOr(check, recover(undefined, "absent"));
}
