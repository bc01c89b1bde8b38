import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WatchCache, type EntryChanges } from "../../../../../src/core/state-machine/state/watch-cache.ts";
import { StateLog } from "../state-log.ts";

const roomy = { entries: 1_000, bytes: 1_000_000 };
const everything = (watchCache: WatchCache, since: number, prefix = "") =>
  watchCache.after(since, prefix, 1_000_000, Infinity);

function record(key: string, value: string, version: number, createdIndex: number, changedIndex: number) {
  return { key, value, version, createdIndex, changedIndex };
}

/** Returns the history of the changes that `log` applies. */
function watchCacheOf(log: StateLog, limits = roomy): WatchCache {
  const watchCache = new WatchCache(limits, log.index);
  const send = log.send.bind(log);
  log.send = (envelope) => {
    const applied = send(envelope);
    watchCache.append(log.index, applied.writes);
    return applied;
  };
  return watchCache;
}

test("each change is listed once, in order, with index and version, and a batch counts as one entry", () => {
  const log = StateLog.started();
  const watchCache = watchCacheOf(log);
  log.accept({ kind: "kv-put", key: "/a", value: "1" });
  log.accept({ kind: "kv-put", key: "/b", value: "2" });
  log.refuse({ kind: "kv-put-if-absent", key: "/a", value: "3" });
  log.accept({
    kind: "kv-batch",
    operations: [
      { kind: "kv-put", key: "/a", value: "4" },
      { kind: "kv-put", key: "/a", value: "5" },
      { kind: "kv-delete", key: "/b" },
      { kind: "kv-put", key: "/gone", value: "x" },
      { kind: "kv-delete", key: "/gone" },
    ],
  });
  log.accept({ kind: "kv-delete", key: "/a" });
  expect(everything(watchCache, 1)).toEqual({
    more: false,
    reached: 6,
    entries: [
      { index: 2, changes: [{ key: "/a", version: 1, record: record("/a", "1", 1, 2, 2) }] },
      { index: 3, changes: [{ key: "/b", version: 1, record: record("/b", "2", 1, 3, 3) }] },
      {
        index: 5,
        changes: [
          { key: "/a", version: 3, record: record("/a", "5", 3, 2, 5) },
          { key: "/b", version: 1, record: null },
        ],
      },
      { index: 6, changes: [{ key: "/a", version: 3, record: null }] },
    ],
  });
  expect(everything(watchCache, 3, "/b").entries).toEqual([
    { index: 5, changes: [{ key: "/b", version: 1, record: null }] },
  ]);
});

test("pages of any size together contain the whole history", async () => {
  const entry = fc.array(fc.constantFrom("/a", "/b/c", "/b/d"), { maxLength: 3 });
  await fc.assert(
    fc.property(
      fc.array(entry, { maxLength: 40 }),
      fc.constantFrom("", "/b", "/x"),
      fc.integer({ min: 1, max: 7 }),
      (entries, prefix, limit) => {
        const watchCache = new WatchCache(roomy, 5);
        const wanted: [number, string[]][] = [];
        for (const [at, keys] of entries.entries()) {
          const index = 6 + at;
          watchCache.append(
            index,
            keys.map((key) => ({ table: "kv", key, record: null, formerVersion: 1 })),
          );
          const hit = keys.filter((key) => key.startsWith(prefix));
          if (hit.length > 0) wanted.push([index, hit]);
        }
        const found: EntryChanges[] = [];
        let since = 5;
        for (let more = true; more;) {
          const page = watchCache.after(since, prefix, limit, Infinity);
          expect(page.reached).toBeGreaterThanOrEqual(since);
          found.push(...page.entries);
          ({ reached: since, more } = page);
        }
        expect(found.map(({ index, changes }) => [index, changes.map(({ key }) => key)])).toEqual(wanted);
        expect(since).toBe(5 + entries.length);
      },
    ),
  );
});

test("the history keeps its bounds in entries and bytes, and its floor shows what was deleted", () => {
  const put = (index: number, value: string) =>
    ({ table: "kv", key: "/k", formerVersion: 0, record: record("/k", value, 1, index, index) }) as const;
  const few = new WatchCache({ entries: 3, bytes: 1_000_000 }, 0);
  for (let index = 1; index <= 10_000; index += 1) few.append(index, [put(index, "v")]);
  expect(few.floor).toBe(9_997);
  expect(everything(few, 9_997).entries.map(({ index }) => index)).toEqual([9_998, 9_999, 10_000]);
  expect(() => everything(few, 9_996)).toThrow("what is not known cannot be read");

  const small = new WatchCache({ entries: 1_000, bytes: 5_000 }, 0);
  for (let index = 1; index <= 500; index += 1) {
    small.append(index, [put(index, "v".repeat(index * 3))]);
    expect(small.bytes).toBeLessThanOrEqual(5_000);
  }
  expect([small.floor, small.reached]).toEqual([497, 500]);
  small.append(501, [put(501, "v".repeat(6_000))]);
  expect([small.floor, small.bytes]).toEqual([501, 0]);
});

test("with lower limits the oldest changes are dropped at once, and with higher ones more are kept", () => {
  const watchCache = new WatchCache({ entries: 4, bytes: 1_000_000 }, 0);
  const put = (index: number): void =>
    watchCache.append(index, [
      { table: "kv", key: "/k", formerVersion: 0, record: record("/k", "v".repeat(1_000), 1, 1, index) },
    ]);
  for (let index = 1; index <= 6; index += 1) put(index);
  watchCache.limitTo({ entries: 3, bytes: 1_000_000 });
  expect(watchCache.floor).toBe(3);
  watchCache.limitTo({ entries: 5, bytes: 2_500 });
  expect(watchCache.floor).toBe(4);
  watchCache.limitTo({ entries: 5, bytes: 1_000_000 });
  for (let index = 7; index <= 10; index += 1) put(index);
  expect(watchCache.floor).toBe(5);
});

test("a page ends when it has enough bytes, but has at least one entry", () => {
  const watchCache = new WatchCache(roomy, 0);
  for (let index = 1; index <= 4; index += 1)
    watchCache.append(index, [
      { table: "kv", key: "/k", formerVersion: 0, record: record("/k", "v".repeat(1_000), 1, 1, index) },
    ]);
  const page = watchCache.after(0, "", 100, 1_500);
  expect([page.entries.length, page.reached, page.more]).toEqual([2, 2, true]);
  expect(watchCache.after(2, "", 100, 1).entries.length).toBe(1);
});

test("other entries raise the last index of the history, and a snapshot raises its floor", () => {
  const watchCache = new WatchCache(roomy, 0);
  watchCache.append(1, []);
  watchCache.append(2, [{ table: "kv", key: "/k", formerVersion: 1, record: null }]);
  watchCache.append(3, []);
  expect(everything(watchCache, 0)).toMatchObject({ reached: 3, more: false });
  watchCache.restart(90);
  expect([watchCache.floor, watchCache.reached, watchCache.bytes]).toEqual([90, 90, 0]);
  expect(everything(watchCache, 90)).toEqual({ entries: [], reached: 90, more: false });
});
