/**
 * A page: many rows in one buffer. SQLite joins them on its own thread, so the event loop gets one buffer instead of an
 * object for each row.
 *
 * Format of a row: `lengths of table, key and value · checksum · newline · table · 0 · key · 0 · value`. The numbers
 * are decimal, with a space between them, and the bytes that the checksum covers are contiguous. Pages are sent and
 * stored in this format.
 */

import { isAscii } from "node:buffer";
import { crc32 } from "node:zlib";
import { present } from "../../base/assert.ts";
import { rowSumModulus } from "../disk/checksum.ts";
import { UserError } from "../../base/errors.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { rowsMatchChecksums } from "./page-checksum.ts";
import type { PackedRows, Row } from "../storage.ts";

/** Largest number of rows in a page. */
export const rowsPerPage = 4096;
/** Added to the checksum of a row that marks the deletion of a row in the file. Such a row has no value. */
export const tombstoneFlag = 2 ** 32;

const newline = 0x0a;
const blank = 0x20;
const zero = 0x30;
/** Numbers for each row in `offsets`. */
const perRow = 4;

/**
 * Buffers for parsing, before the number of rows is known. So a page from another node cannot cause large allocations.
 */
const foundOffsets = new Uint32Array(rowsPerPage * perRow);
const foundSums = new Uint32Array(rowsPerPage);
const foundGone = new Set<number>();
const none: ReadonlySet<number> = new Set();

/** A page with a valid structure. Its content is valid if `firstBroken` returns undefined. */
export class RowPage implements PackedRows {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  readonly #sums: Uint32Array;
  /** See `PackedRows`. */
  checksum: number | undefined;
  /** See `PackedRows`. A part of a page has none, because other parts may still be in use. */
  release: (() => void) | undefined;
  #order: boolean | undefined;
  /** Value of `checksum` when the rows were verified earlier, if known. */
  readonly #verified: number | undefined;
  /** Indexes of the rows that have `tombstoneFlag`. */
  readonly #gone: ReadonlySet<number>;

  private constructor(bytes: Buffer, count: number, verified?: number) {
    this.bytes = bytes;
    this.#verified = verified;
    this.offsets = foundOffsets.slice(0, count * perRow);
    this.#sums = foundSums.slice(0, count);
    this.#gone = foundGone.size === 0 ? none : new Set(foundGone);
  }

  /**
   * Parses a page. Returns undefined if the bytes are invalid, empty, or have more rows than a page may have.
   * `mayBeGone`: rows may have `tombstoneFlag`. `verified`: CRC-32 of the bytes at the same position whose rows were
   * verified earlier.
   */
  static of(bytes: Buffer, mayBeGone = false, verified?: number): RowPage | undefined {
    const count = findRows(bytes, mayBeGone);
    return count === 0 ? undefined : new RowPage(bytes, count, verified);
  }

  get length(): number {
    return this.#sums.length;
  }

  /** Table and key of the last row. */
  get end(): readonly [string, string] {
    const { table, key } = this.#row(this.length - 1, "utf8");
    return [table, key];
  }

  /**
   * True when the rows are in strictly ascending order. The result is cached, because both the storage and the
   * replicated state need it.
   */
  get isInOrder(): boolean {
    this.#order ??= this.#findOrder();
    return this.#order;
  }

