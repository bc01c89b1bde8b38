/** Reads the lines of another system in the order in which they are checked. */

import { statSync } from "node:fs";
import { UserError } from "../../../base/errors.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { FileBeginning, quoted } from "../../../trace/reading/file-forms.ts";
import { LineFile } from "../../../trace/reading/line-file.ts";
import type { WrittenLine } from "../verdict.ts";
import { isJsonObject, type JsonObject } from "./json-values.ts";
import { compareKeys, isAmbiguous, type MergeKey, mergeKeyOf } from "./merge-key.ts";
import { type ForeignRun, isRotated, originalOf, skippedWarnings, tracesIn } from "./run-files.ts";

export interface JsonLine extends WrittenLine {
  readonly fields: JsonObject;
}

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
}

interface KeyedLine extends JsonLine {
  /** Undefined if the files are not merged. */
  readonly key: MergeKey | undefined;
}

/** A file with its next line, if that has been read. */
interface Source {
  readonly file: LineFile;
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
export class MergedLines {
  readonly warnings: string[] = [];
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
    this.warnings.push(...skippedWarnings(run));
    if (run.isUnordered !== true) this.#open(run.files);
  }

  /** The number of lines of each file that `next` has returned. */
  get counts(): readonly { readonly file: string; readonly lines: number }[] {
    return this.#sources.map(({ file, lines }) => ({ file: file.path, lines }));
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

  /** Throws `UnknownOrder` if a line that has not been read belongs before the last one. It ends the reading. */
  checkRest(): void {
    const last = this.#lastLine;
    if (last?.key === undefined || this.#options.trustFileOrder === true) return;
    try {
      for (const source of this.#sources)
        for (let line = source.head ?? this.#read(source); line !== undefined; line = this.#read(source))
          if (this.#compare(line, last) < 0) this.#goesBack(line, last);
    } catch (error) {
      // The check has ended before a damaged line.
      if (!(error instanceof TraceFault || error instanceof UserError)) throw error;
    }
  }

  /** Opens files that have appeared in the directory. Throws if a file is no longer the one that was read. */
  refresh(): void {
    const { directory } = this.#run;
    const isNew = (path: string): boolean => !this.#sources.some(({ file }) => file.path === path);
    if (directory !== undefined) this.#open(tracesIn(directory).filter(isNew));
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
    for (const { file } of this.#sources.filter((source) => source.file.tornBytes > 0)) {
      const next = "The program may have died while it wrote the line. Give --allow-torn to ignore it.";
      const fault = new TraceFault("TRACE_TORN_TAIL", file.path, file.number + 1, "the last line is incomplete", next);
      if (!allowTorn && !follow) throw otherForm(file) ?? fault;
      this.warnings.push(`${fault.message}, and was not checked`);
    }
  }

  close(): void {
    for (const { file } of this.#sources) file.close();
  }

  #open(paths: readonly string[]): void {
    for (const path of paths)
      this.#sources.push({
        file: new LineFile(path, this.#isFollowed && !isRotated(path)),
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
    if (!this.#hasGoneBack) this.warnings.push(`${line.file}:${line.line}: ${what}; the order of the file was trusted`);
    this.#hasGoneBack = true;
  }

  #valueIn({ key, fields }: KeyedLine): string {
    return key?.kind === "number" ? key.digits() : JSON.stringify(fields[this.#options.mergeBy ?? ""]);
  }

  #read(source: Source): KeyedLine | undefined {
    const { file } = source;
    const text = file.next();
    if (text === undefined) return undefined;
    const fields = fieldsOf(text, file);
    const { mergeBy } = this.#options;
    const key = mergeBy === undefined ? undefined : this.#keyOf(file, text, fields, mergeBy);
    const line = { file: file.path, line: file.number, text, fields, key };
    source.first ??= line;
    this.#firstLine ??= line;
    return line;
  }

  #keyOf({ path: file, number: line }: LineFile, text: string, fields: JsonObject, field: string): MergeKey {
    if (!Object.hasOwn(fields, field))
      throw new UserError(
        "INVALID_ARGUMENT",
        `${file}:${line}: the line has no field ${field}, which --merge-by names`,
        {
          next: `Each line needs that field. This one has ${Object.keys(fields).join(", ") || "none"}.`,
        },
      );
    const key = mergeKeyOf(fields, field, text);
    const kind = this.#firstLine?.key?.kind;
    if (key !== undefined && key.kind === (kind ?? key.kind)) return key;
    const what = `${field} is ${JSON.stringify(fields[field])}, which cannot be ordered with the other lines`;
    const next =
      "Use one kind in all lines: a number, a valid time with a zone, one without a zone, or another string.";
    throw new TraceFault("TRACE_INVALID", file, line, what, next);
  }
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

function fieldsOf(text: string, file: LineFile): JsonObject {
  let what = "the line is not a JSON object";
  try {
    const json: unknown = JSON.parse(text);
    if (isJsonObject(json)) return json;
  } catch (error) {
    what = `this is not valid JSON: ${(error as Error).message}`;
  }
  const next = "Write one JSON object on each line, and nothing else.";
  throw otherForm(file) ?? new TraceFault("TRACE_INVALID", file.path, file.number, what, next);
}

/** Returns the error for a file that is in another form as a whole. */
function otherForm({ path, beginning }: LineFile): TraceFault | undefined {
  const text = beginning.toString("utf8").trimStart();
  const converted = (what: string, filter: string) => ({
    what,
    next: `Convert it with \`jq -c ${filter} ${quoted(path)} > NEW\`, and use the new file.`,
  });
  const form =
    new FileBeginning(path, beginning).otherForm ??
    (/^\[\s*\{/.test(text) ? converted("one JSON array", "'.[]'") : undefined) ??
    (/^\{\r?\n/.test(text) ? converted("indented JSON", ".") : undefined);
  return form && new TraceFault("TRACE_INVALID", path, 0, `this file is ${form.what}, not JSON lines`, form.next);
}
