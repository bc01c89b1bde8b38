/** Reads the lines of another system in the order in which they are checked. */

import { statSync } from "node:fs";
import { UserError } from "../../../base/errors.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { SkippedLines, WrittenLine } from "../verdict.ts";
import { FieldPath } from "./field-path.ts";
import type { JsonLine } from "./json-line.ts";
import { LineReader, skippedBy } from "./line-reader.ts";
import { LineMapper, type LogMapping } from "./log-mapping.ts";
import { compareKeys, isAmbiguous, type MergeKey, mergeKeyOf } from "./merge-key.ts";
import { type ForeignRun, isRotated, originalOf, skippedWarnings, tracesIn } from "./run-files.ts";

/** The order of the lines is not known, so the run can be neither accepted nor rejected. */
export class UnknownOrder extends Error {
  override readonly name = "UnknownOrder";
  readonly at: Pick<WrittenLine, "file" | "line">;
  readonly next: string;

  constructor(at: UnknownOrder["at"], what: string, next: string) {
    super(what);
    this.at = at;
    this.next = next;
  }
}

export interface ReadingOptions {
  /** The field by which files are merged. */
  readonly mergeBy?: string | undefined;
  /** Whether a file keeps its order if that field goes back in it. */
  readonly trustFileOrder?: boolean;
  readonly allowTorn?: boolean;
  readonly follow?: boolean;
  readonly mapping?: LogMapping | undefined;
  /** The field that names the node or thread of a line. Default: `node`, if the line has it. */
  readonly nodeField?: string | undefined;
}

/** What a verdict says about the lines that a check has read. */
export interface LinesRead {
  /** The number of lines of each file. */
  readonly counts: readonly { readonly file: string; readonly lines: number }[];
  readonly skipped: SkippedLines;
  readonly warnings: readonly string[];
}

/** So many lines of each file are read after a rejected one, for the advice about their order. */
const linesAhead = 2000;

interface KeyedLine extends JsonLine {
  /** Undefined if the files are not merged. */
  key?: MergeKey;
}

/** A file with its next line, if that has been read. */
interface Source {
  readonly file: LineReader;
  /** The path that the parts of a rotated file have in common. */
  readonly original: string;
  /** A rotated file gets no more lines. */
  readonly isRotated: boolean;
  first?: KeyedLine;
  head: KeyedLine | undefined;
  /** The number of lines that were passed on. */
  lines: number;
  /** For a followed file: what it was at the last check. */
  seen?: { readonly ino: number; readonly size: number };
}

/**
 * Merges the files of a run: of their next lines, the one with the lowest value in the field comes first. Among equal
 * ones, it is that of the older part of a rotated file, and otherwise that of the first file. A followed file without a
 * next line stops the merge, because that line may be the lowest.
 *
 * If the value goes back, either a clock was set back or several writers share the file. The lines do not say which, so
 * their order is unknown, unless the user trusts that of the file.
 */
export class MergedLines implements LinesRead {
  readonly #warnings: string[] = [];
  readonly #mapper: LineMapper | undefined;
  readonly #field: FieldPath | undefined;
  readonly #run: ForeignRun;
  readonly #options: ReadingOptions;
  readonly #sources: Source[] = [];
  #isFollowed: boolean;
  #lastLine: KeyedLine | undefined;
  /** The first line of all, with whose key each other one must be comparable. */
  #firstLine: KeyedLine | undefined;
  #hasGoneBack = false;
  #last: Source | undefined;
  #tie: string | undefined;

  constructor(run: ForeignRun, options: ReadingOptions) {
    this.#run = run;
    this.#options = options;
    this.#isFollowed = options.follow === true;
    this.#mapper = options.mapping && new LineMapper(options.mapping);
    this.#field = options.mergeBy === undefined ? undefined : new FieldPath(options.mergeBy);
    this.#warnings.push(...skippedWarnings(run));
    if (run.isUnordered !== true) this.#open(run.files);
  }

  /** The number of lines of each file that `next` has returned. */
  get counts(): readonly { readonly file: string; readonly lines: number }[] {
    return this.#sources.map(({ file, lines }) => ({ file: file.path, lines }));
  }

