/** The trace files of a period in a temporary directory: the best copy of each one, which is known to be undamaged. */

import { appendFileSync, existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { recover, tryOr } from "../../base/os/expected-errors.ts";
import { uninterrupted } from "../../base/os/start-thread.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import { completeLines } from "../../trace/archive/complete-lines.ts";
import { extentOf, type FileExtent } from "../../trace/archive/file-extent.ts";
import { compareFiles, type Copies, type StoredTrace } from "../../trace/archive/stored-file.ts";
import type { StoredFileSurvey } from "../../trace/archive/stored-file-survey.ts";
import type { NodeExtent } from "../../trace/archive/period-bounds.ts";
import { TraceFault } from "../../trace/fault.ts";
import { configuredIn, namedIn } from "../../trace/reading/named-nodes.ts";
import { parseLine } from "../../trace/reading/parse-line.ts";
import { compressedSuffix } from "../../trace/reading/trace-bytes.ts";
import { traceFilesIn } from "../../trace/transfer/trace-pieces.ts";

/** Each line that lists members has this key. */
const membersKey = Buffer.from('"voters"');
const newline = 0x0a;

export class PeriodFiles {
  /** The nodes that lines of the period list as members. */
  readonly named = new Set<string>();
  /** The members that have sent a last file that is damaged. */
  readonly withDamagedEnd = new Set<string>();
  readonly #directory: string;
  readonly #afterSeq: (node: string) => number;
  readonly #endClock: number;
  /** By node and name of the file. */
  readonly #files = new Map<string, Map<string, FileExtent>>();
  /** By node: the number of the first line of its first file after the period. */
  readonly #nextSeqs = new Map<string, number>();

  /** The period has the lines of each node after `afterSeq`, up to `endClock`. */
  constructor(directory: string, afterSeq: (node: string) => number, endClock: number) {
    this.#directory = directory;
    this.#afterSeq = afterSeq;
    this.#endClock = endClock;
  }

  /** The names of the nodes with files, by id. */
  get names(): ReadonlyMap<string, string> {
    return new Map(
      [...this.#files.values()].flatMap((files) => [...files.values()].map((one) => [one.node, one.name])),
    );
  }

  /** Moves the files that a member has sent of its own trace from `directory` into the period. */
  async takeCopy(node: string, directory: string, signal: AbortSignal): Promise<void> {
    for (const file of traceFilesIn(directory)) {
      if (this.#take(node, file, join(directory, file + compressedSuffix))) this.withDamagedEnd.delete(node);
      else this.withDamagedEnd.add(node);
      await setImmediate();
      signal.throwIfAborted();
    }
  }

  /** Fetches a file if the period needs it. Tries the next copy if one is damaged or shorter than advertised. */
  async fetch(copies: Copies<StoredTrace>, survey: StoredFileSurvey, isOriginal: boolean): Promise<void> {
    const [{ node, file, firstSeq, firstClock }] = copies;
    if (firstClock > this.#endClock) return this.#noteLater(node, firstSeq);
    if (isOriginal && this.#files.get(node)?.has(file) === true) return;
    const arriving = join(this.#directory, ".arriving");
    await survey.fetch(copies, async (copy) => {
      if (copy.lastSeq <= Math.max(this.#afterSeq(node), this.#files.get(node)?.get(file)?.lastSeq ?? 0)) return "done";
      try {
        for await (const { data } of survey.read(copy)) appendFileSync(arriving, data, { mode: 0o600 });
        if (existsSync(arriving)) this.#take(node, file, arriving);
        return undefined;
      } finally {
        rmSync(arriving, { force: true });
      }
    });
  }

  /** Returns the files of a node. Call it when all are there: it cuts each file to where the next one begins. */
  finish(node: string): Pick<NodeExtent, "files" | "nextSeq"> {
    const sorted = [...(this.#files.get(node) ?? [])].sort(([a], [b]) => compareFiles(a, b));
    const files: FileExtent[] = [];
    for (const [file, extent] of sorted.reverse()) {
      // A copy may have lines that its node has lost in a power cut. The node has used their numbers again.
      const lastSeq = Math.min(extent.lastSeq, (files[0]?.firstSeq ?? Infinity) - 1);
      const path = this.#pathOf(node, file);
      if (lastSeq < extent.firstSeq || lastSeq <= this.#afterSeq(node)) rmSync(path);
      else if (extent.isWhole && lastSeq === extent.lastSeq) files.unshift(extent);
      else files.unshift(shortened(path, lastSeq - extent.firstSeq + 1));
    }
    return { files, nextSeq: this.#nextSeqs.get(node) };
  }

  /** Returns false if the file is damaged. */
  #take(node: string, file: string, path: string): boolean {
    const named = new Set<string>();
    const read = (): FileExtent => extentOf(path, (lines) => this.#findMembers(lines, path, named));
    const extent = tryOr(read, recover(undefined, TraceFault));
    if (extent?.node !== node) return false;
    if (extent.firstClock > this.#endClock) this.#noteLater(node, extent.firstSeq);
    else this.#keep(file, path, extent, named);
    return true;
  }

  /** Moves a file into the period, unless it ends before the period, or is no better than the one there. */
  #keep(file: string, path: string, extent: FileExtent, named: ReadonlySet<string>): void {
    const { node } = extent;
    const files = this.#files.get(node) ?? new Map<string, FileExtent>();
    if (extent.lastSeq <= Math.max(this.#afterSeq(node), files.get(file)?.lastSeq ?? 0)) return;
    mkdirSync(join(this.#directory, node), { recursive: true, mode: 0o700 });
    renameSync(path, this.#pathOf(node, file));
    this.#files.set(node, files.set(file, extent));
    for (const member of named) this.named.add(member);
  }

  #findMembers(lines: Buffer, path: string, named: Set<string>): void {
    for (let at = lines.indexOf(membersKey); at >= 0;) {
      const end = lines.indexOf(newline, at);
      const line = parseLine(lines.toString("utf8", lines.lastIndexOf(newline, at) + 1, end), path, 0, true);
      if (line.seq > this.#afterSeq(line.node) && line.clock <= this.#endClock)
        for (const member of [...namedIn(line), ...configuredIn(line)]) named.add(member);
      at = lines.indexOf(membersKey, end);
    }
  }

  #noteLater(node: string, firstSeq: number): void {
    this.#nextSeqs.set(node, Math.min(firstSeq, this.#nextSeqs.get(node) ?? Infinity));
  }

  #pathOf(node: string, file: string): string {
    return join(this.#directory, node, file + compressedSuffix);
  }
}

/** Writes a file again with its first `count` lines. */
function shortened(path: string, count: number): FileExtent {
  let left = count;
  writeWholeSync(path, (append) => {
    for (const lines of completeLines(path)) {
      let end = 0;
      for (; left > 0 && end < lines.length; left--) end = lines.indexOf(newline, end) + 1;
      if (end > 0) append(uninterrupted(() => gzipSync(lines.subarray(0, end))));
    }
  });
  return extentOf(path);
}
