/**
 * Checks of single values of a command. Each check returns null if the value is valid, or a text that follows the name
 * of the field.
 */

import { identifierProblem, nameProblem, workloadNameProblem } from "./names.ts";

/** A problem of a field inside the value. It is a phrase, so that a front end can name the field in its own way. */
export type FieldProblem = readonly [wording: "field-invalid", path: string, problem: string];

export type Problem = string | FieldProblem;

export type Check = (value: unknown) => Problem | null;

/** Returns the problem of the field at `path`, given the problem of its value. */
export function inField(path: string, problem: Problem): FieldProblem {
  if (typeof problem === "string") return ["field-invalid", path, problem];
  const [, inner, text] = problem;
  return inField(`${path}.${inner}`, text);
}

const keyBytesLimit = 512;
export const valueBytesLimit = 512 * 1024;
const failureLimit = 4_096;

/** A UTF-16 unit takes at most three bytes in UTF-8, so the bytes of short texts need not be counted. */
export function fitsBytes(text: string, limit: number): boolean {
  return text.length * 3 <= limit || (text.length <= limit && Buffer.byteLength(text) <= limit);
}

export const isName: Check = nameProblem;
export const isWorkloadName: Check = workloadNameProblem;
export const isIdentifier: Check = identifierProblem;

export function isBoolean(value: unknown): string | null {
  return typeof value === "boolean" ? null : "must be true or false";
}

export function isTrue(value: unknown): string | null {
  return value === true ? null : "must be true";
}

/** Accepts integers from `least` to `most`. */
export function isCount(least: number, most: number = Number.MAX_SAFE_INTEGER): Check {
  return (value) =>
    Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most
      ? null
      : `must be a whole number from ${least} to ${most}`;
}

export function isOneOf(...words: readonly string[]): Check {
  return (value) => (typeof value === "string" && words.includes(value) ? null : `must be one of ${words.join(", ")}`);
}

export function orNull(check: Check): Check {
  return (value) => (value === null ? null : check(value));
}

/** Accepts keys of the tree, such as `/services/web`. */
export function isKey(value: unknown): string | null {
  if (typeof value !== "string") return "must be text";
  if (value.charCodeAt(0) !== slash) return "must begin with '/'";
  if (!fitsBytes(value, keyBytesLimit)) return `must not be longer than ${keyBytesLimit} bytes`;
  if (!value.isWellFormed()) return "must be well-formed Unicode";
  let previous = 0;
  for (let at = 0; at < value.length; at += 1) {
    const unit = value.charCodeAt(at);
    if (unit === slash && previous === slash) return "must not have an empty segment";
    if (unit < 0x20 || (unit >= 0x7f && unit < 0xa0)) return "must not hold control characters";
    previous = unit;
  }
  return previous === slash ? "must not end with '/'" : null;
}

const slash = 0x2f;

/** Accepts values of the tree. */
export function isValue(value: unknown): string | null {
  if (typeof value !== "string") return "must be text";
  if (!fitsBytes(value, valueBytesLimit)) return `must not be longer than ${valueBytesLimit} bytes`;
  return value.isWellFormed() ? null : "must be well-formed Unicode";
}

/** Accepts text for people, such as the reason why a VM failed. */
export function isMessage(value: unknown): string | null {
  if (typeof value !== "string") return "must be text";
  if (value.length > failureLimit) return `must not be longer than ${failureLimit} characters`;
  return value.isWellFormed() ? null : "must be well-formed Unicode";
}

export function isSha256(value: unknown): string | null {
  return typeof value === "string" && /^[0-9a-f]{64}$/.test(value)
    ? null
    : "must be 64 hexadecimal digits in lower case";
}

/** Accepts a list of 1 to `most` items. */
export function isListOf(check: Check, most: number): Check {
  return (value) => {
    if (!Array.isArray(value) || value.length === 0) return "must be a list that is not empty";
    if (value.length > most) return `must not hold more than ${most}`;
    for (const item of value) {
      const problem = check(item);
      if (problem !== null) return problem;
    }
    return null;
  };
}

