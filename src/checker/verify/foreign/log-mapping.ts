/**
 * Turns the lines of an existing log into plain lines, by the rules of a mapping file. A mapping is data, and passes to
 * a thread as it is: `cli/checks/mapping-file.ts` reads it.
 */

import { UserError } from "../../../base/errors.ts";
import { mostNesting } from "../../../base/nesting.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { WrittenLine } from "../verdict.ts";
import { FieldPath } from "./field-path.ts";
import { isJsonObject, type JsonObject } from "./json-values.ts";

export interface LogMapping {
  readonly file: string;
  /** The first one that matches a line counts. */
  readonly rules: readonly LineRule[];
  readonly constants: readonly ConstantRule[];
  /** Replaces these texts in values and keys. */
  readonly names: ReadonlyMap<string, string>;
}

/** For each path, the texts of the values that it may have. */
export type Condition = readonly (readonly [path: string, values: readonly string[]])[];

/** Where a value comes from. A template has paths in braces. */
export type ValueSource =
  | { readonly kind: "field"; readonly path: string }
  | { readonly kind: "template"; readonly text: string }
  | { readonly kind: "literal"; readonly value: unknown }
  | { readonly kind: "list"; readonly items: readonly ValueSource[] }
  /** Its keys are templates. */
  | { readonly kind: "table"; readonly entries: readonly (readonly [string, ValueSource])[] };

export interface LineRule {
  /** The line of the rule in the mapping file. */
  readonly line: number;
  readonly when: Condition;
  readonly action?: ValueSource | undefined;
  readonly args?: ValueSource | undefined;
  readonly state?: ValueSource | undefined;
}

export interface ConstantRule {
  readonly name: string;
  readonly line: number;
  readonly when: Condition;
  readonly path: string;
  /** Otherwise an array is a set. */
  readonly isSequence: boolean;
}

/** The value of a constant, as ITF writes values, and the line that has it. */
export interface LoggedConstant {
  readonly name: string;
  readonly value: unknown;
  readonly file: string;
  readonly line: number;
}

type Read<T> = (fields: JsonObject, at: WrittenLine) => T;

