/** A checkpoint syncs the database repeatedly while it copies data into it. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";

import { Checkpointer, journalBytes } from "../../../src/log-store/checkpoint.ts";
import { Connection } from "../../../src/log-store/disk/connection.ts";
import { makeDurable } from "../../../src/log-store/schema.ts";

const megabytes = 48;

test("a large checkpoint is synced in small parts", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-checkpoint-"));
  const path = join(directory, "rows.db");
  writeFileSync(path, "");
  const handle = await open(path);
  const syncs = vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, "datasync");
  await handle.close();
  const connection = await Connection.open(path, "write", 1_000);
  try {
    await makeDurable(connection, journalBytes);
    await connection.exec(
      `CREATE TABLE t (value BLOB); INSERT INTO t SELECT randomblob(1000000) FROM json_each('[${Array.from({ length: megabytes }, () => 0).join()}]')`,
    );
    const checkpointer = new Checkpointer(path, connection, (job) => job());
    checkpointer.wrote(megabytes * 1e6, 0);
    await checkpointer.settled();
    expect(syncs.mock.calls.length).toBeGreaterThan(1);
    const [progress] = await connection.all<{ log: number; checkpointed: number }>("PRAGMA main.wal_checkpoint(NOOP)");
    expect(progress?.checkpointed).toBe(progress?.log);
    await connection.close();
    await checkpointer.close();
  } finally {
    syncs.mockRestore();
    rmSync(directory, { recursive: true });
  }
});
