/**
 * Packs the row changes of one write as JSON texts, which SQLite parses itself. This needs one parameter instead of
 * five for each row.
 */

import { assert, present } from "../../base/assert.ts";
import { rowChecksum, rowSumModulus } from "../disk/checksum.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { tombstoneFlag, RowPage, rowsPerPage } from "./row-page.ts";
import type { Row, RowWrite } from "../storage.ts";

export interface PackedRows {
  /** `[[table, key, value, checksum], …]`, or null if there is none. */
  readonly puts: string | null;
  readonly putCount: number;
  readonly putSum: number;
  /** `[[table, key], …]`, or null if there is none. */
  readonly drops: string | null;
}

/** Approximate size of a page. */
const pageBytes = 1024 * 1024;

const nothing: PackedRows = { puts: null, putCount: 0, putSum: 0, drops: null };

/** Half of a surrogate pair cannot be stored as UTF-8: the disk would return a different string. */
function assertWellFormed(json: string): void {
  if (!json.includes("\\ud")) return;
  for (const text of (JSON.parse(json) as unknown[][]).flat()) {
    assert(typeof text !== "string" || !/\p{Surrogate}/u.test(text), "tables, keys and values are well-formed Unicode");
  }
}

/**
 * Packs changes. If a row changes twice, the later change counts. `hides`: the file of the group may contain the row,
 * so a deletion must be stored as a row with `tombstoneFlag`.
 */
export function packRows(group: GroupId, changes: readonly RowWrite[], hides: boolean): PackedRows {
  if (changes.length === 0) return nothing;
  const last = new Map<string, RowWrite>();
  for (const change of changes) last.set(`${change.table}\0${change.key}`, change);
  const puts: (readonly [string, string, string, number])[] = [];
  const drops: (readonly [string, string])[] = [];
  let putSum = 0;
  for (const { table, key, value } of last.values()) {
    if (value === null && !hides) {
      drops.push([table, key]);
      continue;
    }
    const sum = rowChecksum(group, table, key, value ?? "") + (value === null ? tombstoneFlag : 0);
    putSum = (putSum + sum) % rowSumModulus;
    puts.push([table, key, value ?? "", sum]);
  }
  const packed = { puts: JSON.stringify(puts), drops: JSON.stringify(drops) };
  assertWellFormed(packed.puts);
  assertWellFormed(packed.drops);
  return {
    puts: puts.length === 0 ? null : packed.puts,
    putCount: puts.length,
    putSum,
    drops: drops.length === 0 ? null : packed.drops,
  };
}

/** Packs rows as pages, in the given order. */
export function* packPages(group: GroupId, rows: Iterable<Row>): Generator<RowPage> {
  let page: Buffer[] = [];
  let bytes = 0;
  const finishPage = (): RowPage => {
    const packed = present(RowPage.of(Buffer.concat(page)), "packed rows are a page");
    page = [];
    bytes = 0;
    return packed;
  };
  for (const { table, key, value } of rows) {
    const text = `${table}\0${key}\0${value}`;
    assert(!/\p{Surrogate}/u.test(text), "tables, keys and values are well-formed Unicode");
    const row = Buffer.from(
      `${[table, key, value].map((part) => Buffer.byteLength(part)).join(" ")} ${rowChecksum(group, table, key, value)}\n${text}`,
    );
    if (page.length === rowsPerPage || (page.length > 0 && bytes + row.length > pageBytes)) yield finishPage();
    page.push(row);
    bytes += row.length;
  }
  if (page.length > 0) yield finishPage();
}
