/** The value by which `--merge-by` orders a line. Numbers and times are compared exactly, with all their digits. */

import { parseWithNumbers } from "../exact-numbers.ts";
import type { FieldPath } from "./field-path.ts";
import type { JsonObject } from "./json-values.ts";

/** Only keys of the same kind can be compared. */
export type MergeKey =
  /** `value` is rounded. `digits` returns the number as the line has it. */
  | { readonly kind: "number"; readonly value: number; readonly digits: () => string }
  /** `value` counts whole seconds. `fraction` has no zeros at its end. */
  | { readonly kind: "time" | "time without a zone"; readonly value: number; readonly fraction: string }
  | { readonly kind: "text"; readonly value: string };

/** ISO 8601 and RFC 3339. Go and others put a space before the zone, and its name after it. */
const time =
  /^(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)? ?(?:(Z|UTC|GMT)|([+-])(\d\d)(?::?(\d\d))?(?: [A-Z]+|\[[\w/+-]+\])?)?$/i;
const decimal = /^-?(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i;

/** Returns the key for the `value` in `field` of a line with this text, or undefined if the value has no order. */
export function mergeKeyOf(value: unknown, field: FieldPath, text: string): MergeKey | undefined {
  if (typeof value === "string") {
    const parts = time.exec(value);
    return parts === null ? { kind: "text", value } : timeOf(parts);
  }
  if (typeof value !== "number" || !Number.isFinite(value)) return undefined;
  let digits: string | undefined;
  // A double keeps 15 digits.
  const exact = (): string =>
    /[\d.]{16}|\de/i.test(text) ? String(field.in(parseWithNumbers(text, String) as JsonObject)) : String(value);
  return { kind: "number", value, digits: () => (digits ??= exact()) };
}

function timeOf(parts: RegExpExecArray): MergeKey | undefined {
  const [, year, month, day, hour, minute, second = "0", fraction = "", utc, sign, hours = "0", minutes = "0"] = parts;
  const date = new Date(`${year}-${month}-${day}T00:00:00Z`);
  if (date.getUTCDate() !== Number(day) || Number(hour) > 24 || Number(minute) > 59 || Number(second) > 60)
    return undefined;
  const offset = (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
  const whole = date.getTime() / 1000 + (Number(hour) * 60 + Number(minute) - offset) * 60;
  // A leap second lies between its neighbours.
  const value = whole + Math.min(Number(second), 59.5);
  const kind = utc === undefined && sign === undefined ? "time without a zone" : "time";
  return { kind, value, fraction: fraction.replace(/0+$/, "") };
}

/** Returns a negative number if `one` comes first, and 0 if the keys are equal. They must have the same kind. */
export function compareKeys(one: MergeKey, other: MergeKey): number {
  if (one.value !== other.value) return one.value < other.value ? -1 : 1;
  if ("fraction" in one && "fraction" in other) return compareTexts(one.fraction, other.fraction);
  return one.kind === "number" && other.kind === "number" ? compareDecimals(one.digits(), other.digits()) : 0;
}

/** Whether two strings are numbers whose order differs from that of their texts, as with "9" and "10". */
export function isAmbiguous(one: MergeKey, other: MergeKey): boolean {
  if (one.kind !== "text" || other.kind !== "text") return false;
  const isNumber = (text: string): boolean => /^-?\d+(\.\d+)?$/.test(text);
  if (!isNumber(one.value) || !isNumber(other.value)) return false;
  return compareDecimals(one.value, other.value) * compareTexts(one.value, other.value) < 0;
}

function compareTexts(one: string, other: string): number {
  return Number(one > other) - Number(one < other);
}

function compareDecimals(one: string, other: string): number {
  if (one === other) return 0;
  const [a, b] = [one, other].map(normalized) as [Normalized, Normalized];
  if (a.sign !== b.sign || a.sign === 0) return a.sign - b.sign;
  return a.sign * (Math.sign(a.exponent - b.exponent) || compareTexts(a.digits, b.digits));
}

/** The number `sign` × 0.`digits` × 10^`exponent`, without zeros at either end of the digits. */
interface Normalized {
  readonly sign: number;
  readonly digits: string;
  readonly exponent: number;
}

function normalized(text: string): Normalized {
  const [, whole = "", fraction = "", exponent = "0"] = decimal.exec(text) ?? [];
  const significant = (whole + fraction).replace(/^0+/, "");
  return {
    sign: significant === "" ? 0 : text.startsWith("-") ? -1 : 1,
    digits: significant.replace(/0+$/, ""),
    exponent: Number(exponent) + significant.length - fraction.length,
  };
}
