/** The limit for the size of the tree. */

import { fc, test as property } from "@fast-check/vitest";
import { beforeEach, expect, test } from "vitest";
import { treeLimitOf } from "../../../../../../src/core/state-machine/decisions/kv/tree-limit.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { emptyState, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { kvCodec, mostBytesOf } from "../../../../../../src/core/state-machine/tables/kv-row.ts";
import { recordOf } from "../../../../../../src/core/state-machine/tables/unread-value.ts";
import { create, StateLog, worker } from "../../state-log.ts";

const mib = 2 ** 20;
let log: StateLog;
const put = (key: string, bytes: number) => ({ kind: "kv-put", key, value: "x".repeat(bytes) }) as const;
const isAccepted = (command: Command) => log.run(command).ok;

function cluster(level: number): StateLog {
  const made = new StateLog(emptyState());
  made.accept({ kind: "cluster-init", clusterId: "c", level });
  return made;
}

beforeEach(() => void (log = cluster(5)));

test("a new cluster has a limit, and an upgraded one has none", () => {
  const upgraded = cluster(4);
  expect(treeLimitOf(upgraded.state)).toBe(0);
  upgraded.accept({ kind: "cluster-level", level: 5 });
  expect([treeLimitOf(log.state), treeLimitOf(upgraded.state)]).toEqual([2_048 * mib, 0]);
});

test("the tree is filled to the last byte, and then only does not grow", () => {
  log.accept({ kind: "tree-limit", limitMib: 1 });
  for (const key of ["/a", "/b"]) log.accept(put(key, mib / 2 - 514));
  expect(log.state.kv.bytes).toBe(mib);
  expect(log.run(put("/a", mib / 2 - 513))).toMatchObject({
    code: "NO_CAPACITY",
    message: expect.stringContaining("take 1.0 of 1 MiB, and this write needs 1 bytes more"),
  });
  const batch = (...operations: readonly object[]) => ({ kind: "kv-batch", operations }) as Command;
  expect(log.run(batch(put("/a", 1), put("/c", mib / 2)))).toMatchObject({
    code: "NO_CAPACITY",
    items: [{ outcome: "withheld" }, { outcome: "withheld" }],
  });
  log.accept(worker("n1"));
  log.accept(create("vm"));
  log.accept(batch(put("/c", 100), { kind: "kv-delete", key: "/a" }));
  expect(log.state.kv.bytes).toBe(mib / 2 + 614);
});

test("a limit below the size refuses only what makes it larger", () => {
  for (const key of ["/a", "/b", "/c", "/d"]) log.accept(put(key, 400_000));
  log.accept({ kind: "tree-limit", limitMib: 1 });
  expect([put("/a", 400_000), put("/a", 399_000), put("/a", 399_001), put("/e", 0)].map(isAccepted)).toEqual([
    true,
    true,
    false,
    false,
  ]);
  log.accept({ kind: "tree-limit", limitMib: 0 });
  log.accept(put("/e", 0));
});

const value = fc.oneof(fc.string({ maxLength: 200, size: "max" }), fc.string({ unit: "grapheme" }));

property.prop([fc.array(fc.tuple(fc.constantFrom("/a", "/bb", "/ccc"), fc.option(value)))])(
  "the size is the sum of the rows, also after a restart",
  (steps) => {
    log = cluster(5);
    for (const [key, text] of steps)
      log.run(text === null ? { kind: "kv-delete", key } : { kind: "kv-put", key, value: text });
    const { kv } = log.state;
    const sum = kv.keys().reduce((all, key) => all + 512 + key.length + Buffer.byteLength(kv.get(key)!.value), 0);
    expect([kv.bytes, stateFromRows(rowsOf(log.state)).kv.bytes]).toEqual([sum, sum]);
  },
);

property.prop([
  fc.oneof(
    fc.uint8Array(),
    value.map((text) => Buffer.from(text)),
  ),
])("a value has the same size in the log, as a string and packed", (bytes) => {
  const unread = recordOf("/k", 1, 2, 3, Buffer.from(bytes), 0, bytes.length);
  const record = kvCodec.decode("/k", kvCodec.encode(unread));
  expect(kvCodec.bytesOf(unread)).toBe(kvCodec.bytesOf(record));
  expect(Math.min(mostBytesOf(unread), mostBytesOf(record))).toBeGreaterThanOrEqual(kvCodec.bytesOf(record));
  const row = Buffer.from(`\0/k\0${kvCodec.encode(record)}`);
  const lanes = { low: 0, high: 0 };
  const position = { keyAt: 1, keyEnd: 3, valueEnd: row.length };
  if (kvCodec.hashPacked(lanes, lanes, row, position))
    expect(kvCodec.bytesOfPacked(row, position)).toBe(kvCodec.bytesOf(record));
});