  get skipped(): SkippedLines {
    return skippedBy(this.#sources.map(({ file }) => file));
  }

  get warnings(): readonly string[] {
    return this.#warnings;
  }

  /** The files without a next line, if lines of other files wait for them. */
  get waitingFor(): readonly string[] {
    const silent = this.#sources.filter(({ head }) => head === undefined);
    if (silent.length === this.#sources.length) return [];
    return silent.flatMap((source) => (source.isRotated ? [] : [source.file.path]));
  }

  /** Another file in which the line before or after the last one has the same value in the field. */
  get tie(): string | undefined {
    return this.#tie ?? this.#sources.find(({ head }) => compareLines(head, this.#lastLine) === 0)?.file.path;
  }

  /** Returns undefined at the end, or if a followed file has no next line yet. Throws `TraceFault`, `UnknownOrder`. */
  next(): JsonLine | undefined {
    if (this.#run.isUnordered === true) throw unorderedParts(this.#run);
    let first: Source | undefined;
    let isComplete = true;
    for (const source of this.#sources) {
      source.head ??= this.#read(source);
      if (source.head === undefined) isComplete &&= source.isRotated;
      else if (first === undefined || this.#isBefore(source, first)) first = source;
    }
    const head = first?.head;
    if (first === undefined || head === undefined || (this.#isFollowed && !isComplete)) return undefined;
    const last = this.#lastLine;
    const order = last === undefined ? 1 : this.#compare(head, last);
    if (order < 0 && last !== undefined) this.#goesBack(head, last);
    this.#tie = first !== this.#last && order === 0 ? this.#last?.file.path : undefined;
    this.#last = first;
    this.#lastLine = head;
    first.head = undefined;
    first.lines++;
    return head;
  }

  /**
   * Throws `UnknownOrder` if a line that has not been read belongs before the last one. Returns the next lines of each
   * file. It ends the reading.
   */
  checkRest(): readonly JsonLine[] {
    const last = this.#lastLine;
    const isTrusted = this.#options.trustFileOrder === true;
    const ahead: JsonLine[] = [];
    if (last?.key === undefined) return ahead;
    try {
      for (const source of this.#sources) {
        const most = ahead.length + linesAhead;
        for (let line = source.head ?? this.#read(source); line !== undefined; line = this.#read(source)) {
          if (ahead.length < most) ahead.push(line);
          else if (isTrusted) break;
          if (!isTrusted && this.#compare(line, last) < 0) this.#goesBack(line, last);
        }
      }
    } catch (error) {
      // The check has ended before a damaged line.
      if (!(error instanceof TraceFault || error instanceof UserError)) throw error;
    }
    return ahead;
  }

  /** Opens files that have appeared in the directory. Throws if a file is no longer the one that was read. */
  refresh(): void {
    const { directory } = this.#run;
    const isNew = (path: string): boolean => !this.#sources.some(({ file }) => file.path === path);
    if (directory !== undefined) this.#open(tracesIn(directory, this.#mapper !== undefined).filter(isNew));
    for (const source of this.#sources) {
      const { file, seen } = source;
      if (source.isRotated) continue;
      const now = statSync(file.path, { throwIfNoEntry: false });
      if (now === undefined || (seen !== undefined && (now.ino !== seen.ino || now.size < seen.size))) {
        const what = "the file was removed, replaced or truncated while it was followed";
        throw new TraceFault("TRACE_GAP", file.path, 0, what, "Start the check again with the new run.");
      }
      source.seen = now;
    }
  }

  /** From now on, the files end where they have no next line. */
  stopFollowing(): void {
    this.#isFollowed = false;
  }

  /** Call it after the last line. Throws if a file ends within a line, unless that is allowed. */
  checkEnds(): void {
    const { allowTorn = false, follow = false } = this.#options;
    for (const { file } of this.#sources) this.#warnings.push(...file.checkEnd(allowTorn || follow));
    this.#warnings.push(...(this.#mapper?.warnings ?? []));
  }

  close(): void {
    for (const { file } of this.#sources) file.close();
  }

  #open(paths: readonly string[]): void {
    for (const path of paths)
      this.#sources.push({
        file: new LineReader(path, this.#mapper, this.#isFollowed && !isRotated(path)),
        original: originalOf(path),
        isRotated: isRotated(path),
        head: undefined,
        lines: 0,
      });
    if (this.#sources.length > 1 && this.#options.mergeBy === undefined)
      throw new UserError("INVALID_ARGUMENT", `${this.#run.root} has several traces, and --follow checks one run`, {
        next: "Name one file, or merge them with --merge-by.",
      });
  }

  #isBefore(one: Source, other: Source): boolean {
    const order = one.head === undefined || other.head === undefined ? 0 : this.#compare(one.head, other.head);
    return order === 0 ? one.original === other.original && compareLines(one.first, other.first) < 0 : order < 0;
  }

  #compare(one: KeyedLine, other: KeyedLine): number {
    if (one.key === undefined || other.key === undefined) return 1;
    if (!isAmbiguous(one.key, other.key)) return compareKeys(one.key, other.key);
    const what = `${this.#valueIn(one)} and ${this.#valueIn(other)} have one order as texts, and the other as numbers`;
    throw new UnknownOrder(one, what, "Write numbers without quotes: all their digits count. Or pad them with zeros.");
  }

  #goesBack(line: KeyedLine, before: KeyedLine): void {
    const { mergeBy, trustFileOrder = false } = this.#options;
    const what = `${mergeBy} goes back to ${this.#valueIn(line)}, from ${this.#valueIn(before)} at ${before.file}:${before.line}`;
    const next =
      "If several writers share the file, sort it by that field. If a clock was set back, give --trust-file-order.";
    if (!trustFileOrder) throw new UnknownOrder(line, what, next);
    if (!this.#hasGoneBack)
      this.#warnings.push(`${line.file}:${line.line}: ${what}; the order of the file was trusted`);
    this.#hasGoneBack = true;
  }

  #valueIn({ key, logged }: KeyedLine): string {
    return key?.kind === "number" ? key.digits() : JSON.stringify(this.#field?.in(logged));
  }

  #read(source: Source): KeyedLine | undefined {
    const line: KeyedLine | undefined = source.file.next();
    if (line === undefined) return undefined;
    if (this.#field !== undefined) line.key = this.#keyOf(line, this.#field);
    source.first ??= line;
    this.#firstLine ??= line;
    return line;
  }

  #keyOf(line: JsonLine, field: FieldPath): MergeKey {
    const value = requiredField(line, field, "--merge-by");
    const key = mergeKeyOf(value, field, line.text);
    const kind = this.#firstLine?.key?.kind;
    if (key !== undefined && key.kind === (kind ?? key.kind)) return key;
    const what = `${field.text} is ${JSON.stringify(value)}, which cannot be ordered with the other lines`;
    const next =
      "Use one kind in all lines: a number, a valid time with a zone, one without a zone, or another string.";
    throw new TraceFault("TRACE_INVALID", line.file, line.line, what, next);
  }
}

/** Returns a field that each line must have, because `flag` names it. */
export function requiredField({ file, line, logged }: JsonLine, field: FieldPath, flag: string): unknown {
  const value = field.in(logged);
  if (value !== undefined) return value;
  throw new UserError("INVALID_ARGUMENT", `${file}:${line}: the line has no field ${field.text}, which ${flag} names`, {
    next: `Each line needs that field. This one has ${Object.keys(logged).join(", ") || "none"}.`,
  });
}

/** Lines without keys are not equal. */
function compareLines(one: KeyedLine | undefined, other: KeyedLine | undefined): number {
  return one?.key === undefined || other?.key === undefined ? 1 : compareKeys(one.key, other.key);
}

function unorderedParts({ root, files }: ForeignRun): UnknownOrder {
  const what = `the trace was rotated, and nothing orders its parts ${files.join(", ")}`;
  const next = "Merge them with --merge-by, or join them into one file. If each is a run of its own, name these files.";
  return new UnknownOrder({ file: root, line: 0 }, what, next);
}
