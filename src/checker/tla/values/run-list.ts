/**
 * Lists that are stored as runs of equal elements. The log of a cluster that has run for a year has billions of
 * entries, and nearly all of them are equal to their neighbours.
 */

import { equal } from "./equality.ts";
import { hashAfterRun } from "./rolling-hash.ts";
import type { Value } from "./value-kinds.ts";

/** `count` is at least 1. */
export type Run = readonly [count: number, value: Value];

/** From this number of elements on, operations work on runs, because a visit of each element would take too long. */
export const longSize = 1 << 16;

/** Appends a run to `runs`, or makes the last one longer. */
export function addRun(runs: Run[], count: number, value: Value): void {
  const last = runs.at(-1);
  if (last !== undefined && equal(last[1], value)) runs[runs.length - 1] = [last[0] + count, last[1]];
  else runs.push([count, value]);
}

export function sizeOfRuns(runs: readonly Run[]): number {
  return runs.reduce((size, [count]) => size + count, 0);
}

/** In both lists, neighbours must have different values. */
export function sameRuns(one: readonly Run[], other: readonly Run[]): boolean {
  return (
    one.length === other.length &&
    one.every(([count, value], at) => count === other[at]![0] && equal(value, other[at]![1]))
  );
}

/** Immutable. Neighbouring runs have different values. */
export class RunList {
  readonly length: number;
  /** `ends[i]` is the number of elements in the runs up to number i. */
  readonly #ends: readonly number[];
  readonly #values: readonly Value[];
  /** `hashes[i]` is the hash of all elements before run i. Computed on demand. */
  readonly #hashes: number[];

  private constructor(ends: readonly number[], values: readonly Value[], hashes: number[]) {
    this.length = ends.at(-1) ?? 0;
    this.#ends = ends;
    this.#values = values;
    this.#hashes = hashes;
  }

  static readonly empty = new RunList([], [], [0]);

  at(index: number): Value {
    return this.#values[this.#runAt(index)]!;
  }

  /** Returns the runs of the elements from `from` up to, but without, `to`. */
  runs(from: number, to: number): Run[] {
    const runs: Run[] = [];
    for (let run = this.#runAt(from), start = from; start < to; start = this.#ends[run++]!)
      runs.push([Math.min(to, this.#ends[run]!) - start, this.#values[run]!]);
    return runs;
  }

  extended(runs: readonly Run[]): RunList {
    const ends = [...this.#ends];
    const values = [...this.#values];
    for (const [count, value] of runs) {
      const end = (ends.at(-1) ?? 0) + count;
      if (values.length > 0 && equal(values.at(-1)!, value)) ends[ends.length - 1] = end;
      else {
        ends.push(end);
        values.push(value);
      }
    }
    return new RunList(ends, values, this.#hashesOfFirst(this.#ends.length));
  }

  /** Returns the first `length` elements. */
  prefix(length: number): RunList {
    if (length === this.length) return this;
    if (length === 0) return RunList.empty;
    const runs = this.#runAt(length - 1) + 1;
    const ends = [...this.#ends.slice(0, runs - 1), length];
    return new RunList(ends, this.#values.slice(0, runs), this.#hashesOfFirst(runs));
  }

  /** Returns the rolling hash of the first `end` elements. */
  hashUpTo(end: number): number {
    if (end === 0) return 0;
    const hashes = this.#hashes;
    const run = this.#runAt(end - 1);
    for (let i = hashes.length - 1; i < run; i++)
      hashes.push(hashAfterRun(hashes[i]!, this.#ends[i]! - this.#startOf(i), this.#values[i]!));
    return hashAfterRun(hashes[run]!, end - this.#startOf(run), this.#values[run]!);
  }

  /** Returns the known hashes before each of the first runs. They do not depend on the length of the last of these. */
  #hashesOfFirst(runs: number): number[] {
    return this.#hashes.slice(0, Math.max(1, runs));
  }

  #startOf(run: number): number {
    return run === 0 ? 0 : this.#ends[run - 1]!;
  }

  /** Returns the number of the run with the element at `index`. */
  #runAt(index: number): number {
    let low = 0;
    for (let high = this.#ends.length - 1; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#ends[middle]! > index) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
