/**
 * Rows of one table that are not in use, stored in packed form, in ASCII and ordered by key. They come from the disk or
 * from `packing.ts`. A million rows take a few thousand buffers instead of millions of objects, which would take
 * seconds to create and most of the memory of a node.
 */

import { assert } from "../../../base/assert.ts";
import { mergedPage, PackedPage, type PackedLine, type PackedPosition } from "./packed-page.ts";
import type { RowText } from "./row-change.ts";
import type { KeyRun } from "./sorted-keys.ts";

/**
 * Packed rows, ordered by table and key. `offsets` has four numbers for each row: the position of its text (table, NUL,
 * key, NUL, value), and the lengths of these three parts.
 */
export interface PackedRows {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  readonly length: number;
  /** True if each row comes after the previous one. */
  readonly isInOrder: boolean;
  /** Returns the rows from number `from` up to, but not including, `to`. */
  rows(from?: number, to?: number): readonly RowText[];
}

const keysPerRun = 256;

/** Returns the numbers of the first row of `table` and of the first row after the table. */
export function rowsOfTable(table: string, { bytes, offsets, length }: PackedRows): readonly [number, number] {
  const isOf = (row: number): boolean =>
    offsets[row * 4 + 1] === table.length &&
    bytes.toString("latin1", offsets[row * 4], (offsets[row * 4] as number) + table.length) === table;
  let from = 0;
  while (from < length && !isOf(from)) from += 1;
  let to = length;
  while (to > from && !isOf(to - 1)) to -= 1;
  return [from, to];
}

/** A merge that would copy more bytes than this is refused. */
const mostCopied = 1024 * 1024;

export class PackedTexts {
  readonly #pages: PackedPage[] = [];
  #size = 0;
  /**
   * The last key that was not found. A new key is searched twice: when its write is decided and when it is carried out.
   */
  #missed: string | null = null;

  /** Number of rows that were not taken out. */
  get size(): number {
    return this.#size;
  }

  /**
   * Adds the rows `from` to `to`, which must come after all rows that are present. Calls `each` with the position of
   * each row.
   */
  add(rows: PackedRows, from: number, to: number, each: (bytes: Buffer, position: PackedPosition) => void): void {
    const page = new PackedPage(rows.bytes, rows.offsets.subarray(from * 4, to * 4));
    const last = this.#pages.at(-1);
    const isBehind = last === undefined || page.compare(last.key(last.length - 1), 0) < 0;
    assert(isBehind && rows.isInOrder, "packed rows come in the order of their keys, each once");
    for (let row = 0; row < page.length; row += 1) each(page.bytes, page.position(row));
    this.#pages.push(page);
    this.#size += page.length;
    this.#missed = null;
  }

  has(key: string): boolean {
    return this.#find(key) !== undefined;
  }

  /** Removes a row and returns its key and text. */
  remove(key: string): readonly [string, string] | undefined {
    const found = this.#find(key);
    if (found === undefined) return undefined;
    found.page.remove(found.row);
    this.#size -= 1;
    return [found.page.key(found.row), found.page.text(found.row)];
  }

  /** Returns the text of a row without removing it. */
  peek(key: string): string | undefined {
    const found = this.#find(key);
    return found?.page.text(found.row);
  }

  /**
   * Adds rows, ordered by key, that are not present yet. They are merged with the rows between them into a new page.
   * Returns false, and adds nothing, if that would copy too much.
   */
  merge(added: readonly PackedLine[]): boolean {
    const first = added[0]?.key ?? "";
    const last = added.at(-1)?.key ?? "";
    const from = Math.max(0, this.#pageOf(first));
    const before: PackedPage[] = [];
    const between: PackedPage[] = [];
    const behind: PackedPage[] = [];
    let to = from;
    for (let page = this.#pages[to]; page !== undefined && page.first <= last; page = this.#pages[++to]) {
      const begin = page.rowFrom(first);
      const end = page.rowFrom(last, 1);
      if (begin > 0) before.push(page.part(0, begin));
      if (end > begin) between.push(page.part(begin, end));
      if (end < page.length) behind.push(page.part(end, page.length));
    }
    if (between.reduce((sum, page) => sum + page.textBytes, 0) > mostCopied) return false;
    this.#pages.splice(from, to - from, ...before, mergedPage(between, added), ...behind);
    this.#size += added.length;
    this.#missed = null;
    return true;
  }

  /** Returns the keys of the rows that were not taken out, in order. */
  *keys(): Generator<string> {
    for (const page of this.#pages)
      for (let row = 0; row < page.length; row += 1) if (!page.isRemoved(row)) yield page.key(row);
  }

  /** Returns the keys of all rows that were added, in order, including those of rows that were taken out. */
  *runs(): Generator<KeyRun> {
    for (const page of this.#pages) {
      for (let from = 0; from < page.length; from += keysPerRun) {
        const length = Math.min(keysPerRun, page.length - from);
        yield { first: page.key(from), all: () => Array.from({ length }, (_, at) => page.key(from + at)) };
      }
    }
  }

  /** Returns the last page that begins at or below `key`, or -1 if there is none. */
  #pageOf(key: string): number {
    let low = 0;
    let high = this.#pages.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#pages[middle] as PackedPage).first <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #find(key: string): { readonly page: PackedPage; readonly row: number } | undefined {
    if (key === this.#missed) return undefined;
    const page = this.#pages[this.#pageOf(key)];
    const row = page?.find(key) ?? -1;
    if (page !== undefined && row >= 0 && !page.isRemoved(row)) return { page, row };
    this.#missed = key;
    return undefined;
  }
}
