/** Rows to write to disk, sorted by key. */

import { expect, test } from "vitest";
import { StoredRow } from "../../../../src/core/state-machine/tables/row-change.ts";
import { ChangedRows } from "../../../../src/core/member/changed-rows.ts";

class NamedRow extends StoredRow {
  readonly table: string;
  readonly key: string;
  readonly isGone = false;
  text: string;

  constructor(table: string, key: string, text: string) {
    super();
    this.table = table;
    this.key = key;
    this.text = text;
  }

  get value(): string {
    return this.text;
  }

  change(text: string): void {
    this.willChange();
    this.text = text;
  }
}

const taken = (rows: readonly NamedRow[]): ChangedRows => {
  const changed = new ChangedRows();
  for (const row of rows) changed.add(row);
  return changed.close();
};
const textsOf = (rows: ChangedRows): readonly string[] =>
  [...rows].map(({ table, key, value }) => `${table} ${key} ${value}`);

test("changed rows are sorted in steps, and keep the values that they had when they were taken", () => {
  const count = 20_000;
  // 7919 and the count have no common divisor, so each key occurs once.
  const rows = Array.from(
    { length: count },
    (_, at) => new NamedRow(at % 3 === 0 ? "vm" : "kv", String(100_000 + ((at * 7919) % count)), `first ${at}`),
  );
  const expected = textsOf(taken(rows)).toSorted();
  const changed = taken(rows);
  const sorting = changed.arrange();
  let steps = 0;
  for (; sorting.next().done !== true; steps += 1) rows[steps * 100]?.change("changed meanwhile");
  expect(steps).toBeGreaterThan(10);
  expect(textsOf(changed)).toEqual(expected);
});

test("of two rows with the same key the later one counts", () => {
  const rows = Array.from(
    { length: 9_000 },
    (_, at) => new NamedRow("kv", String(at % 3_000), `${Math.floor(at / 3_000)}`),
  );
  const changed = taken(rows);
  expect([...changed.arrange()].length).toBeGreaterThan(0);
  const last = new Map([...changed].map(({ key, value }) => [key, value]));
  expect([last.size, new Set(last.values())]).toEqual([3_000, new Set(["2"])]);
});

test("without changes there are no rows", () => {
  const changed = taken([]);
  expect([[...changed.arrange()], textsOf(changed)]).toEqual([[], []]);
});
