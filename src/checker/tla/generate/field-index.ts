/**
 * Finds the records of a long sequence by the number in one field, as in `{n \in 1..Len(s) : s[n].index = k}`. A node
 * that catches up applies thousands of entries in one step, and the specification looks up the change of each.
 */

import { FiniteSet, Interval } from "../values/finite-set.ts";
import { Sequence } from "../values/sequence.ts";
import { FunctionValue, type SetValue, type Value } from "../values/value-kinds.ts";

/** The positions of the records, counted from 1, by the number in their field. */
type Positions = ReadonlyMap<number, readonly number[]>;

export class FieldIndex {
  readonly #field: string;
  /** Null for a sequence in which an element has no number in the field. */
  readonly #known = new WeakMap<Sequence, Positions | null>();

  constructor(field: string) {
    this.#field = field;
  }

  /** Returns the n of `set` with `records[n].field = wanted`, or undefined if the caller must test each n. */
  find(set: SetValue, records: Value, wanted: Value): SetValue | undefined {
    if (!(records instanceof Sequence) || typeof wanted !== "number") return undefined;
    if (!(set instanceof Interval) || set.low !== 1 || set.high !== records.size) return undefined;
    if (!this.#known.has(records)) this.#known.set(records, this.#positionsIn(records));
    const positions = this.#known.get(records);
    return positions ? FiniteSet.of(positions.get(wanted) ?? []) : undefined;
  }

  #positionsIn(records: Sequence): Positions | null {
    const positions = new Map<number, number[]>();
    for (const [at, record] of records.toArray().entries()) {
      const key = record instanceof FunctionValue ? record.get(this.#field) : undefined;
      if (typeof key !== "number") return null;
      const earlier = positions.get(key);
      if (earlier === undefined) positions.set(key, [at + 1]);
      else earlier.push(at + 1);
    }
    return positions;
  }
}
