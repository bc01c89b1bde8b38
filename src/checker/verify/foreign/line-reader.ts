/** Reads the lines of another system from one file: as they are, through a mapping, or from ITF. */

import { statSync } from "node:fs";
import { UserError } from "../../../base/errors.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { FileBeginning, quoted } from "../../../trace/reading/file-forms.ts";
import { LineFile } from "../../../trace/reading/line-file.ts";
import type { SkippedLines } from "../verdict.ts";
import { isItf, readItf } from "./itf-trace.ts";
import type { JsonLine } from "./json-line.ts";
import { isJsonObject, type JsonObject } from "./json-values.ts";
import { LineMapper, type LoggedConstant, type LogMapping } from "./log-mapping.ts";

export class LineReader {
  readonly path: string;
  readonly skipped: { json: number; text: number } = { json: 0, text: 0 };
  readonly #file: LineFile | undefined;
  readonly #mapper: LineMapper | undefined;
  #states: Iterator<JsonLine, undefined> | undefined;

  /** A file that `grows` stays open at its end. */
  constructor(path: string, mapper: LineMapper | undefined, grows = false) {
    this.path = path;
    this.#mapper = mapper;
    this.#file = isItf(path) ? undefined : new LineFile(path, grows);
  }

  /** Returns undefined at the end of the file. Throws `TraceFault`. */
  next(): JsonLine | undefined {
    const file = this.#file;
    if (file === undefined) return (this.#states ??= readItf(this.path).lines.values()).next().value;
    const mapper = this.#mapper;
    for (let text = file.next(); text !== undefined; text = file.next()) {
      if (mapper !== undefined && !/^\s*\{/.test(text)) {
        this.skipped.text++;
        continue;
      }
      const logged = fieldsOf(text, file);
      const line = { file: this.path, line: file.number, text, fields: logged, logged };
      if (mapper === undefined) return line;
      const hasConstant = mapper.noteConstants(logged, line);
      const fields = mapper.plainLine(logged, line);
      if (fields !== undefined) return Object.assign(line, { fields });
      if (!hasConstant) this.skipped.json++;
    }
    return undefined;
  }

  /** Call it after the last line. Returns a warning if the file ends within a line; throws unless that `isAllowed`. */
  checkEnd(isAllowed: boolean): readonly string[] {
    const file = this.#file;
    if (file === undefined || file.tornBytes === 0) return [];
    const next = "The program may have died while it wrote the line. Give --allow-torn to ignore it.";
    const fault = new TraceFault("TRACE_TORN_TAIL", file.path, file.number + 1, "the last line is incomplete", next);
    if (!isAllowed) throw otherForm(file) ?? fault;
    return [`${fault.message}, and was not checked`];
  }

  close(): void {
    this.#file?.close();
  }
}

export function skippedBy(readers: readonly LineReader[]): SkippedLines {
  const sum = (kind: keyof SkippedLines): number => readers.reduce((total, { skipped }) => total + skipped[kind], 0);
  return { json: sum("json"), text: sum("text") };
}

/** Returns the constants that the files of a run give. Throws if one is missing that the mapping names. */
export function constantsIn(files: readonly string[], mapping: LogMapping | undefined): readonly LoggedConstant[] {
  if (mapping === undefined) return files.flatMap((path) => (isItf(path) ? readItf(path).constants : []));
  const mapper = new LineMapper({ ...mapping, rules: [{ line: 0, when: [] }] });
  const missing = () => mapping.constants.find(({ name }) => !mapper.constants.has(name));
  for (const path of files) {
    if (missing() === undefined) break;
    if (!statSync(path).isFile())
      throw new UserError(
        "INVALID_ARGUMENT",
        `${path} is no regular file, so a constant cannot be read from it first`,
        {
          next: "Save the lines in a file, or give the constant in the configuration.",
        },
      );
    const reader = new LineReader(path, mapper);
    try {
      while (missing() !== undefined && reader.next() !== undefined);
    } finally {
      reader.close();
    }
  }
  const rule = missing();
  if (rule === undefined) return [...mapper.constants.values()];
  const what = `no line gives the constant ${rule.name}, as ${mapping.file}:${rule.line} demands`;
  throw new TraceFault("TRACE_INVALID", files[0] ?? "", 0, what, "Add the file with that line, or correct the rule.");
}

function fieldsOf(text: string, file: LineFile): JsonObject {
  let what = "the line is not a JSON object";
  try {
    const json: unknown = JSON.parse(text);
    if (isJsonObject(json)) return json;
  } catch (error) {
    what = `this is not valid JSON: ${(error as Error).message}`;
  }
  const next = "Write one JSON object on each line. A mapping can skip plain text, but no line that begins with `{`.";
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
