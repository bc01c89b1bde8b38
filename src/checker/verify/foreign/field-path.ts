/** Finds a field of a line by a path such as `msg.entries[0].term`, and its digits if it is a large integer. */

import { parseExactly } from "../exact-numbers.ts";
import { isJsonObject, type JsonObject } from "./json-values.ts";

const step = /\["([^"]*)"\]|\[(\d+)\]|([^.[\]]+)/g;
const longNumber = /-?\d{16,}/g;

export class FieldPath {
  readonly text: string;
  readonly #keys: readonly string[];

  constructor(text: string) {
    this.text = text;
    this.#keys = [...text.matchAll(step)].map(([, quoted, index, name]) => quoted ?? index ?? name ?? "");
  }

  /** Returns undefined if there is no such field. A field whose name has dots, as `log.level`, comes first. */
  in(fields: JsonObject): unknown {
    if (Object.hasOwn(fields, this.text)) return fields[this.text];
    let value: unknown = this.#keys.length === 0 ? undefined : fields;
    for (const key of this.#keys) {
      if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
      value = (value as JsonObject)[key];
    }
    return value;
  }

  /** Like `in`, with a `bigint` for each integer that `JSON.parse` has rounded. `text` is the line of `fields`. */
  exactlyIn(fields: JsonObject, text: string): unknown {
    const value = this.in(fields);
    if (!isRounded(value)) return value;
    // Each line may have such a time, and to parse it again takes far longer than this.
    const [digits, ...others] = text.match(longNumber)?.filter((one) => Number(one) === value) ?? [];
    if (digits !== undefined && others.every((one) => one === digits)) return BigInt(digits);
    return this.in(parseExactly(text) as JsonObject);
  }
}

function isRounded(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  return (Array.isArray(value) || isJsonObject(value)) && Object.values(value).some(isRounded);
}
