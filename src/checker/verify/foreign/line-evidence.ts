/** Reads what a line says about its place among the lines of other nodes: an interval, a time, or a vector clock. */

import { UserError } from "../../../base/errors.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { FieldPath } from "./field-path.ts";
import { type ReadingOptions, requiredField, UnknownOrder } from "./json-lines.ts";
import type { JsonLine } from "./json-line.ts";
import { mergeKeyOf } from "./merge-key.ts";

export type Evidence =
  | { readonly kind: "interval"; readonly start: string; readonly end: string }
  /** `skew` is in nanoseconds if it `hasUnit`, and otherwise in the unit of the field. */
  | { readonly kind: "skew"; readonly field: string; readonly skew: number; readonly hasUnit: boolean }
  | { readonly kind: "vector-clock"; readonly field: string };

/**
 * A time with a skew is an interval of that length. With a vector clock, `start` and `end` are the sum of its counts.
 */
export interface Moment {
  readonly start: number;
  readonly end: number;
  readonly clock: readonly number[] | undefined;
}

/** Whether the evidence says that `one` took place before `other`. Intervals that touch say nothing. */
export function precedes(one: Moment, other: Moment): boolean {
  if (one.end >= other.start) return false;
  return one.clock === undefined || isAtMost(one.clock, other.clock ?? []);
}

export function isAtMost(one: readonly number[], other: readonly number[]): boolean {
  return one.every((count, index) => count <= (other[index] ?? 0));
}

const nodeFields = new Map<string, FieldPath>();

/** Returns the node or thread of a line. Throws if `field` is given, and the line lacks it. */
export function nodeOf(line: JsonLine, field: string | undefined): string | undefined {
  const path = nodeFields.get(field ?? "node") ?? new FieldPath(field ?? "node");
  nodeFields.set(path.text, path);
  if (field !== undefined) requiredField(line, path, "--node-field");
  const node = path.exactlyIn(line.logged, line.text);
  return node === undefined
    ? undefined
    : typeof node === "object"
      ? JSON.stringify(path.in(line.logged))
      : String(node);
}

/** Returns the outermost names of the fields that order the lines. */
export function evidenceFields(
  options: ReadingOptions & { readonly evidence?: Evidence | undefined },
): readonly string[] {
  const { evidence, mergeBy, nodeField } = options;
  const paths = [
    mergeBy,
    nodeField,
    ...(evidence?.kind === "interval" ? [evidence.start, evidence.end] : [evidence?.field]),
  ];
  return paths.flatMap((path) => (path === undefined ? [] : [path, path.split(/[.[]/)[0] ?? ""]));
}

/** All lines of a run need the same reader, because times count from that of the first line. */
export class MomentReader {
  readonly #evidence: Evidence;
  readonly #first: FieldPath;
  readonly #second: FieldPath;
  readonly #flag: string;
  /** A number cannot hold the nanoseconds since 1970. */
  #origin: { readonly kind: string; readonly exact: bigint; readonly rounded: number } | undefined;
  /** The position of each node in a vector clock. */
  readonly #positions = new Map<string, number>();

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
    this.#first = new FieldPath(evidence.kind === "interval" ? evidence.start : evidence.field);
    this.#second = evidence.kind === "interval" ? new FieldPath(evidence.end) : this.#first;
    this.#flag = evidence.kind === "skew" ? "--merge-by" : `--${evidence.kind}`;
  }

  /** Throws `TraceFault`, `UnknownOrder`, and `INVALID_ARGUMENT` for a missing field. */
  of(line: JsonLine): Moment {
    const evidence = this.#evidence;
    if (evidence.kind === "vector-clock") return this.#clockOf(line);
    const start = this.#timeOf(line, this.#first);
    if (evidence.kind === "skew") {
      if (evidence.skew > 0 && evidence.hasUnit === (this.#origin?.kind === "number"))
        throw wrongUnit(evidence.hasUnit, evidence.field);
      const end = start + evidence.skew;
      // The sum of two fractions may be rounded down, so that intervals which touch would seem apart.
      return {
        start,
        end: Number.isInteger(end) || evidence.skew === 0 ? end : end + Math.abs(end) * Number.EPSILON,
        clock: undefined,
      };
    }
    const end = this.#timeOf(line, this.#second);
    if (end >= start) return { start, end, clock: undefined };
    const what = `${evidence.end} is less than ${evidence.start}`;
    throw new UnknownOrder(line, what, "Name the start first. Take both from a clock that never goes back.");
  }

  #timeOf(line: JsonLine, field: FieldPath): number {
    const value = requiredField(line, field, this.#flag);
    if (
      typeof value === "number" &&
      this.#origin?.rounded === 0 &&
      this.#origin.kind === "number" &&
      Math.abs(value) <= Number.MAX_SAFE_INTEGER
    )
      return value;
    // Protobuf and OpenTelemetry write integers of 64 bits as strings.
    const exact =
      typeof value === "string" && /^-?\d+$/.test(value) ? BigInt(value) : field.exactlyIn(line.logged, line.text);
    const key = typeof exact === "string" ? mergeKeyOf(exact, field, line.text) : undefined;
    const [kind, time] =
      key !== undefined && "fraction" in key
        ? [key.kind, BigInt(key.value * 2) * 500_000_000n + BigInt(key.fraction.slice(0, 9).padEnd(9, "0"))]
        : ["number", exact];
    const origin = (this.#origin ??= {
      kind,
      exact: typeof time === "bigint" ? time : 0n,
      rounded: typeof time === "bigint" ? Number(time) : 0,
    });
    if (kind === origin.kind && typeof time === "bigint") return Number(time - origin.exact);
    if (kind === origin.kind && typeof time === "number") return time - origin.rounded;
    const what = `${field.text} is ${JSON.stringify(value)}, which cannot be ordered with the other lines`;
    const next = "Use one kind in all lines: a number, a valid time with a zone, or one without a zone.";
    throw new TraceFault("TRACE_INVALID", line.file, line.line, what, next);
  }

  #clockOf(line: JsonLine): Moment {
    const value = requiredField(line, this.#first, this.#flag);
    const entries = typeof value === "object" && value !== null ? Object.entries(value) : undefined;
    if (entries?.every(([, count]) => Number.isSafeInteger(count) && count >= 0) !== true) {
      const what = `${this.#first.text} is ${JSON.stringify(value)}, which is no vector clock`;
      throw new TraceFault(
        "TRACE_INVALID",
        line.file,
        line.line,
        what,
        'Write a count for each node, as {"n1": 3, "n2": 1} or [3, 1].',
      );
    }
    for (const [node] of entries) if (!this.#positions.has(node)) this.#positions.set(node, this.#positions.size);
    const clock = new Array<number>(this.#positions.size).fill(0);
    for (const [node, count] of entries) clock[this.#positions.get(node) ?? 0] = count as number;
    const sum = clock.reduce((total, count) => total + count, 0);
    return { start: sum, end: sum, clock };
  }
}

function wrongUnit(hasUnit: boolean, field: string): UserError {
  const what = hasUnit
    ? `${field} is a number, whose unit is not known`
    : `${field} is a time, so the skew needs a unit`;
  const next = hasUnit
    ? "Give the skew as a number in the unit of that field."
    : "Give it as 5ms, or with ns, us or s.";
  return new UserError("INVALID_ARGUMENT", what, { next });
}
