import { describe, expect, test } from "vitest";
import { Table } from "../../../../src/core/state-machine/tables/table.ts";
import { PendingWrite, type StartedWrite } from "../../../../src/core/member/pending-write.ts";
import type { PersistEffect } from "../../../../src/core/raft/event.ts";
import type { AppliedState } from "../../../../src/log-store/storage.ts";
import { entry, voters } from "../raft/member.ts";

const applied = (index: number): AppliedState => ({
  index,
  term: 1,
  configuration: voters("a"),
  configurationIndex: 1,
});
const persist = (sequence: number, rest: Partial<PersistEffect>): PersistEffect => {
  return { kind: "persist", sequence, hardState: null, truncateFrom: null, entries: [], snapshot: null, ...rest };
};
const texts = () =>
  new Table<string>(
    "kv",
    { encode: (text) => text, decode: (_, text) => text, hash: () => undefined },
    { low: 0, high: 0 },
  );
/** Makes a new row that can be written to disk. */
const row = (key: string, text: string) => {
  const change = texts().set(key, text);
  change.release();
  return change;
};
const put = (key: string, value: string | null) => ({ table: "kv", key, value });
const rowsOf = ({ write }: StartedWrite) => [...(write.rows ?? [])];
const pending = () => new PendingWrite("meta", { maxRows: 2, maxDelayMs: 100 });

