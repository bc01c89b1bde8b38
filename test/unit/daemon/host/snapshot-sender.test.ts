/** Interrupted snapshot transfers are resumed (row R5). */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { makeEntry } from "../../../../src/base/entry.ts";
import { SnapshotSender } from "../../../../src/daemon/host/snapshot-sender.ts";
import { openSqliteStorage } from "../../../../src/log-store/sqlite.ts";
import type { Row, Storage } from "../../../../src/log-store/storage.ts";
import type { SnapshotPage, SnapshotResume } from "../../../../src/transport/peers/transport.ts";

let directory = "";
let storage: Storage;
let sender: SnapshotSender;
let hurried = 0;
const rows: readonly Row[] = Array.from({ length: 40 }, (_, n) => ({
  table: "kv",
  key: `k${String(n).padStart(2, "0")}`,
  value: `${n} `.repeat(20_000),
}));
const member = { id: "a", name: "a", address: "127.0.0.1:1" };
const applied = { index: 1, term: 1, configuration: { voters: [member], learners: [] }, configurationIndex: 1 };

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "blixard-snapshots-"));
  storage = await openSqliteStorage({ directory });
  await storage.write([{ group: "g", entries: [makeEntry(1, 1, 0, "noop", new Uint8Array())], rows, applied }]);
  hurried = 0;
  sender = new SnapshotSender({ storage, writeRowsNow: () => void writeRows() }, () => 42);
});
/** Writes the requested rows to disk at the third call. */
async function writeRows(): Promise<void> {
  hurried += 1;
  if (hurried === 3)
    await storage.write([
      { group: "g", entries: [makeEntry(2, 1, 0, "noop", new Uint8Array())] },
      { group: "g", applied: { ...applied, index: 2 } },
    ]);
}
afterEach(async () => {
  await storage.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Reads at most `most` pages, then stops like a broken stream. */
async function receive(most: number, resume: SnapshotResume | null = null): Promise<readonly SnapshotPage[]> {
  const pages: SnapshotPage[] = [];
  for await (const page of sender.send("g", 1, resume)) {
    pages.push(page);
    if (pages.length === most) break;
  }
  return pages;
}

test("an interrupted snapshot continues after the last received page, with the state from its beginning", async () => {
  const begun = await receive(4);
  expect(begun.map(({ number, applied: head }) => [number, head === null])).toEqual([
    [1, false],
    [2, true],
    [3, true],
    [4, true],
  ]);
  const snapshot = begun[0]?.snapshot ?? "";
  // Later changes must not affect the snapshot.
  await storage.write([
    {
      group: "g",
      rows: [
        { table: "kv", key: "k39", value: null },
        { table: "kv", key: "l", value: "new" },
      ],
      applied,
    },
  ]);
  // The fourth page was lost in transit.
  const rest = await receive(Infinity, { snapshot, received: 3 });
  expect(rest[0]).toMatchObject({ number: 4, applied: null, snapshot });
  expect(rest.at(-1)).toMatchObject({ last: true, rows: [] });
  expect([...begun.slice(0, 3), ...rest].flatMap((page) => page.rows)).toEqual(rows);
});

test("a new request for a snapshot ends the former stream, also if its sender has not noticed the interruption", async () => {
  const old = sender.send("g", 1, null)[Symbol.asyncIterator]();
  const { value: first } = await old.next();
  const snapshot = (first as SnapshotPage).snapshot ?? "";
  const rest = receive(Infinity, { snapshot, received: 1 });
  const late = await old.next();
  expect([...(first as SnapshotPage).rows, ...(await rest).flatMap((page) => page.rows)]).toEqual(rows);
  expect(late.done).toBe(true);
});

test("only a few snapshots are kept, and requests for others are refused", async () => {
  await expect(receive(1, { snapshot: "none", received: 1 })).rejects.toMatchObject({ code: "NOT_FOUND" });
  const names: string[] = [];
  for (let at = 0; at < 5; at++) names.push((await receive(2))[0]?.snapshot ?? "");
  await expect(receive(1, { snapshot: names[0] ?? "", received: 1 })).rejects.toMatchObject({ code: "NOT_FOUND" });
  await expect(receive(1, { snapshot: names[4] ?? "", received: 3 })).rejects.toMatchObject({ code: "NOT_FOUND" });
  expect((await receive(1, { snapshot: names[4] ?? "", received: 1 }))[0]).toMatchObject({ number: 2 });
});

test("a snapshot is complete, also while its rows are still being written to disk", async () => {
  for await (const page of sender.send("g", 2, null)) {
    expect(page.applied).toMatchObject({ index: 2 });
    break;
  }
  expect(hurried).toBeGreaterThanOrEqual(3);
});
