/** Values are copied from entries of the log before these are removed from memory. */

import { expect, test } from "vitest";
import { kvCodec, LeafRow } from "../../../../src/core/state-machine/tables/kv-row.ts";
import { UnreadRecord } from "../../../../src/core/state-machine/tables/unread-value.ts";
import { UnreadRows } from "../../../../src/core/member/unread-rows.ts";

const run = Buffer.from("firstsecondthird");

function write(row: LeafRow, index: number, start: number, end: number): void {
  row.record = new UnreadRecord(row.key, 1, 1, index, run, start, end);
}

test("rows whose entries leave the log are copied, and rows that were written again later stay in the log", () => {
  const [old, again] = ["/old", "/again"].map((key) => new LeafRow("kv", kvCodec, key)) as [LeafRow, LeafRow];
  const unread = new UnreadRows();
  write(old, 1, 0, 5);
  write(again, 1, 0, 5);
  unread.add([old, again], 1);
  for (let index = 2; index <= 1030; index += 1) {
    write(again, index, 5, 11);
    unread.add([again], index);
  }
  unread.leave(0);
  expect([old.liesInLog, again.liesInLog]).toEqual([true, true]);
  unread.leave(1029);
  expect([old.liesInLog, again.liesInLog]).toEqual([false, true]);
  expect([old.record?.value, again.record?.value]).toEqual(["first", "second"]);
  unread.leave(1030);
  expect([again.liesInLog, again.record?.value]).toEqual([false, "second"]);
});
