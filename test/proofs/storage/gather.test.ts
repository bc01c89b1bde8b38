/** Rows in files: when they are written, which newer values replace them, and the detection of damaged files. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

import { areWorthAFile } from "../../../src/log-store/gatherer.ts";
import { openSqliteStorage, type SqliteStorage } from "../../../src/log-store/sqlite.ts";
import type { Row, RowWrite } from "../../../src/log-store/storage.ts";
import { appliedAt, entriesOf } from "../../conformance/storage/storage-contract.ts";

let directory = "";
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-gather-"));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const open = (fileBytes = 0): Promise<SqliteStorage> =>
  openSqliteStorage({ directory, fileBytes, gathersWhenAsked: true });
const files = (): readonly string[] => readdirSync(join(directory, "rows"));

/** Returns every `step`-th of 10,000 rows. */
const rowsOf = (step: number, value: string): readonly Row[] =>
  Array.from({ length: 10_000 / step }, (_, at) => ({
    table: "kv",
    key: String(10_000 + at * step),
    value: `${value} ${at}`,
  }));

class Model {
  readonly rows = new Map<string, Row>();

  put(changes: readonly RowWrite[]): readonly RowWrite[] {
    for (const { table, key, value } of changes) {
      if (value === null) this.rows.delete(key);
      else this.rows.set(key, { table, key, value });
    }
    return changes;
  }

  get sorted(): readonly Row[] {
    return [...this.rows.values()].sort((one, other) => (one.key < other.key ? -1 : 1));
  }
}

async function loaded(storage: SqliteStorage, of = "g"): Promise<readonly Row[] | undefined> {
  return (await storage.load()).find(({ group }) => group === of)?.rows;
}

describe("rows of the database are gathered", () => {
  const mebibyte = 1024 * 1024;
  const fileBytes = 4 * 1024 * 1024;
  const rows = (mebibytes: number, count: number) => ({ bytes: mebibytes * mebibyte, count });

  it("when there are many, and half as many as in the file", () => {
    expect([31, 32].map((most) => areWorthAFile(rows(most, 9), rows(0, 0), fileBytes, false))).toEqual([false, true]);
    expect([49, 50].map((most) => areWorthAFile(rows(most, 9), rows(100, 99), fileBytes, false))).toEqual([
      false,
      true,
    ]);
  });

  it("seldom if the same rows change all the time, and soon if there are new ones", () => {
    expect([100, 101].map((count) => areWorthAFile(rows(100, count), rows(100, 100), fileBytes, true))).toEqual([
      false,
      true,
    ]);
  });
});

it("rows that change directly after they were gathered are gathered again, also without further writes", async () => {
  const storage = await openSqliteStorage({ directory, fileBytes: 64 * 1024 });
  const write = (index: number) =>
    storage.write([{ group: "g", rows: rowsOf(1, `${index}`.repeat(100)), applied: appliedAt(index) }]);
  const gathered = async (): Promise<string> => {
    await vi.waitFor(() => expect(files().length).toBe(1), { timeout: 25_000, interval: 1 });
    return files()[0] as string;
  };
  await storage.write([{ group: "g", entries: entriesOf(1, 99) }]);
  await write(1);
  const first = await gathered();
  await write(2);
  // The gatherer rests nine times as long as it has worked, which is long on a busy machine.
  await vi.waitFor(async () => expect(await gathered()).not.toBe(first), { timeout: 150_000, interval: 20 });
  await storage.close();
});