describe("a pending write", () => {
  test("is merged: truncated entries are dropped, or deleted on disk if they were written", () => {
    const write = pending();
    write.addPersist(persist(1, { entries: [entry(5, 1), entry(6, 1)] }), null);
    write.addPersist(persist(2, { truncateFrom: 6, entries: [entry(6, 2)] }), null);
    write.addPersist(
      persist(3, { truncateFrom: 4, entries: [entry(4, 3)], hardState: { currentTerm: 3, votedFor: null } }),
      null,
    );
    const { write: taken, sequence } = write.startWrite(null, 0);
    expect(sequence).toBe(3);
    expect(taken).toMatchObject({ truncateFrom: 4, hardState: { currentTerm: 3 } });
    expect(taken.entries?.map(({ index, term }) => [index, term])).toEqual([[4, 3]]);
    expect(taken.rows).toBeUndefined();
  });

  test("collects rows longer if writing them takes longer, up to a limit", () => {
    const write = new PendingWrite("meta", { maxRows: 65_536, maxDelayMs: 500 });
    const x = row("x", "1");
    const times: number[] = [];
    for (let nowMs = 0; times.length < 6; nowMs += 10) {
      write.addRows([x], nowMs);
      if (!write.areRowsDue(nowMs)) continue;
      write.written(write.startRows(applied(nowMs), nowMs), nowMs + (times.length < 3 ? 50 : 900));
      times.push(nowMs);
    }
    const waits = times.slice(1).map((time, at) => time - (times[at] as number));
    expect(waits).toEqual([1_630, 1_630, 1_630, 10_010, 10_010]);
  });

  test("takes rows during a write of the log, but not during a write of rows, nor before their entries are written", () => {
    const write = pending();
    const x = row("x", "1");
    write.addRows([x], 0);
    write.addPersist(persist(1, { entries: [entry(7, 1)] }), null);
    expect(write.areRowsDue(100)).toBe(false);
    const log = write.startWrite(null, 100);
    expect(write.areRowsDue(100)).toBe(true);
    const rows = write.startRows(applied(7), 100);
    write.addRows([x], 101);
    expect(write.areRowsDue(900)).toBe(false);
    write.written(log, 900);
    expect(write.areRowsDue(900)).toBe(false);
    write.written(rows, 900);
    expect([write.areRowsDue(1_500), write.areRowsDue(2_200)]).toEqual([false, true]);
  });

  test("writes rows at once if somebody waits for them", () => {
    const write = pending();
    write.addRows([row("x", "1")], 0);
    expect(write.areRowsDue(1)).toBe(false);
    write.writeRowsNow();
    expect(write.areRowsDue(1)).toBe(true);
  });

  test("collects rows, and keeps the last value of each", () => {
    const write = pending();
    const table = texts();
    write.addRows([table.set("x", "1")], 0);
    write.addRows([table.set("x", "2")], 50);
    expect([write.areRowsDue(60), write.areRowsDue(100)]).toEqual([false, true]);
    const taken = write.startRows(applied(7), 100);
    expect(taken).toMatchObject({ rowsIndex: 7, write: { applied: { index: 7 } } });
    expect(rowsOf(taken)).toEqual([put("x", "2")]);
    expect(write.areRowsDue(1_000)).toBe(false);
  });

  test("writes rows with the values that they had when they were taken", () => {
    const write = pending();
    const table = texts();
    write.addRows(
      [table.set("changed", "1"), table.set("gone", "1"), table.set("same", "1"), table.set("later", "1")],
      0,
    );
    const taken = write.startRows(applied(7), 100);
    write.addRows([table.set("changed", "2"), table.delete("gone"), table.set("gone", "3")], 101);
    const rows: unknown[] = [];
    for (const one of taken.write.rows ?? []) {
      rows.push(one);
      if (one.key === "same") write.addRows([table.set("same", "2"), table.set("later", "2")], 102);
    }
    expect(rows).toEqual(["changed", "gone", "same", "later"].map((key) => put(key, "1")));
    write.written(taken, 103);
    const next = [put("changed", "2"), put("gone", null), put("gone", "3"), put("same", "2"), put("later", "2")];
    expect(rowsOf(write.startRows(applied(8), 9_000))).toEqual(next);
  });

  test("writes rows twice that are taken twice, each time with their values at that time", () => {
    const write = pending();
    const table = texts();
    write.addRows([table.set("x", "1")], 0);
    const first = write.startRows(applied(7), 100);
    write.addRows([table.set("x", "2")], 101);
    const second = write.startRows(applied(8), 200);
    write.addRows([table.set("x", "3")], 201);
    expect([rowsOf(second), rowsOf(first)]).toEqual([[put("x", "2")], [put("x", "1")]]);
    expect(() => rowsOf(first)).toThrow("they are read once");
  });

  test("deletes a row on disk only if it may be there", () => {
    const write = pending();
    const table = texts();
    table.load("old", "1");
    table.load("reborn", "1");
    write.addRows([table.set("brief", "1"), table.delete("brief"), table.delete("old")], 0);
    write.addRows([table.delete("reborn"), table.set("reborn", "2"), table.delete("reborn")], 0);
    expect(rowsOf(write.startRows(applied(7), 100))).toEqual([put("old", null), put("reborn", null)]);
    write.addRows([table.set("late", "1")], 200);
    write.startRows(applied(8), 300);
    write.addRows([table.delete("late")], 400);
    expect(rowsOf(write.startRows(applied(9), 500))).toEqual([put("late", null)]);
  });

  test("writes rows before a restart would have to apply too many entries", () => {
    const write = new PendingWrite("meta", { maxRows: 100, maxDelayMs: 100, maxBytes: 100 });
    const log = (sequence: number, from: number, to: number) => {
      write.addPersist(
        persist(sequence, { entries: Array.from({ length: to - from + 1 }, (_, at) => entry(from + at, 1)) }),
        null,
      );
      write.written(write.startWrite(null, 0), 0);
      write.addRows([row("x", "y")], 0);
    };
    log(1, 1, 1);
    expect(write.areRowsDue(1)).toBe(false);
    log(2, 2, 6);
    expect(write.areRowsDue(1)).toBe(true);
    write.written(write.startRows(applied(6), 1), 1);
    log(3, 7, 7);
    expect(write.areRowsDue(2)).toBe(false);
  });

  test("replaces everything by a snapshot; what was applied after it is in the rows, not in the log", () => {
    const write = pending();
    write.addPersist(persist(1, { entries: [entry(3, 1)] }), null);
    write.addRows([row("old", "1")], 0);
    write.addTrim(2);
    write.addPersist(
      persist(2, { snapshot: { index: 9, term: 1, configuration: voters("a"), configurationIndex: 1 } }),
      "token",
    );
    write.addPersist(persist(3, { entries: [entry(10, 1), entry(11, 1), entry(12, 1)] }), null);
    write.addRows([row("new", "1")], 0);
    const { write: taken, rowsIndex } = write.startWrite(applied(11), 0);
    expect(taken).toMatchObject({ replace: true, stagedSnapshot: "token", applied: { index: 11 } });
    expect([...(taken.rows ?? [])]).toEqual([put("new", "1")]);
    expect(taken.entries?.map(({ index }) => index)).toEqual([12]);
    expect([taken.trimTo, rowsIndex]).toEqual([undefined, 11]);
  });
});

test("a vote and the entries before a conflict stay in a write that later changes join", () => {
  const write = pending();
  const hardState = { currentTerm: 2, votedFor: "b" };
  write.addPersist(persist(1, { hardState, entries: [entry(5, 1), entry(6, 1)] }), null);
  write.addPersist(persist(2, { truncateFrom: 6, entries: [entry(6, 2)] }), null);
  expect(write.startWrite(null, 0).write).toEqual({ group: "meta", hardState, entries: [entry(5, 1), entry(6, 2)] });
});

test("rows are due with the last row that may wait, and the highest trim goes with the next write of the log", () => {
  const write = pending();
  write.addRows([row("x", "1")], 10);
  expect([write.areRowsDue(10), write.rowsDueMs]).toEqual([false, 110]);
  write.addRows([row("y", "1")], 10);
  expect(write.areRowsDue(10)).toBe(true);
  write.addTrim(5);
  write.addTrim(3);
  write.addPersist(persist(1, { entries: [entry(7, 1)] }), null);
  expect(write.startWrite(null, 10).write.trimTo).toBe(5);
});
