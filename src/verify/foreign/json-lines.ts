/** Finds the traces of another system, and reads their lines in the order in which they are checked. */

import { accessSync, constants, existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { TraceFault } from "../../trace/fault.ts";
import { FileBeginning, quoted } from "../../trace/reading/file-forms.ts";
import { LineFile } from "../../trace/reading/line-file.ts";
import type { WrittenLine } from "../verdict.ts";
import { inexactNumber, isJsonObject, type JsonObject } from "./json-values.ts";

export interface JsonLine extends WrittenLine {
  readonly fields: JsonObject;
}

export interface ForeignRun {
  readonly root: string;
  readonly files: readonly string[];
  /** The directory whose files these are. More may appear while it is followed. */
  readonly directory?: string;
}

const traceName = /\.(jsonl|ndjson)(\.gz)?$/;

/**
 * Returns the runs. If files are not merged, each is a run. Otherwise the files of each directory are one run, and so
 * are all files that `paths` names directly.
 */
export function foreignRuns(paths: readonly string[], areMerged: boolean): readonly ForeignRun[] {
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined)
    throw new UserError("NOT_FOUND", `there is no trace at ${missing}`, {
      next: "Name files of JSON lines, or directories with .jsonl or .ndjson files.",
    });
  const unique = [...new Set(paths)];
  const files = unique.filter((path) => !statSync(path).isDirectory());
  const named = files.length === 0 ? [] : [{ root: files.join(" "), files }];
  // An empty directory is a run, too, so that it cannot pass unnoticed beside others.
  const runs = [...named, ...unique.filter((path) => !files.includes(path)).flatMap(runsBelow)];
  // A file that cannot be read fails before a long check.
  for (const file of runs.flatMap((run) => run.files)) accessSync(file, constants.R_OK);
  return runs.flatMap((run) =>
    areMerged || run.files.length === 0 ? [run] : run.files.map((file) => ({ root: file, files: [file] })),
  );
}

function runsBelow(directory: string): readonly ForeignRun[] {
  const inner = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(directory, name))
    .sort()
    .flatMap(runsBelow)
    .filter(({ files }) => files.length > 0);
  const files = tracesIn(directory);
  return files.length === 0 && inner.length > 0 ? inner : [{ root: directory, files, directory }, ...inner];
}

function tracesIn(directory: string): readonly string[] {
  const names = readdirSync(directory, { withFileTypes: true }).filter((entry) => !entry.isDirectory());
  return names.flatMap(({ name }) => (traceName.test(name) ? [join(directory, name)] : [])).sort();
}

export interface ReadingOptions {
  /** The field by which files are merged. */
  readonly mergeBy?: string | undefined;
  readonly allowTorn?: boolean;
  readonly follow?: boolean;
}

/** A file with its next line, if that has been read. */
interface Source {
  readonly file: LineFile;
  head: JsonLine | undefined;
  key: number | string;
  /** The number of lines that were passed on. */
  lines: number;
  /** For a followed file: what it was at the last check. */
  seen?: { readonly ino: number; readonly size: number };
}

/**
 * Merges the files of a run: of their next lines, the one with the lowest value in the field comes first, and among
 * equal ones that of the first file. So each file keeps its order, even if its clock goes back. A followed file without
 * a next line stops the merge, because that line may be the lowest.
 */
export class MergedLines {
  readonly warnings: string[] = [];
  readonly #run: ForeignRun;
  readonly #options: ReadingOptions;
  readonly #sources: Source[] = [];
  #isFollowed: boolean;
  #lastKey: number | string | undefined;
  #last: Source | undefined;
  #tie: string | undefined;

  constructor(run: ForeignRun, options: ReadingOptions) {
    this.#run = run;
    this.#options = options;
    this.#isFollowed = options.follow === true;
    this.#open(run.files);
  }

  /** The number of lines of each file that `next` has returned. */
  get counts(): readonly { readonly file: string; readonly lines: number }[] {
    return this.#sources.map(({ file, lines }) => ({ file: file.path, lines }));
  }

  /** The files without a next line, if lines of other files wait for them. */
  get waitingFor(): readonly string[] {
    const silent = this.#sources.filter(({ head }) => head === undefined);
    return silent.length === this.#sources.length ? [] : silent.map(({ file }) => file.path);
  }

  /** Another file in which the line before or after the last one has the same value in the field. */
  get tie(): string | undefined {
    return this.#tie ?? this.#sources.find(({ head, key }) => head !== undefined && key === this.#lastKey)?.file.path;
  }

  /** Returns undefined at the end, or if a followed file has no next line yet. Throws `TraceFault`. */
  next(): JsonLine | undefined {
    let first: Source | undefined;
    let isComplete = true;
    for (const source of this.#sources) {
      source.head ??= this.#read(source);
      if (source.head === undefined) isComplete = false;
      else if (first === undefined || source.key < first.key) first = source;
    }
    if (first === undefined || (this.#isFollowed && !isComplete)) return undefined;
    const { head } = first;
    this.#tie = first !== this.#last && first.key === this.#lastKey ? this.#last?.file.path : undefined;
    this.#last = first;
    this.#lastKey = first.key;
    first.head = undefined;
    first.lines++;
    return head;
  }

  /** Opens files that have appeared in the directory. Throws if a file is no longer the one that was read. */
  refresh(): void {
    const { directory } = this.#run;
    const isNew = (path: string): boolean => !this.#sources.some(({ file }) => file.path === path);
    if (directory !== undefined) this.#open(tracesIn(directory).filter(isNew));
    for (const source of this.#sources) {
      const { file, seen } = source;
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
      this.#sources.push({ file: new LineFile(path, this.#isFollowed), head: undefined, key: 0, lines: 0 });
    if (this.#sources.length > 1 && this.#options.mergeBy === undefined)
      throw new UserError("INVALID_ARGUMENT", `${this.#run.root} has several traces, and --follow checks one run`, {
        next: "Name one file, or merge them with --merge-by.",
      });
  }

  #read(source: Source): JsonLine | undefined {
    const { file } = source;
    const text = file.next();
    if (text === undefined) return undefined;
    const line = { file: file.path, line: file.number, text, fields: fieldsOf(text, file) };
    const { mergeBy } = this.#options;
    if (mergeBy !== undefined) source.key = this.#keyOf(line, mergeBy);
    return line;
  }

  #keyOf({ file, line, fields }: JsonLine, field: string): number | string {
    const key = Object.hasOwn(fields, field) ? fields[field] : undefined;
    if (key === undefined)
      throw new UserError(
        "INVALID_ARGUMENT",
        `${file}:${line}: the line has no field ${field}, which --merge-by names`,
        {
          next: `Each line needs that field. This one has ${Object.keys(fields).join(", ") || "none"}.`,
        },
      );
    if (typeof key === "number" && Math.abs(key) > Number.MAX_SAFE_INTEGER)
      throw new TraceFault("TRACE_INVALID", file, line, `${field} ${inexactNumber.what}`, inexactNumber.next);
    const other = this.#lastKey ?? this.#sources.find(({ head }) => head !== undefined)?.key ?? key;
    if ((typeof key === "number" || typeof key === "string") && typeof key === typeof other) return key;
    const what = `${field} is ${JSON.stringify(key)}, which cannot be ordered with the other lines`;
    throw new TraceFault("TRACE_INVALID", file, line, what, "Use a number in all lines, or a string in all lines.");
  }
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