/** Accepts IPv4 addresses such as `127.0.0.1`: four numbers without leading zeros. */
export function isIpv4(value: unknown): string | null {
  const numbers = typeof value === "string" ? value.split(".") : [];
  const isWhole =
    numbers.length === 4 && numbers.every((number) => /^(0|[1-9]\d{0,2})$/.test(number) && Number(number) < 256);
  return isWhole ? null : "must be an IPv4 address";
}

/** Accepts a list of at least one item without duplicates. */
export function isSetOf(check: Check): Check {
  const isList = isListOf(check, Infinity);
  return (value) =>
    Array.isArray(value) && new Set(value).size !== value.length ? "must not name anything twice" : isList(value);
}

interface Field {
  readonly name: string;
  readonly check: Check;
  readonly optional: boolean;
}

/** The required and optional fields of an object. */
export type Shape = readonly Field[];

/** Makes a shape from the required and the optional fields: `shape({ key: isKey }, { ifVersion: isCount(0) })`. */
export function shape(
  required: Readonly<Record<string, Check>>,
  optional: Readonly<Record<string, Check>> = {},
): Shape {
  const field =
    (isOptional: boolean) =>
    ([name, check]: [string, Check]): Field => ({ name, check, optional: isOptional });
  return [...Object.entries(required).map(field(false)), ...Object.entries(optional).map(field(true))];
}

/** Returns what is wrong with `value` as an object of this shape, or null. Unknown fields are errors. */
export function shapeProblem(value: object, fields: Shape): FieldProblem | null {
  let found = 0;
  for (const { name, check, optional } of fields) {
    const item = Object.hasOwn(value, name) ? (value as Record<string, unknown>)[name] : undefined;
    if (item === undefined) {
      if (!optional) return inField(name, "is missing");
      if (Object.hasOwn(value, name)) found += 1;
      continue;
    }
    found += 1;
    const problem = check(item);
    if (problem !== null) return inField(name, problem);
  }
  const names = Object.keys(value);
  if (names.length === found) return null;
  const unknown = names.find((name) => !fields.some((field) => field.name === name));
  return inField(JSON.stringify(unknown), "is unknown");
}

/** A check of a nested object. It gives access to the fields. */
export interface ShapeCheck extends Check {
  readonly fields: Shape;
}

export function isShape(fields: Shape): ShapeCheck {
  const check: Check = (value) => (isObject(value) ? shapeProblem(value, fields) : "must be an object");
  return Object.assign(check, { fields });
}

/**
 * Returns a former version of the shape, in which the optional fields at `paths` (`spec.network`) do not exist and
 * count as unknown.
 */
export function shapeWithout(paths: readonly string[], fields: Shape): Shape {
  if (paths.length === 0) return fields;
  const innerPaths = (name: string): readonly string[] =>
    paths.filter((path) => path.startsWith(`${name}.`)).map((path) => path.slice(name.length + 1));
  return fields
    .filter(({ name }) => !paths.includes(name))
    .map((field) => {
      const inner = innerPaths(field.name);
      return inner.length === 0
        ? field
        : { ...field, check: isShape(shapeWithout(inner, (field.check as ShapeCheck).fields)) };
    });
}

/** Returns the paths of all fields, including those of nested objects. */
export function pathsOf(fields: Shape): readonly string[] {
  return fields.flatMap(({ name, check }) => [
    name,
    ...("fields" in check ? pathsOf((check as ShapeCheck).fields).map((path) => `${name}.${path}`) : []),
  ]);
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The message never contains the value, which may be secret. */
export function matches(pattern: RegExp, what: string): Check {
  return (value) => (typeof value === "string" && pattern.test(value) ? null : `must be ${what}`);
}