describe("rows that are gathered", () => {
  it("are read completely, large and small ones", async () => {
    const model = new Model();
    const storage = await open();
    const values = [10, 3_000, 5_000, 70_000, 3_000_000];
    const changes = Array.from({ length: 3_000 }, (_, at) => ({
      table: "kv",
      key: String(10_000 + at),
      value: `${at} `.padEnd(values[at % 500 === 0 ? 4 : at % 100 === 0 ? 3 : at % 3] as number, "x"),
    }));
    await storage.write([{ group: "g", entries: entriesOf(1, 99), rows: model.put(changes), applied: appliedAt(1) }]);
    expect(await loaded(storage)).toEqual(model.sorted);
    await storage.gather();
    expect(await loaded(storage)).toEqual(model.sorted);
    await storage.close();
  });

  it("are the rows of the group with all later changes, also after several rounds", async () => {
    const model = new Model();
    let storage = await open();
    await storage.write([
      { group: "g", entries: entriesOf(1, 99), rows: model.put(rowsOf(2, "first")), applied: appliedAt(1) },
    ]);
    const steps = [
      rowsOf(1, "all"),
      rowsOf(7, "some"),
      rowsOf(5, "gone").map((row) => ({ ...row, value: null })),
      rowsOf(2_000, "few"),
      rowsOf(1, "gone").map((row) => ({ ...row, value: null })),
      rowsOf(3, "last"),
    ];
    for (const [at, changes] of steps.entries()) {
      await storage.gather();
      expect(files()).toHaveLength(1);
      await storage.write([{ group: "g", rows: model.put(changes), applied: appliedAt(at + 2) }]);
      expect(await loaded(storage)).toEqual(model.sorted);
      await storage.close();
      storage = await open();
      expect(await loaded(storage)).toEqual(model.sorted);
    }
    await storage.close();
  });

  it("contain the new value of a row that one write deletes and creates again", async () => {
    const model = new Model();
    const storage = await open();
    await storage.write([
      { group: "g", entries: entriesOf(1, 99), rows: model.put(rowsOf(1, "first")), applied: appliedAt(1) },
    ]);
    const changes = (value: string | null): readonly RowWrite[] => rowsOf(100, "").map((row) => ({ ...row, value }));
    for (const index of [2, 3]) {
      await storage.write([
        {
          group: "g",
          rows: model.put([...changes(null), ...rowsOf(3, `${index}`), ...changes("back")]),
          applied: appliedAt(index),
        },
      ]);
      expect(await loaded(storage)).toEqual(model.sorted);
      await storage.gather();
      expect(await loaded(storage)).toEqual(model.sorted);
    }
    await storage.close();
  });

  it.each([{ few: true }, { few: false }])(
    "are consistent while others are written and read (few rows: $few)",
    async ({ few }) => {
      const model = new Model();
      const storage = await open();
      await storage.write([
        { group: "h", entries: entriesOf(1, 9), rows: rowsOf(9, "of another group"), applied: appliedAt(1) },
      ]);
      await storage.write([
        { group: "g", entries: entriesOf(1, 99), rows: model.put(rowsOf(1, "first")), applied: appliedAt(1) },
      ]);
      const reader = await storage.openSnapshot("g");
      const before = model.sorted;
      for (let round = 2; round < 12; round += 1) {
        const gathered = storage.gather();
        const gone = rowsOf(round, "gone").map((row) => ({ ...row, value: null }));
        for (const changes of [rowsOf(few ? round + 1 : 1, `${round}`), gone])
          await storage.write([{ group: "g", rows: model.put(changes), applied: appliedAt(round) }]);
        await gathered;
        expect(await loaded(storage)).toEqual(model.sorted);
      }
      const rows: Row[] = [];
      for (let page = await reader.next(10_000); page.length > 0; page = await reader.next(10_000)) rows.push(...page);
      expect(rows).toEqual(before);
      expect(await loaded(storage, "h")).toEqual(rowsOf(9, "of another group"));
      await reader.close();
      await storage.close();
    },
  );

  it.each([
    { step: 4, kept: 1 },
    { step: 1_000, kept: 0 },
  ])("are replaced by a snapshot that is installed meanwhile (with a file: $kept)", async ({ step, kept }) => {
    const storage = await open(4_096);
    await storage.write([{ group: "g", entries: entriesOf(1, 9), rows: rowsOf(1, "first"), applied: appliedAt(1) }]);
    const gathered = storage.gather();
    await storage.stageSnapshot("g", "t", rowsOf(step, "snapshot"), true);
    await storage.write([{ group: "g", replace: true, stagedSnapshot: "t", applied: appliedAt(20) }]);
    await gathered;
    expect(await loaded(storage)).toEqual(rowsOf(step, "snapshot"));
    expect(files()).toHaveLength(kept);
    await storage.close();
  });
});

