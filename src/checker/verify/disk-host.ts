import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { uninterrupted } from "../../base/os/start-thread.ts";
import { Fault } from "../tla/values/fault.ts";
import type { Host } from "../tla/values/host.ts";
import { fromJson, record, sequenceOf, type Value } from "../tla/values/values.ts";
import { largeInteger } from "../tla/values/value-kinds.ts";
import { writtenNull } from "../tla/values/written-value.ts";
import { isGzip } from "../../trace/reading/gunzip.ts";
import { decodeText } from "../../base/os/text-file.ts";
import { inEitherForm } from "../../trace/reading/trace-bytes.ts";
import { parseWithNumbers } from "./exact-numbers.ts";
import type { WrittenLine } from "./verdict.ts";

/**
 * Returns the access to files and environment for a specification. It can read JSON and CSV files, compressed or not,
 * and the environment variables. It can write only by appending to files whose names end in `.csv`.
 */
export function diskHost(print?: (text: string) => void): Host {
  return {
    ndJsonDeserialize: (file) => sequenceOf(readJsonLines(file).map(({ value }) => value)),
    jsonDeserialize: readJson,
    readLines: (file) => (existsSync(file) ? linesOf(readText(file)) : undefined),
    appendLine,
    environment: record(process.env as Readonly<Record<string, string>>),
    ...(print === undefined ? {} : { print }),
  };
}

/** `fault` makes the error for a file that has no value. */
export function readJson(file: string, fault = (what: string): Error => new Fault(`${file}: ${what}`)): Value {
  return parsed(readText(file), fault);
}

export interface ReadLine extends WrittenLine {
  readonly value: Value;
}

/** Returns the lines that are not empty. `fault` makes the error for a line that has no value. */
export function readJsonLines(
  file: string,
  fault = (line: number, what: string): Error => new Fault(`${file}:${line}: ${what}`),
): readonly ReadLine[] {
  const lines = readText(file)
    .split("\n")
    .map((text, index) => ({ file, line: index + 1, text }));
  return lines
    .filter(({ text }) => text.trim() !== "")
    .map((line) => ({ ...line, value: parsed(line.text, (what) => fault(line.line, what)) }));
}

function linesOf(text: string): readonly string[] {
  const lines = text.split(/\r?\n/);
  return lines.at(-1) === "" ? lines.slice(0, -1) : lines;
}

function appendLine(file: string, line: string): void {
  if (!/\.csv$/i.test(file))
    throw new Fault(`${file} is not written: a specification may write only files whose names end in .csv`);
  try {
    appendFileSync(file, `${line}\n`);
  } catch (error) {
    throw new Fault(`${file} cannot be written: ${(error as Error).message}`);
  }
}

function readText(file: string): string {
  try {
    const bytes = inEitherForm(file, (path) => readFileSync(path));
    return decodeText(isGzip(bytes[0], bytes[1]) ? uninterrupted(() => gunzipSync(bytes)) : bytes, file);
  } catch (error) {
    throw new Fault(`${file} cannot be read: ${(error as Error).message}`);
  }
}

function parsed(text: string, fault: (what: string) => Error): Value {
  try {
    const json: unknown = JSON.parse(text);
    return fromJson(representable(/\d{16}/.test(text) ? parseWithNumbers(text, exactly) : json));
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof Fault) throw fault(error.message);
    throw error;
  }
}

const digitsKey = "\u0000digits";

function exactly(text: string): unknown {
  const [digits] = /^-?\d+(?=(\.\d+)?$)/.exec(text) ?? [];
  return digits === undefined || Number.isSafeInteger(Number(digits))
    ? Number(digits ?? text)
    : { [digitsKey]: digits };
}

/**
 * Replaces in `json` what TLA+ has no value for, because the specification may never read it. Fractions are truncated,
 * as by TLC. `null` and an integer beyond 53 bits become values that equal only themselves.
 */
function representable(json: unknown): unknown {
  if (json === null) return writtenNull;
  if (typeof json === "number") {
    const whole = Math.trunc(json);
    return Number.isSafeInteger(whole) ? whole : Number.isFinite(whole) ? largeInteger(String(BigInt(whole))) : whole;
  }
  if (typeof json !== "object") return json;
  const entries = json as Record<string, unknown>;
  if (digitsKey in entries) return largeInteger(String(entries[digitsKey]));
  for (const key in entries) {
    const value = entries[key];
    if (typeof value === "object" || (typeof value === "number" && !Number.isSafeInteger(value)))
      entries[key] = representable(value);
  }
  return json;
}
