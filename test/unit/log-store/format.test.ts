/** The format of the database keeps older programs out. Only `setFormat` changes it. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { loopWrite } from "./loop-write.ts";

let directory = "";
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "blixard-format-"))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

async function formatAfterStart(newestFormat: number): Promise<number> {
  const storage = await openSqliteStorage({ directory, newestFormat });
  try {
    expect(await storage.load()).toHaveLength(1);
    return storage.format;
  } finally {
    await storage.close();
  }
}

test("a program that supports format 4 does not convert format 3, and one that supports 3 refuses data in format 4", async () => {
  const storage = await openSqliteStorage({ directory, newestFormat: 4 });
  expect(storage.format).toBe(3);
  await storage.write([loopWrite(1)]);
  await storage.close();
  expect(await formatAfterStart(4)).toBe(3);
  expect(await formatAfterStart(3)).toBe(3);

  const fenced = await openSqliteStorage({ directory, newestFormat: 4 });
  await fenced.setFormat(4);
  await fenced.write([loopWrite(2)]);
  await fenced.close();
  await expect(openSqliteStorage({ directory })).rejects.toMatchObject({
    code: "DATA_DIR_FOREIGN",
    message: expect.stringContaining("has format 4; this program knows 3"),
  });
  expect(await formatAfterStart(4)).toBe(4);

  const unfenced = await openSqliteStorage({ directory, newestFormat: 4 });
  await unfenced.setFormat(3);
  await unfenced.close();
  expect(await formatAfterStart(3)).toBe(3);
});

test("an unknown newer format is refused with a list of the supported ones", async () => {
  const storage = await openSqliteStorage({ directory, newestFormat: 5 });
  await storage.setFormat(5);
  await storage.close();
  await expect(openSqliteStorage({ directory, newestFormat: 4 })).rejects.toMatchObject({
    message: expect.stringContaining("this program knows 3 to 4"),
  });
});