  #findOrder(): boolean {
    for (let row = 1; row < this.length; row += 1) if (this.compare(row - 1, this, row) >= 0) return false;
    return true;
  }

  isGone(row: number): boolean {
    return this.#gone.size > 0 && this.#gone.has(row);
  }

  /** Returns `sum` plus the checksums of all rows. */
  addSums(sum: number): number {
    return this.#sums.reduce(
      (sums, one) => (sums + one) % rowSumModulus,
      (sum + this.#gone.size * tombstoneFlag) % rowSumModulus,
    );
  }

  /** Returns the first row with a wrong checksum. */
  firstBroken(group: GroupId): Row | undefined {
    const { bytes, offsets } = this;
    const sums = this.#sums;
    const groupSum = crc32(`${group}\0`);
    this.checksum ??= crc32(bytes);
    if (this.checksum === this.#verified) return undefined;
    if (rowsMatchChecksums(this, sums, groupSum, this.checksum)) return undefined;
    for (let at = 0; at < sums.length; at += 1) {
      if (crc32(bytes.subarray(offsets[at * perRow], this.#endOf(at)), groupSum) !== sums[at])
        return this.#row(at, "utf8");
    }
    return undefined;
  }

  /** Returns the rows from index `from` on: at least one, and as many as fit in `mostBytes`. */
  part(from: number, mostBytes: number): RowPage {
    const begin = this.#beginOf(from);
    let to = from + 1;
    while (to < this.length && this.#endOf(to) - begin <= mostBytes) to += 1;
    return this.between(from, to);
  }

  /** Returns the rows from index `from` up to, but without, `to`: at least one. */
  between(from: number, to: number): RowPage {
    if (to - from === this.length) return this;
    return present(RowPage.of(this.packed(from, to), this.#gone.size > 0), "a part of a page is a page");
  }

  /** Returns the same rows as bytes. */
  packed(from: number, to: number): Buffer {
    return this.bytes.subarray(this.#beginOf(from), this.#beginOf(to));
  }

  /**
   * Compares a row with one of another page by table and key. Negative if `row` comes first, 0 if the names are equal.
   */
  compare(row: number, page: RowPage, other: number): number {
    const at = row * perRow;
    const otherAt = other * perRow;
    const tables = compareBytes(
      this,
      this.offsets[at] as number,
      this.offsets[at + 1] as number,
      page,
      page.offsets[otherAt] as number,
      page.offsets[otherAt + 1] as number,
    );
    if (tables !== 0) return tables;
    return compareBytes(
      this,
      this.#keyAt(at),
      this.offsets[at + 2] as number,
      page,
      page.#keyAt(otherAt),
      page.offsets[otherAt + 2] as number,
    );
  }

  #keyAt(at: number): number {
    return (this.offsets[at] as number) + (this.offsets[at + 1] as number) + 1;
  }

  rows(from = 0, to = this.length): readonly Row[] {
    const encoding = isAscii(this.bytes) ? "latin1" : "utf8";
    return Array.from({ length: to - from }, (_, at) => this.#row(from + at, encoding));
  }

  [Symbol.iterator](): Iterator<Row> {
    return this.rows()[Symbol.iterator]();
  }

  #row(row: number, encoding: "latin1" | "utf8"): Row {
    const [at = 0, table = 0, key = 0] = this.offsets.subarray(row * perRow);
    const text = (from: number, to: number): string => this.bytes.toString(encoding, from, to);
    const valueAt = at + table + key + 2;
    return {
      table: text(at, at + table),
      key: text(at + table + 1, valueAt - 1),
      value: text(valueAt, this.#endOf(row)),
    };
  }

  #beginOf(row: number): number {
    return row === 0 ? 0 : this.#endOf(row - 1);
  }

  #endOf(row: number): number {
    const { offsets } = this;
    const at = row * perRow;
    return (
      (offsets[at] as number) +
      (offsets[at + 1] as number) +
      (offsets[at + 2] as number) +
      (offsets[at + 3] as number) +
      2
    );
  }
}

/** Compares bytes, as SQLite orders texts. For so few bytes, a call of native code takes longer than this loop. */
function compareBytes(
  { bytes }: RowPage,
  at: number,
  length: number,
  { bytes: others }: RowPage,
  otherAt: number,
  otherLength: number,
): number {
  const common = Math.min(length, otherLength);
  for (let index = 0; index < common; index += 1) {
    const difference = (bytes[at + index] as number) - (others[otherAt + index] as number);
    if (difference !== 0) return difference;
  }
  return length - otherLength;
}

/** Parses and verifies a page from another node. `checksum`: CRC-32 of its bytes, if it is known. */
export function receivedPage(group: GroupId, bytes: Buffer, checksum?: number): RowPage {
  const page = RowPage.of(bytes);
  if (page !== undefined) page.checksum = checksum;
  const broken = page?.firstBroken(group);
  if (page !== undefined && broken === undefined) return page;
  const what =
    broken === undefined
      ? "it contains data that is not a row"
      : `the checksum of row ${broken.key} of table ${broken.table} does not hold`;
  throw new UserError("FAILED", `the snapshot that was sent is damaged: ${what}`, { group });
}

/**
 * Parses the rows into `foundOffsets`, `foundSums` and `foundGone`. Returns their number; 0 if the bytes are not a
 * valid page.
 */
function findRows(bytes: Buffer, mayBeGone: boolean): number {
  const highestSum = mayBeGone ? 2 * tombstoneFlag : tombstoneFlag;
  let at = 0;
  let count = 0;
  foundGone.clear();
  for (; at < bytes.length; count += 1) {
    if (count === rowsPerPage) return 0;
    let end = 2;
    for (let part = 1; part <= perRow; part += 1) {
      let number = 0;
      const begin = at;
      let byte = bytes[at++] as number;
      for (; byte >= zero && byte <= zero + 9; byte = bytes[at++] as number) number = number * 10 + byte - zero;
      if (at - 1 === begin || byte !== (part < perRow ? blank : newline)) return 0;
      if (part < perRow) {
        foundOffsets[count * perRow + part] = number;
        end += number;
      } else if (number >= highestSum) return 0;
      else {
        if (number >= tombstoneFlag) foundGone.add(count);
        foundSums[count] = number;
      }
    }
    foundOffsets[count * perRow] = at;
    at += end;
  }
  return at === bytes.length ? count : 0;
}
