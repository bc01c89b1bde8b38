/** Reads the rows of a group: those of its file, merged with newer ones from the database. */

import { present } from "../../base/assert.ts";
import { RowPage, rowsPerPage } from "./row-page.ts";
import type { RowWalk, WalkPosition } from "./row-walk.ts";

/** Reads pages from one source and remembers how many rows of the current page were used. */
class Reading {
  readonly #walk: RowWalk<unknown>;
  #page: RowPage | null = null;
  from = 0;
  /** Position of the source before it read `page`. */
  #before: WalkPosition;
  #isAtEnd = false;

  constructor(walk: RowWalk<unknown>) {
    this.#walk = walk;
    this.#before = walk.position;
  }

  /** Returns the current page, whose rows from `from` on are not used yet; null at the end. */
  async left(): Promise<RowPage | null> {
    while (!this.#isAtEnd && this.from >= (this.#page?.length ?? 0)) {
      const skipped = this.#page === null ? this.from : 0;
      this.#before = this.#walk.position;
      this.#page = await this.#walk.next();
      this.#isAtEnd = this.#page === null;
      this.from = skipped;
    }
    return this.#isAtEnd ? null : this.#page;
  }

  get position(): ReadingPosition {
    return { before: this.#before, from: this.from };
  }

  set position({ before, from }: ReadingPosition) {
    this.#walk.position = before;
    this.#before = before;
    this.#page = null;
    this.#isAtEnd = false;
    this.from = from;
  }
}

interface ReadingPosition {
  readonly before: WalkPosition;
  readonly from: number;
}

/** A position between two merged pages. */
export interface MergedPosition {
  readonly stored: ReadingPosition;
  readonly changed: ReadingPosition;
}

/** The rows of a page from `from` up to, but without, `to`. */
interface RowRange {
  readonly page: RowPage;
  readonly from: number;
  to: number;
}

export class MergedRows {
  readonly #stored: Reading;
  readonly #changed: Reading;

  /** Rows in `changed` replace those in `stored` with the same key. */
  constructor(stored: RowWalk<unknown>, changed: RowWalk<unknown>) {
    this.#stored = new Reading(stored);
    this.#changed = new Reading(changed);
  }

  get position(): MergedPosition {
    return { stored: this.#stored.position, changed: this.#changed.position };
  }

  set position({ stored, changed }: MergedPosition) {
    this.#stored.position = stored;
    this.#changed.position = changed;
  }

  /** Returns the next rows in key order, each once; null at the end. */
  async next(): Promise<RowPage | null> {
    for (;;) {
      const [stored, changed] = await Promise.all([this.#stored.left(), this.#changed.left()]);
      if (stored === null && changed === null) return null;
      const old = stored === null ? null : { page: stored, from: this.#stored.from, to: stored.length };
      const recent = changed === null ? null : { page: changed, from: this.#changed.from, to: changed.length };
      if (old !== null && recent !== null) limitToPage(old, recent);
      this.#stored.from = old?.to ?? 0;
      this.#changed.from = recent?.to ?? 0;
      const page = merge(old, recent);
      if (page !== null) return page;
    }
  }
}

/** Shortens both ranges so that all later rows have higher keys, and both together are at most one page. */
function limitToPage(one: RowRange, other: RowRange): void {
  if (one.page.compare(one.to - 1, other.page, other.to - 1) > 0) one.to = firstFrom(one, other.page, other.to - 1, 1);
  else other.to = firstFrom(other, one.page, one.to - 1, 1);
  while (one.to - one.from + other.to - other.from > rowsPerPage) {
    const [longer, shorter] = one.to - one.from >= other.to - other.from ? [one, other] : [other, one];
    longer.to = (longer.from + longer.to) >> 1;
    shorter.to = firstFrom(shorter, longer.page, longer.to - 1, 1);
  }
}

/**
 * Returns the index of the first row in the range that is not before the given row of the other page; with `least` 1,
 * of the first that is after it. Searches from the beginning with growing steps.
 */
function firstFrom({ page, from, to }: RowRange, other: RowPage, row: number, least: 0 | 1): number {
  let low = from;
  let step = 1;
  while (low + step <= to && page.compare(low + step - 1, other, row) < least) {
    low += step;
    step *= 2;
  }
  let high = Math.min(to, low + step - 1);
  while (low < high) {
    const middle = (low + high) >> 1;
    if (page.compare(middle, other, row) < least) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Merges both ranges to a page, without deleted rows; null if no rows remain. */
function merge(old: RowRange | null, recent: RowRange | null): RowPage | null {
  if (recent === null || recent.to === recent.from)
    return old === null || old.to === old.from ? null : old.page.between(old.from, old.to);
  const ranges: RowRange[] = [];
  const add = (page: RowPage, from: number, to: number): void => {
    const last = ranges.at(-1);
    if (last?.page === page && last.to === from) last.to = to;
    else if (to > from) ranges.push({ page, from, to });
  };
  let at = old?.from ?? 0;
  const { page: changes, from, to } = recent;
  for (let row = from; row < to; row += 1) {
    if (old !== null) {
      const next = firstFrom({ ...old, from: at }, changes, row, 0);
      add(old.page, at, next);
      at = next < old.to && old.page.compare(next, changes, row) === 0 ? next + 1 : next;
    }
    if (!changes.isGone(row)) add(changes, row, row + 1);
  }
  if (old !== null) add(old.page, at, old.to);
  const [only] = ranges;
  if (only === undefined) return null;
  if (ranges.length === 1) return only.page.between(only.from, only.to);
  return present(
    RowPage.of(Buffer.concat(ranges.map(({ page, from, to }) => page.packed(from, to)))),
    "ranges of pages make a page",
  );
}