export class LineMapper {
  readonly #mapping: LogMapping;
  readonly #rules: readonly {
    readonly rule: LineRule;
    readonly matches: Read<boolean>;
    readonly read: Read<JsonObject>;
  }[];
  readonly #constants: readonly {
    readonly rule: ConstantRule;
    readonly matches: Read<boolean>;
    readonly read: Read<unknown>;
  }[];
  readonly #unused: Set<LineRule>;
  /** The constants that the lines so far have given. */
  readonly constants = new Map<string, LoggedConstant>();

  constructor(mapping: LogMapping) {
    this.#mapping = mapping;
    this.#unused = new Set(mapping.rules);
    this.#rules = mapping.rules.map((rule) => ({
      rule,
      matches: matcherOf(rule.when, rule.action?.kind === "field" ? rule.action.path : undefined),
      read: this.#lineReader(rule),
    }));
    this.#constants = mapping.constants.map((rule) => ({
      rule,
      matches: matcherOf(rule.when, rule.path),
      read: this.#reader({ kind: "field", path: rule.path }, rule.line),
    }));
  }

  /** A misspelled condition would silently skip lines. */
  get warnings(): readonly string[] {
    return [...this.#unused].map(({ line }) => `${this.#mapping.file}:${line}: this rule has matched no line`);
  }

  /** Returns the plain line, or undefined if no rule matches. */
  plainLine(fields: JsonObject, at: WrittenLine): JsonObject | undefined {
    for (const { rule, matches, read } of this.#rules) {
      if (!matches(fields, at)) continue;
      this.#unused.delete(rule);
      return read(fields, at);
    }
    return undefined;
  }

  /** Returns whether the line gives a constant. Throws `TraceFault` if another line has given another value. */
  noteConstants(fields: JsonObject, at: WrittenLine): boolean {
    let isUsed = false;
    for (const { rule, matches, read } of this.#constants) {
      if (!matches(fields, at)) continue;
      isUsed = true;
      const { name, isSequence } = rule;
      const value = isSequence ? read(fields, at) : withSets(read(fields, at));
      const known = this.constants.get(name);
      if (known === undefined) this.constants.set(name, { name, value, file: at.file, line: at.line });
      else if (canonical(known.value) !== canonical(value)) {
        const what = `this line gives ${name} another value than ${known.file}:${known.line}`;
        throw new TraceFault("TRACE_INVALID", at.file, at.line, what, "Check each run of the program by itself.");
      }
    }
    return isUsed;
  }

  #lineReader({ line, action, args, state }: LineRule): Read<JsonObject> {
    if (action === undefined && args === undefined && state === undefined)
      return (fields, { text }) =>
        this.#renamed(new FieldPath("line").exactlyIn({ line: fields }, `{"line":${text}}`)) as JsonObject;
    const [ofAction, ofArgs, ofState] = [action, args, state].map((source) => source && this.#reader(source, line));
    return (fields, at) => ({
      action: ofAction?.(fields, at),
      args: ofArgs?.(fields, at),
      state: ofState?.(fields, at),
    });
  }

  #reader(source: ValueSource, line: number): Read<unknown> {
    switch (source.kind) {
      case "literal":
        return () => source.value;
      case "field": {
        const path = new FieldPath(source.path);
        return (fields, at) => {
          const value = path.exactlyIn(fields, at.text);
          if (value !== undefined) return this.#renamed(value);
          const what = `${at.file}:${at.line}: the line has no field ${path.text}, which ${this.#mapping.file}:${line} names`;
          throw new UserError("INVALID_ARGUMENT", what, { next: "Correct the path, or narrow the rule with `when`." });
        };
      }
      case "template": {
        const parts = source.text
          .split(/\{([^{}]+)\}/)
          .map((part, index) =>
            this.#reader(index % 2 === 0 ? { kind: "literal", value: part } : { kind: "field", path: part }, line),
          );
        return (fields, at) => parts.reduce((text, part) => text + textOf(part(fields, at)), "");
      }
      case "list": {
        const items = source.items.map((item) => this.#reader(item, line));
        return (fields, at) => items.map((item) => item(fields, at));
      }
      case "table": {
        const entries = source.entries.map(
          ([text, value]) => [this.#reader({ kind: "template", text }, line), this.#reader(value, line)] as const,
        );
        return (fields, at) => Object.fromEntries(entries.map(([key, value]) => [key(fields, at), value(fields, at)]));
      }
    }
  }

  /** Returns `value` with the names of the specification. */
  #renamed(value: unknown, depth = 0): unknown {
    const { names } = this.#mapping;
    if (names.size === 0 || depth > mostNesting) return value;
    if (typeof value === "string") return names.get(value) ?? value;
    if (Array.isArray(value)) return value.map((item) => this.#renamed(item, depth + 1));
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [names.get(key) ?? key, this.#renamed(item, depth + 1)]),
    );
  }
}

/** A line matches only if it has the field `needed`, too. */
function matcherOf(condition: Condition, needed: string | undefined): Read<boolean> {
  const tests = condition.map(([path, values]) => ({ path: new FieldPath(path), values: new Set(values) }));
  const required = needed === undefined ? undefined : new FieldPath(needed);
  return (fields, { text }) =>
    tests.every(
      ({ path, values }) => path.in(fields) !== undefined && values.has(textOf(path.exactlyIn(fields, text))),
    ) &&
    (required === undefined || required.in(fields) !== undefined);
}

function textOf(value: unknown): string {
  return typeof value === "object" && value !== null ? canonical(value) : String(value);
}

function withSets(value: unknown): unknown {
  if (Array.isArray(value)) return { "#set": value.map(withSets) };
  return isJsonObject(value)
    ? Object.fromEntries(Object.entries(value).map(([key, item]) => [key, withSets(item)]))
    : value;
}

/** Returns the same text for equal values, whatever the order of their fields and of the elements of their sets. */
function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join()}]`;
  if (!isJsonObject(value)) return typeof value === "string" ? JSON.stringify(value) : String(value);
  const { "#set": elements } = value;
  const parts = Array.isArray(elements)
    ? elements.map(canonical)
    : Object.entries(value).map(([key, item]) => `${key}:${canonical(item)}`);
  return `{${[...new Set(parts)].sort().join()}}`;
}