it("a snapshot needs memory only for a few pages while it is sent, and its rows do not change", async () => {
  const model = new Model();
  const storage = await open();
  const many = Array.from({ length: 60_000 }, (_, at) => ({
    table: "kv",
    key: String(100_000 + at),
    value: `first ${at}`,
  }));
  await storage.write([{ group: "g", entries: entriesOf(1, 99), rows: model.put(many), applied: appliedAt(1) }]);
  await storage.gather();
  const changes = [
    { table: "kv", key: "100005", value: "changed" },
    { table: "kv", key: "130000", value: null },
    { table: "kv", key: "140000", value: "changed" },
  ];
  await storage.write([{ group: "g", rows: model.put(changes), applied: appliedAt(2) }]);
  const reader = await storage.openSnapshot("g");
  const begin = reader.cursor();
  const rows = new Array<Row>();
  const memory = new Set<unknown>();
  let pages = 0;
  const readAll = async (most = Infinity): Promise<void> => {
    for (let page = await reader.nextPacked(1e6); page !== null; page = await reader.nextPacked(1e6)) {
      rows.push(...page.rows());
      memory.add(page.bytes.buffer);
      page.release?.();
      pages += 1;
      if (--most === 0) return;
    }
  };
  // An interrupted read starts again from the beginning.
  await readAll(9);
  reader.rewind(begin);
  rows.length = 0;
  await readAll();
  expect(rows).toEqual(model.sorted);
  expect([pages > 20, memory.size < 12]).toEqual([true, true]);
  await reader.close();
  await storage.close();
});

it("a snapshot contains all its rows, whatever their order", async () => {
  const storage = await open();
  const rows = rowsOf(1, "any");
  await storage.stageSnapshot("g", "t", rows.slice(5_000, 7_000), true);
  await storage.stageSnapshot("g", "t", rows.slice(0, 5_000), false);
  await storage.stageSnapshot("g", "t", rows.slice(7_000).reverse(), false);
  await storage.write([{ group: "g", replace: true, stagedSnapshot: "t", applied: appliedAt(20) }]);
  expect(await loaded(storage)).toEqual(rows);
  await storage.close();
});

describe("a file of rows", () => {
  /** Damages the only file and returns the result of the next start. */
  async function startAfter(damage: (path: string) => void): Promise<unknown> {
    const path = join(directory, "rows", files()[0] ?? "");
    const kept = readFileSync(path);
    damage(path);
    try {
      const storage = await open();
      return await loaded(storage).finally(() => storage.close());
    } catch (error) {
      return error;
    } finally {
      writeFileSync(path, kept);
    }
  }

  it("with a missing or changed part is noticed", async () => {
    const storage = await open();
    await storage.write([{ group: "g", entries: entriesOf(1, 9), rows: rowsOf(20, "first"), applied: appliedAt(1) }]);
    await storage.gather();
    await storage.close();
    const path = join(directory, "rows", files()[0] ?? "");
    const { length } = readFileSync(path);
    const noticed = { code: "DATABASE_DAMAGED" };
    expect(await startAfter(() => undefined)).toEqual(rowsOf(20, "first"));
    for (let at = 0; at < length; at += at < 16 ? 1 : 997) {
      const flip = (file: string): void => {
        const bytes = readFileSync(file);
        bytes[at]! ^= 1 << (at % 8);
        writeFileSync(file, bytes);
      };
      expect(await startAfter(flip), `byte ${at}`).toMatchObject(noticed);
    }
    for (const left of [0, 3, 100, length - 1])
      expect(await startAfter((file) => truncateSync(file, left)), `${left} bytes`).toMatchObject(noticed);
    expect(await startAfter((file) => rmSync(file))).toMatchObject({
      ...noticed,
      message: expect.stringContaining("it is gone"),
    });
  });

  it("that changes on disk after it was verified is noticed, too", async () => {
    const storage = await open();
    await storage.write([{ group: "g", entries: entriesOf(1, 9), rows: rowsOf(20, "first"), applied: appliedAt(1) }]);
    await storage.gather();
    expect(await loaded(storage)).toEqual(rowsOf(20, "first"));
    const path = join(directory, "rows", files()[0] ?? "");
    const bytes = readFileSync(path);
    bytes[bytes.length - 1]! ^= 1;
    writeFileSync(path, bytes);
    await expect(loaded(storage)).rejects.toMatchObject({
      code: "DATABASE_DAMAGED",
      message: expect.stringContaining("row 19980"),
    });
    await storage.close();
  });

  it("without a reference is removed at the next start", async () => {
    const storage = await open();
    await storage.write([{ group: "g", entries: entriesOf(1, 9), rows: rowsOf(20, "first"), applied: appliedAt(1) }]);
    await storage.gather();
    await storage.close();
    const [used = ""] = files();
    writeFileSync(join(directory, "rows", "0000000009.rows"), "left by a crash");
    await (await open()).close();
    expect(files()).toEqual([used]);
  });
});
