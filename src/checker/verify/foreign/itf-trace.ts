/**
 * Reads a trace in ITF, the Informal Trace Format of Apalache and Quint. Each state becomes a line without an action.
 */

import { statSync } from "node:fs";
import { mostNesting } from "../../../base/nesting.ts";
import { readTextFileSync } from "../../../base/os/text-file.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { LineFile } from "../../../trace/reading/line-file.ts";
import { parseExactly } from "../exact-numbers.ts";
import { isJsonObject, type JsonObject } from "./json-values.ts";
import type { JsonLine } from "./json-line.ts";
import type { LoggedConstant } from "./log-mapping.ts";

export interface ItfTrace {
  /** The number of a line is that of its state, from 1. */
  readonly lines: readonly JsonLine[];
  readonly constants: readonly LoggedConstant[];
}

/** Apalache writes a model value of a configuration as a string with this prefix. */
const modelValuePrefix = /^ModelValue_/;
/** Quint adds variables with this prefix for tests. No specification has them. */
const ofTests = "mbt::";

export function isItf(path: string): boolean {
  if (/\.itf(\.json)?$/.test(path)) return true;
  if (!path.endsWith(".json") || !statSync(path).isFile()) return false;
  const file = new LineFile(path, false, 4096);
  try {
    file.next();
    return /^\W*\{\s*"(#meta|vars|params)"/.test(file.beginning.toString("utf8"));
  } finally {
    file.close();
  }
}

/** Throws `TraceFault`. */
export function readItf(file: string): ItfTrace {
  const invalid = (line: number, what: string): TraceFault =>
    new TraceFault("TRACE_INVALID", file, line, what, "Give the file as Quint or Apalache has written it.");
  const { vars, params = [], states, loop } = documentOf(file, invalid);
  if (!isNames(vars) || !isNames(params) || !Array.isArray(states))
    throw invalid(0, "a trace in ITF needs the names of its variables in `vars`, and its states in `states`");
  const isLasso = loop !== undefined;
  if (isLasso && (typeof loop !== "number" || states[loop] === undefined))
    throw invalid(0, "`loop` is not the index of a state");
  const valuesIn = (state: unknown, names: readonly string[], index: number, keepsKinds: boolean) =>
    names.map((name) => {
      const value = isJsonObject(state) && Object.hasOwn(state, name) ? state[name] : undefined;
      if (value === undefined) throw invalid(index + 1, `the state has no value for ${name}`);
      return [name, converted(value, keepsKinds, (what) => invalid(index + 1, `${name} ${what}`))] as const;
    });
  const variables = vars.filter((name) => !name.startsWith(ofTests));
  // The last step of a lasso leads back to the first state of its loop.
  const indexes = [...states.keys(), ...(isLasso ? [loop] : [])];
  const lines = indexes.map((index, position): JsonLine => {
    const fields = { state: Object.fromEntries(valuesIn(states[index], variables, index, false)) };
    const text = JSON.stringify(states[index], (_key, value: unknown) =>
      typeof value === "bigint" ? String(value) : value,
    );
    return { file, line: index + 1, text, fields, logged: fields, isInitial: position === 0 };
  });
  const given = states.length === 0 ? [] : valuesIn(states[0], params, 0, true);
  return { lines, constants: given.map(([name, value]) => ({ name, value, file, line: 1 })) };
}

function documentOf(file: string, invalid: (line: number, what: string) => TraceFault): JsonObject {
  const text = readTextFileSync(file);
  try {
    const json: unknown = /\d{16}/.test(text) ? parseExactly(text) : JSON.parse(text);
    return isJsonObject(json) ? json : {};
  } catch (error) {
    throw invalid(0, `this is not valid JSON: ${(error as Error).message}`);
  }
}

function isNames(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === "string");
}

/** Returns the value as a plain line would write it. With `keepsKinds`, sets and maps keep their marks. */
function converted(json: unknown, keepsKinds: boolean, invalid: (what: string) => Error, depth = 0): unknown {
  if (depth > mostNesting) throw invalid(`is nested more than ${mostNesting} times`);
  const inner = (part: unknown): unknown => converted(part, keepsKinds, invalid, depth + 1);
  if (typeof json === "string") return json.replace(modelValuePrefix, "");
  if (Array.isArray(json)) return json.map(inner);
  if (!isJsonObject(json)) return json;
  const mark = Object.keys(json).find((key) => key.startsWith("#"));
  if (mark === undefined) return Object.fromEntries(Object.entries(json).map(([key, part]) => [key, inner(part)]));
  const content = json[mark];
  if (mark === "#bigint" && typeof content === "string" && /^-?\d+$/.test(content)) return BigInt(content);
  const isPair = (pair: unknown): boolean => Array.isArray(pair) && pair.length === 2;
  const isKnown =
    Array.isArray(content) && (mark === "#tup" || mark === "#set" || (mark === "#map" && content.every(isPair)));
  if (!isKnown) throw invalid(`has a value of the form ${mark}, which cannot be checked`);
  return keepsKinds && mark !== "#tup" ? { [mark]: inner(content) } : inner(content);
}
