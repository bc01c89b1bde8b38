/** Converts the JSON of another system to values. `checker/tla/values/written-value.ts` compares them with a state. */

import { mostNesting } from "../../../base/nesting.ts";
import type { Configuration } from "../../tla/parse/configuration.ts";
import { FiniteSet } from "../../tla/values/finite-set.ts";
import { internedJson } from "../../tla/values/hashing.ts";
import { functionOver } from "../../tla/values/mapping.ts";
import { Sequence } from "../../tla/values/sequence.ts";
import { largeInteger } from "../../tla/values/value-kinds.ts";
import { functionFrom, ModelValue, setOf, SetValue, type Value } from "../../tla/values/values.ts";
import { nullNames, writtenNull } from "../../tla/values/written-value.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { WrittenLine } from "../verdict.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

export function isJsonObject(json: unknown): json is JsonObject {
  return typeof json === "object" && json !== null && !Array.isArray(json);
}

/** `JSON.parse` has rounded an integer, so the line must be parsed again. */
export class RoundedNumber extends TraceFault {}

export class JsonValues {
  readonly #modelValues = new Map<string, ModelValue>();
  readonly #null: ModelValue;

  constructor({ constants, moduleOverrides }: Pick<Configuration, "constants" | "moduleOverrides">) {
    const collect = (value: Value): void => {
      if (value instanceof ModelValue) this.#modelValues.set(value.name, value);
      if (value instanceof SetValue) value.elements().forEach(collect);
    };
    constants.forEach(collect);
    for (const override of moduleOverrides) if ("value" in override) collect(override.value);
    this.#null = [...this.#modelValues.values()].find(({ name }) => nullNames.test(name)) ?? writtenNull;
  }

  /** Converts a part of `line`. Throws `TraceFault` if TLA+ has no such value. */
  valueOf(json: unknown, line: WrittenLine, depth = 0): Value {
    if (typeof json === "string") return this.#modelValues.get(json) ?? internedJson(json);
    if (typeof json === "boolean") return json;
    if (typeof json === "number") return integerOf(json, line);
    if (typeof json === "bigint") return Number.isSafeInteger(Number(json)) ? Number(json) : largeInteger(String(json));
    if (json === null) return this.#null;
    if (depth >= mostNesting)
      throw new TraceFault("TRACE_INVALID", line.file, line.line, `the line is nested more than ${mostNesting} times`);
    if (Array.isArray(json)) return Sequence.of(json.map((item) => this.valueOf(item, line, depth + 1)));
    const images = new Map<Value, Value>();
    for (const [key, item] of Object.entries(json as JsonObject))
      images.set(this.keyOf(key), this.valueOf(item, line, depth + 1));
    const domain = FiniteSet.of([...images.keys()]);
    return functionOver(
      domain,
      domain.elements().map((key) => images.get(key) as Value),
    );
  }

  /** Converts the value of a constant, in which marks of ITF say what is a set or a function. */
  constantOf(json: unknown, line: WrittenLine): Value {
    const inner = (part: unknown): Value => this.constantOf(part, line);
    if (Array.isArray(json)) return Sequence.of(json.map(inner));
    if (!isJsonObject(json)) return this.valueOf(json, line);
    const { "#set": elements, "#map": pairs } = json;
    if (Array.isArray(elements)) return setOf(elements.map(inner));
    if (Array.isArray(pairs))
      return functionFrom(pairs.map(([key, image]: readonly unknown[]) => [inner(key), inner(image)]));
    return functionFrom(Object.entries(json).map(([key, item]) => [this.keyOf(key), inner(item)]));
  }

  /** JSON writes each key as a string. */
  keyOf(text: string): Value {
    if (!/^(0|-?[1-9]\d*)$/.test(text)) return this.#modelValues.get(text) ?? text;
    return Number.isSafeInteger(Number(text)) ? Number(text) : largeInteger(text);
  }
}

function integerOf(number: number, { file, line }: WrittenLine): number {
  if (Number.isSafeInteger(number)) return number === 0 ? 0 : number;
  if (Math.abs(number) > Number.MAX_SAFE_INTEGER) {
    const what = `a number of about ${number.toPrecision(3)} is beyond 2^53 - 1, and is not written with all its digits`;
    throw new RoundedNumber("TRACE_INVALID", file, line, what, "Write it without an exponent or a fraction.");
  }
  const next = "Write it as an integer in a finer unit, such as milliseconds, or as a string.";
  throw new TraceFault(
    "TRACE_INVALID",
    file,
    line,
    `${number} is not an integer, and TLA+ has no fractions here`,
    next,
  );
}
