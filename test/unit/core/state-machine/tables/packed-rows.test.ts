/** A state with packed rows must behave like one without them, whatever operations follow (row S7). */

import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { Packing } from "../../../../../src/core/state-machine/tables/packing.ts";
import { kvList } from "../../../../../src/core/state-machine/state/query.ts";
import { digest, rowsOf, StateLoader } from "../../../../../src/core/state-machine/state/state.ts";
import { receivedPage } from "../../../../../src/log-store/rows/row-page.ts";
import type { Row } from "../../../../../src/log-store/storage.ts";
import { packedPage } from "../../../log-store/packed-page.ts";
import { StateLog } from "../state-log.ts";

/** Restarts the log with `perPage` packed rows per page. */
function repacked(log: StateLog, perPage: number): StateLog {
  const rows = [...rowsOf(log.state)] as Row[];
  const loader = new StateLoader();
  for (let at = 0; at < rows.length; at += perPage)
    loader.addPacked(receivedPage("g", packedPage("g", rows.slice(at, at + perPage))));
  const again = new StateLog(loader.finish());
  for (const [key, row] of log.rows) again.rows.set(key, row);
  again.index = log.index;
  again.timeMs = log.timeMs;
  return again;
}

const key = fc.nat({ max: 700 }).map((number) => `/${number % 9}/${number}${number % 50 === 0 ? "é" : ""}`);
const value = fc.constantFrom("", "plain", 'a "quote"', "back\\slash", "ünicode", "line\n", "x".repeat(99));
const change: fc.Arbitrary<Command> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("kv-put" as const), key, value }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("kv-put-if-absent" as const), key, value }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("kv-delete" as const), key }) },
);

test("packed rows are read, changed, deleted and listed like others", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 800 }),
      fc.array(change, { maxLength: 60 }),
      fc.nat({ max: 700 }),
      (perPage, changes, present) => {
        const log = StateLog.started();
        for (let number = 0; number < present; number += 1)
          log.run({ kind: "kv-put", key: `/${number % 9}/${number}`, value: number % 7 === 0 ? '{"json":1}' : "v" });
        const packed = repacked(log, perPage);
        expect(digest(packed.state)).toBe(digest(log.state));
        expect(packed.state.lastIndex).toBe(log.state.lastIndex);
        for (const one of changes) {
          expect(packed.run(one)).toEqual(log.run(one));
          expect(packed.state.kv.size).toBe(log.state.kv.size);
        }
        expect(digest(packed.state)).toBe(digest(log.state));
        expect(kvList(packed.state, "/3", 1_000)).toEqual(kvList(log.state, "/3", 1_000));
        expect([...packed.state.kvKeys.from("")]).toEqual([...log.state.kvKeys.from("")]);
        expect([...rowsOf(packed.state)]).toEqual([...rowsOf(log.state)]);
      },
    ),
    { numRuns: 30 },
  );
});

test("rows that are packed during writes are read, changed, deleted and listed like others", async () => {
  const step = fc.oneof({ weight: 9, arbitrary: change }, { weight: 1, arbitrary: fc.constant("tick" as const) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), fc.nat({ max: 700 }), fc.boolean(), (steps, present, isLoaded) => {
      const log = StateLog.started();
      for (let number = 0; number < present; number += 1)
        log.run({ kind: "kv-put", key: `/${number % 9}/${number}`, value: "v" });
      const packed = repacked(log, isLoaded ? 100 : Infinity);
      const packing = new Packing(0);
      for (const one of steps) {
        if (one === "tick") packing.tick(packed.state, packed.state.lastIndex);
        else expect(packed.run(one)).toEqual(log.run(one));
        expect(packed.state.kv.size).toBe(log.state.kv.size);
      }
      expect(digest(packed.state)).toBe(digest(log.state));
      expect(kvList(packed.state, "/3", 1_000)).toEqual(kvList(log.state, "/3", 1_000));
      expect([...packed.state.kvKeys.from("")]).toEqual([...log.state.kvKeys.from("")]);
      expect([...rowsOf(packed.state)]).toEqual([...rowsOf(log.state)]);
    }),
    { numRuns: 60 },
  );
});

/** The number of rows of the tree that are stored as objects. */
const unpackedIn = (log: StateLog): number =>
  (log.state.kv as unknown as { readonly unpackedSize: number }).unpackedSize;

test("unused rows are packed, except if they are not on disk, long, or not ASCII", () => {
  const log = StateLog.started();
  const put = (name: string, text: string): void => void log.run({ kind: "kv-put", key: `/${name}`, value: text });
  for (let number = 0; number < 1000; number += 1) put(`old/${number}`, "v");
  const { lastIndex } = log.state;
  for (let number = 0; number < 100; number += 1) put(`new/${number}`, "v");
  const packing = new Packing(0);
  const pass = (index: number): void => {
    for (let tick = 0; tick < 20; tick += 1) packing.tick(log.state, index);
  };
  pass(lastIndex);
  expect(kvList(log.state, "/", 1_000).records).toHaveLength(1_000);
  expect(unpackedIn(log)).toBe(100);
  put("old/é", "v");
  put("old/long", "v".repeat(2_000));
  put("old/é2", "é");
  pass(log.state.lastIndex);
  expect(unpackedIn(log)).toBe(3);
});

test("no more rows are packed while packed rows are read often", () => {
  const log = StateLog.started();
  for (let number = 0; number < 1000; number += 1) log.run({ kind: "kv-put", key: `/${number}`, value: "v" });
  const packing = new Packing(0);
  for (let tick = 0; tick < 20; tick += 1) packing.tick(log.state, log.state.lastIndex);
  for (let round = 0; round < 10; round += 1) {
    for (let number = 0; number < 50; number += 1) log.state.kv.get(`/${round * 50 + number}`);
    packing.tick(log.state, log.state.lastIndex);
  }
  expect(unpackedIn(log)).toBe(500);
});

test("rows that cannot be packed and come in order are not sorted again: a million would stop the node for a second", () => {
  const loader = new StateLoader();
  loader.add(Array.from({ length: 5_000 }, (_, at) => ({ table: "kv", key: `/${10_000 + at}`, value: '[1,5,5,"é"]' })));
  const sort = vi.spyOn(Array.prototype, "sort");
  const { kvKeys } = loader.finish();
  const sorted = sort.mock.contexts.map((array) => (array as unknown[]).length);
  sort.mockRestore();
  expect(Math.max(0, ...sorted)).toBeLessThan(1_000);
  expect([...kvKeys.from("")]).toHaveLength(5_000);
});

test("invalid records and rows in the wrong order are refused when they are read", () => {
  const load =
    (...rows: Row[]) =>
    () => {
      const loader = new StateLoader();
      for (const row of rows) loader.addPacked(receivedPage("g", packedPage("g", [row])));
    };
  const row = (name: string, text: string): Row => ({ table: "kv", key: name, value: text });
  const good = '[1,2,3,"v"]';
  expect(load(row("a", good), row("b", good))).not.toThrow();
  for (const bad of ["", "[", '[1,2,3,"v"', '[1,2,3,"v"x]', '[1,2,3,"a"b"]', '[1,2,"v"]', '{"a":1}'])
    expect(load(row("a", bad)), bad).toThrow("cannot be read");
  expect(load(row("b", good), row("a", good))).toThrow("order of their keys");
  expect(load(row("a", good), row("a", good))).toThrow("each once");
});
