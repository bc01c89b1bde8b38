/** The statements of the database at their limits. */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Connection } from "../../../src/log-store/disk/connection.ts";
import { dropGeneration, firstFormat, keepOnly, makeDurable, prepareSchema } from "../../../src/log-store/schema.ts";

let connection: Connection;
beforeEach(async () => {
  connection = await Connection.open(":memory:", "write", 0);
});
afterEach(() => connection.close());

const prepare = (): Promise<number> => prepareSchema(connection, "/data", 5);

/** Adds a group with one row for each of `generations`. The keys are 0, 1, 2 and so on, and each checksum is 10. */
async function addGroup(group: string, ...generations: readonly number[]): Promise<void> {
  const count = generations.length;
  await connection.all("INSERT INTO state VALUES (?, '', 0, ?, ?)", [group, count, count * 10]);
  for (const [key, generation] of generations.entries())
    await connection.all("INSERT INTO rows VALUES (?, 't', ?, '', 10, ?)", [group, String(key), generation]);
}

/** Returns the rows as group and key. Checks that the number and the sum of each group match its rows. */
async function rows(): Promise<string[]> {
  const found = await connection.all<{ grp: string; key: string }>("SELECT grp, key FROM rows ORDER BY grp, key");
  for (const state of await connection.all<{ grp: string }>("SELECT * FROM state")) {
    const count = found.filter(({ grp }) => grp === state.grp).length;
    expect(state).toMatchObject({ row_count: count, row_sum: count * 10 });
  }
  return found.map(({ grp, key }) => grp + key);
}

describe("an existing database", () => {
  test("opens from the first format to the newest, and not with one less or more", async () => {
    await prepare();
    for (const format of [firstFormat, 5]) {
      await connection.exec(`PRAGMA user_version = ${format}`);
      expect(await prepare()).toBe(format);
    }
    for (const format of [firstFormat - 1, 6]) {
      await connection.exec(`PRAGMA user_version = ${format}`);
      await expect(prepare()).rejects.toThrow(`has format ${format}; this program knows 3 to 5`);
    }
  });

  test("opens with the header that released versions wrote", async () => {
    await prepare();
    await connection.exec(`PRAGMA application_id = ${Buffer.from("blxd").readUInt32BE()}; PRAGMA user_version = 3`);
    expect(await prepare()).toBe(3);
  });

  test.each(["PRAGMA application_id = 7", "PRAGMA user_version = 3", "CREATE TABLE theirs (x)"])(
    "is another program's after only `%s`",
    async (sql) => {
      await connection.exec(sql);
      await expect(prepare()).rejects.toThrow("was made by another program");
    },
  );

  test.each(["DROP TABLE rows", "CREATE TABLE more (x)", "ALTER TABLE rows ADD COLUMN more"])(
    "is damaged after `%s`",
    async (sql) => {
      await prepare();
      await connection.exec(sql);
      await expect(prepare()).rejects.toMatchObject({ code: "DATABASE_DAMAGED" });
    },
  );
});

test("a database that cannot have a write-ahead log is refused", async () => {
  await expect(makeDurable(connection, 1024)).rejects.toMatchObject({ code: "DISK_FAILED" });
});

test("rows are dropped up to and including a generation, and a step ends before the row that it returns", async () => {
  await prepare();
  await addGroup("a", 1);
  await addGroup("b", 2, 3, 2, 1, 2);
  const next = await dropGeneration(connection, "b", 2, { tbl: "", key: "" }, 2);
  expect(next).toEqual({ tbl: "t", key: "2" });
  expect(await rows()).toEqual(["a0", "b1", "b2", "b3", "b4"]);
  expect(await dropGeneration(connection, "b", 2, { tbl: "t", key: "2" }, 3)).toBeUndefined();
  expect(await rows()).toEqual(["a0", "b1"]);
});

test("a group is emptied at once if the others have exactly the most rows, and not if they have one more", async () => {
  await prepare();
  await addGroup("a", 1);
  await addGroup("b", 1, 1, 1);
  await addGroup("c", 1, 1);
  const kept = [{ tbl: "t", key: "1" }];
  expect(await keepOnly(connection, "b", kept, 2)).toBe(false);
  expect(await rows()).toEqual(["a0", "b0", "b1", "b2", "c0", "c1"]);
  expect(await keepOnly(connection, "b", kept, 3)).toBe(true);
  expect(await rows()).toEqual(["a0", "b1", "c0", "c1"]);
});
