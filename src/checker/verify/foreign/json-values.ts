/** Converts the JSON of another system to values. `checker/tla/values/written-value.ts` compares them with a state. */

import { mostNesting } from "../../../base/nesting.ts";
import type { Configuration } from "../../tla/parse/configuration.ts";
import { FiniteSet } from "../../tla/values/finite-set.ts";
import { internedJson } from "../../tla/values/hashing.ts";
import { functionOver } from "../../tla/values/mapping.ts";
import { Sequence } from "../../tla/values/sequence.ts";
import { ModelValue, SetValue, type Value } from "../../tla/values/values.ts";
import { nullNames, writtenNull } from "../../tla/values/written-value.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { WrittenLine } from "../verdict.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

export function isJsonObject(json: unknown): json is JsonObject {
  return typeof json === "object" && json !== null && !Array.isArray(json);
}

const inexactNumber = {
  what: "is beyond 2^53 - 1, up to which integers are exact",
  next: "Use a coarser unit, such as milliseconds, or write the number as a string.",
};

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

  /** JSON writes each key as a string. */
  keyOf(text: string): Value {
    const isInteger = /^(0|-?[1-9]\d*)$/.test(text) && Number.isSafeInteger(Number(text));
    return isInteger ? Number(text) : (this.#modelValues.get(text) ?? text);
  }
}

function integerOf(number: number, { file, line }: WrittenLine): number {
  if (Number.isSafeInteger(number)) return number === 0 ? 0 : number;
  if (Math.abs(number) > Number.MAX_SAFE_INTEGER) {
    const what = `a number of about ${number.toPrecision(3)} ${inexactNumber.what}`;
    throw new TraceFault("TRACE_INVALID", file, line, what, inexactNumber.next);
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
