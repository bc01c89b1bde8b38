/**
 * Set of changed rows that will be written to disk together, each with the value that it had when the set was closed.
 * Any work for each of 65,536 rows at that moment would block the node for 20 ms, and encoding their values for 100 ms.
 * So a value is encoded when it is written, or just before its row changes again.
 */

import { assert } from "../../base/assert.ts";
import type { Claim, RowChange, RowHolder, RowText } from "../state-machine/tables/row-change.ts";
import type { RowsToWrite } from "../../log-store/storage.ts";

/**
 * Number of rows that are sorted in one step, which takes 2 ms. The last step, which merges two halves of 65,536 rows,
 * takes three times as long.
 */
const firstRun = 2048;

export class ChangedRows implements RowsToWrite, RowHolder {
  readonly fresh: Claim = { holder: this, isStored: false };
  readonly stored: Claim = { holder: this, isStored: true };
  isClosed = false;
  /** Ordered by their first change, each row once, until `arrange` sorts them. */
  #rows: RowChange[] = [];
  /** Former values of rows that changed after the set was closed. */
  readonly #kept = new Map<RowChange, string | null>();
  #isRead = false;

  get size(): number {
    return this.#rows.length;
  }

  /** Adds a changed row. It may be in the set already. */
  add(row: RowChange): void {
    if (row.claim(this)) this.#rows.push(row);
  }

  /** Fixes the values: from here on, later changes do not affect what is written. */
  close(): this {
    this.isClosed = true;
    return this;
  }

  keep(row: RowChange): void {
    this.#kept.set(row, row.value);
  }

  *arrange(): Generator<void> {
    const rows = this.#rows;
    let runs: RowChange[][] = [];
    for (let from = 0; from < rows.length; from += firstRun) {
      runs.push(rows.slice(from, from + firstRun).sort(compare));
      yield;
    }
    while (runs.length > 1) {
      const merged: RowChange[][] = [];
      for (let at = 0; at < runs.length; at += 2) {
        merged.push(merge(runs[at] ?? [], runs[at + 1] ?? []));
        yield;
      }
      runs = merged;
    }
    this.#rows = runs[0] ?? [];
  }

  /**
   * Yields each row once, with its value. If two rows have the same key, the later one counts. Rows that were created
   * and deleted before they were ever stored are omitted. The set can be read only once.
   */
  *[Symbol.iterator](): Generator<RowText> {
    assert(this.isClosed && !this.#isRead, "rows are let go as they are read: they are read once");
    this.#isRead = true;
    for (const row of this.#rows) {
      const { table, key } = row;
      const kept = this.#kept.get(row);
      if (kept === undefined) {
        if (row.isGone && !row.isStored) continue;
        const { value } = row;
        row.release();
        yield { table, key, value };
      } else {
        this.#kept.delete(row);
        yield { table, key, value: kept };
      }
    }
  }
}

function compare(one: RowChange, other: RowChange): number {
  if (one.table !== other.table) return one.table < other.table ? -1 : 1;
  return one.key === other.key ? 0 : one.key < other.key ? -1 : 1;
}

/** Merges two sorted lists. For equal keys, the row of `one` comes first. */
function merge(one: readonly RowChange[], other: readonly RowChange[]): RowChange[] {
  const merged: RowChange[] = [];
  let left = 0;
  let right = 0;
  while (left < one.length && right < other.length) {
    const first = one[left] as RowChange;
    const second = other[right] as RowChange;
    if (compare(first, second) <= 0) {
      merged.push(first);
      left += 1;
    } else {
      merged.push(second);
      right += 1;
    }
  }
  return merged.concat(one.slice(left), other.slice(right));
}
