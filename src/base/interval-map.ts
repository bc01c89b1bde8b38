/**
 * Map from log indexes to values that many consecutive indexes share, such as the term of entries or the buffer that
 * contains them.
 */

import { present } from "./assert.ts";

interface Interval<T> {
  readonly from: number;
  readonly value: T;
}

/** Stores one value for each interval of indexes with the same value. */
export class IntervalMap<T> {
  /** Ascending. */
  #intervals: Interval<T>[] = [];

  /** Sets `value` from `index` on. `index` must be larger than all indexes that were added before. */
  add(index: number, value: T): void {
    if (this.#intervals.at(-1)?.value !== value) this.#intervals.push({ from: index, value });
  }

  /** Returns the value at `index`. The index must have been added, and neither cut off nor forgotten. */
  at(index: number): T {
    const list = this.#intervals;
    let low = 0;
    let high = list.length - 1;
    // Most lookups are for the last interval.
    if ((list[high]?.from ?? 0) <= index) low = high;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((list[middle] as Interval<T>).from <= index) low = middle;
      else high = middle - 1;
    }
    return present(list[low], "an index that was added has a value").value;
  }

  /** Removes `index` and all indexes after it. */
  cutFrom(index: number): void {
    while ((this.#intervals.at(-1)?.from ?? -1) >= index) this.#intervals.pop();
  }

  /** Removes the intervals that contain only indexes below `index`. */
  forgetBelow(index: number): void {
    let gone = 0;
    while ((this.#intervals[gone + 1]?.from ?? Infinity) <= index) gone += 1;
    if (gone > 0) this.#intervals.splice(0, gone);
  }
}
