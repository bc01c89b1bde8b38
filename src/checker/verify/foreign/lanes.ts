/** The lines of a run by lane, as far as a search needs them. They are read again from the files of a `RunSurvey`. */

import { present } from "../../../base/assert.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { ForeignSpecification } from "./foreign-specification.ts";
import type { ReadingOptions } from "./json-lines.ts";
import { nodeOf } from "./line-evidence.ts";
import type { JsonLine } from "./json-line.ts";
import { LineReader } from "./line-reader.ts";
import { LineMapper } from "./log-mapping.ts";
import type { Cut, LaneLine, LineOrder } from "./order-search.ts";
import { blockLines, type RunSurvey, type SurveyedFile } from "./run-survey.ts";

interface Lane {
  readonly file: OpenFile;
  readonly count: number;
  /** The index of the first of `lines`. */
  offset: number;
  lines: LaneLine[];
}

interface OpenFile extends SurveyedFile {
  readonly rest: Generator<JsonLine, undefined>;
  read: number;
}

const mostBlocksAhead = 64;

export class Lanes implements LineOrder, Disposable {
  readonly sizes: readonly number[];
  readonly #survey: RunSurvey;
  readonly #specification: ForeignSpecification;
  readonly #nodeField: string | undefined;
  readonly #hasClocks: boolean;
  readonly #files: readonly OpenFile[];
  readonly #lanes: readonly Lane[];
  /** No line that is still unread starts earlier. */
  #horizon = Number.NEGATIVE_INFINITY;

  constructor(survey: RunSurvey, specification: ForeignSpecification, options: ReadingOptions, hasClocks: boolean) {
    const mapper = options.mapping && new LineMapper(options.mapping);
    this.#survey = survey;
    this.#specification = specification;
    this.#nodeField = options.nodeField;
    this.#hasClocks = hasClocks;
    this.#files = survey.files.map((file) => ({ ...file, rest: linesOf(file, mapper), read: 0 }));
    this.#lanes = survey.lanes.map(({ file, lines: count }) => ({
      file: present(this.#files[file], "a lane has a file"),
      count,
      offset: 0,
      lines: [],
    }));
    this.sizes = survey.lanes.map(({ lines }) => lines);
  }

  earliest(cut: Cut): number {
    for (;;) {
      let earliest = -1;
      let end = Number.POSITIVE_INFINITY;
      for (let lane = 0; lane < cut.length; lane++) {
        const head = this.at(lane, cut[lane] as number);
        if (head === undefined || head.end >= end) continue;
        earliest = lane;
        end = head.end;
      }
      if (this.#hasClocks || this.#horizon > end || this.#horizon === Number.POSITIVE_INFINITY) return earliest;
      const file = this.#files.reduce((one, other) => (horizonOf(other) < horizonOf(one) ? other : one));
      this.#readBlock(file);
      this.#horizon = this.#files.reduce((least, one) => Math.min(least, horizonOf(one)), Number.POSITIVE_INFINITY);
    }
  }

  at(number: number, index: number): LaneLine | undefined {
    const lane = this.#lanes[number] as Lane;
    // A vector clock says nothing about the lines that are still unread.
    while (this.#hasClocks && index < lane.count && index >= lane.offset + lane.lines.length)
      this.#readBlock(lane.file);
    return lane.lines[index - lane.offset];
  }

  /** Returns the next line of each lane. Lines of a lane that is silent for long are not searched for. */
  heads(cut: Cut): readonly LaneLine[] {
    this.earliest(cut);
    return this.#lanes.flatMap(({ file, count }, lane) => {
      const index = cut[lane] as number;
      if (index >= count) return [];
      for (let blocks = 0; blocks < mostBlocksAhead && this.at(lane, index) === undefined; blocks++)
        this.#readBlock(file);
      return this.at(lane, index) ?? [];
    });
  }

  forget(cut: Cut): void {
    for (const [number, lane] of this.#lanes.entries()) {
      const index = cut[number] as number;
      lane.lines = lane.lines.slice(index - lane.offset);
      lane.offset = index;
    }
  }

  [Symbol.dispose](): void {
    for (const { rest } of this.#files) rest.return(undefined);
  }

  #readBlock(file: OpenFile): void {
    for (const last = Math.min(file.lines, file.read + blockLines); file.read < last; file.read++) {
      const line = file.rest.next().value;
      const lane = line && this.#lanes[file.laneOf.get(nodeOf(line, this.#nodeField))?.lane ?? -1];
      if (line === undefined || lane === undefined || lane.offset + lane.lines.length >= lane.count) {
        const next = "Check a copy of it, or wait until the program has ended.";
        throw new TraceFault("TRACE_GAP", file.paths.at(-1) ?? "", 0, "the file has changed during the check", next);
      }
      const { start, end, clock } = this.#survey.moments.of(line);
      const { lines } = lane;
      // A step has taken place before the next step of its thread has ended.
      for (let at = lines.length - 1; at >= 0 && (lines[at] as LaneLine).end > end; at--)
        (lines[at] as LaneLine).end = end;
      const interval = clock === undefined ? ([start, end] as const) : undefined;
      lines.push({ line, claim: this.#specification.claimOf(line), start, end, clock, interval, footprint: null });
    }
  }
}

function horizonOf({ horizons, read, lines }: OpenFile): number {
  return read < lines ? (horizons[read / blockLines] as number) : Number.POSITIVE_INFINITY;
}

function* linesOf({ paths, kept }: SurveyedFile, mapper: LineMapper | undefined): Generator<JsonLine, undefined> {
  if (kept !== undefined) return void (yield* kept);
  for (const path of paths) {
    const reader = new LineReader(path, mapper);
    try {
      for (let line = reader.next(); line !== undefined; line = reader.next()) yield line;
    } finally {
      reader.close();
    }
  }
}
