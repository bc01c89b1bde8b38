/**
 * The first pass over a run whose order is to be searched. It checks each line and its evidence, and finds out what
 * lets the search read the files piece by piece (`lanes.ts`).
 *
 * Threads write their lines late and in any order, so a line far down in a file may have to come first. For each block
 * of a file, the survey keeps the earliest start in this block and all later ones.
 *
 * The lines of one thread in one file are in one *lane*, and keep their order there. A thread that begins after another
 * one has ended continues its lane, so a program with a thread for each request needs only few lanes.
 */

import { statSync } from "node:fs";
import { groupBy } from "../../../base/lists.ts";
import type { SkippedLines } from "../verdict.ts";
import { type LinesRead, type ReadingOptions, UnknownOrder } from "./json-lines.ts";
import { type Evidence, isAtMost, type Moment, MomentReader, nodeOf } from "./line-evidence.ts";
import type { JsonLine } from "./json-line.ts";
import { LineReader, skippedBy } from "./line-reader.ts";
import { LineMapper } from "./log-mapping.ts";
import { type ForeignRun, originalOf, skippedWarnings } from "./run-files.ts";

export const blockLines = 256;

/** A file with its rotated parts, the oldest first. */
export interface SurveyedFile {
  readonly paths: readonly string[];
  readonly lines: number;
  /** The earliest start from each block on. */
  readonly horizons: readonly number[];
  readonly laneOf: ReadonlyMap<string | undefined, { readonly lane: number }>;
  /** All lines, if they come from a pipe. */
  readonly kept: readonly JsonLine[] | undefined;
}

interface Thread {
  lane: number;
  lines: number;
  /** Positions in the file. */
  readonly first: number;
  last: number;
  readonly firstStart: number;
  lastEnd: number;
  /** Its line with the latest start. */
  latest: Moment;
  latestLine: number;
}

export class RunSurvey implements LinesRead {
  readonly files: SurveyedFile[] = [];
  readonly lanes: { readonly file: number; lines: number }[] = [];
  readonly moments: MomentReader;
  readonly warnings: string[] = [];
  readonly counts: { readonly file: string; lines: number }[] = [];
  /** The number of nodes or threads. */
  threads = 0;
  readonly #options: ReadingOptions;
  readonly #readers: LineReader[] = [];

  constructor(options: ReadingOptions & { readonly evidence: Evidence }) {
    this.#options = options;
    this.moments = new MomentReader(options.evidence);
  }

  get skipped(): SkippedLines {
    return skippedBy(this.#readers);
  }

  /** Throws `TraceFault`, `UnknownOrder`. */
  read(run: ForeignRun): void {
    const mapper = this.#options.mapping && new LineMapper(this.#options.mapping);
    this.warnings.push(...skippedWarnings(run));
    for (const paths of groupBy(run.files, originalOf).values()) this.#readFile(paths, mapper);
    this.warnings.push(...(mapper?.warnings ?? []));
  }

  #readFile(paths: readonly string[], mapper: LineMapper | undefined): void {
    const kept: JsonLine[] | undefined = paths.every((path) => statSync(path).isFile()) ? undefined : [];
    const threads = new Map<string | undefined, Thread>();
    const horizons: number[] = [];
    let position = 0;
    for (const line of this.#linesOf(paths, mapper)) {
      const moment = this.moments.of(line);
      const node = nodeOf(line, this.#options.nodeField);
      const { start, end } = moment;
      let thread = threads.get(node);
      if (thread === undefined) {
        thread = {
          lane: 0,
          lines: 0,
          first: position,
          last: 0,
          firstStart: start,
          lastEnd: 0,
          latest: moment,
          latestLine: 0,
        };
        threads.set(node, thread);
      } else if (
        moment.clock === undefined ? end < thread.latest.start : !isAtMost(thread.latest.clock ?? [], moment.clock)
      )
        throw contradiction(line, node, thread.latestLine);
      if (start >= thread.latest.start) {
        thread.latest = moment;
        thread.latestLine = line.line;
      }
      thread.lines++;
      thread.last = position;
      thread.lastEnd = end;
      const block = Math.floor(position++ / blockLines);
      horizons[block] = Math.min(horizons[block] ?? start, start);
      kept?.push(line);
    }
    for (let block = horizons.length - 2; block >= 0; block--)
      horizons[block] = Math.min(...horizons.slice(block, block + 2));
    this.#addLanes(threads.values());
    this.files.push({ paths, lines: position, horizons, laneOf: threads, kept });
  }

  *#linesOf(paths: readonly string[], mapper: LineMapper | undefined): Generator<JsonLine> {
    for (const path of paths) {
      const reader = new LineReader(path, mapper);
      const count = { file: path, lines: 0 };
      this.#readers.push(reader);
      this.counts.push(count);
      try {
        for (let line = reader.next(); line !== undefined; line = reader.next(), count.lines++) yield line;
        this.warnings.push(...reader.checkEnd(this.#options.allowTorn === true));
      } finally {
        reader.close();
      }
    }
  }

  /** `threads` are in the order of their first lines. */
  #addLanes(threads: Iterable<Thread>): void {
    /** The last thread of each lane of this file. */
    const lasts: Thread[] = [];
    const firstLane = this.lanes.length;
    for (const thread of threads) {
      const isOver = ({ last, lastEnd, latest }: Thread): boolean =>
        latest.clock === undefined && last < thread.first && lastEnd < thread.firstStart;
      const found = lasts.findIndex(isOver);
      const index = found < 0 ? lasts.length : found;
      lasts[index] = thread;
      thread.lane = firstLane + index;
      (this.lanes[thread.lane] ??= { file: this.files.length, lines: 0 }).lines += thread.lines;
      this.threads++;
    }
  }
}

function contradiction(line: JsonLine, node: string | undefined, earlier: number): UnknownOrder {
  const what = `by its clock, this line cannot follow line ${earlier}${node === undefined ? "" : ` of ${node}`}`;
  const next =
    node === undefined
      ? "If several threads share the file, name their field with --node-field. Otherwise a clock was set back."
      : "A clock was set back, or two threads have the same name.";
  return new UnknownOrder(line, what, next);
}
