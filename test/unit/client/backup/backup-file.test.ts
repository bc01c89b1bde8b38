import { mkdtempSync, readdirSync, readlinkSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";

import { readBackup, writeBackup } from "../../../../src/client/backup/backup-file.ts";
import type { BackupChunk } from "../../../../src/transport/messages.generated.ts";

const chunk = (part: Partial<BackupChunk>): BackupChunk => ({
  head: Buffer.alloc(0),
  rows: Buffer.from("[]"),
  last: false,
  ...part,
});

async function* chunks(format = 1): AsyncGenerator<BackupChunk> {
  yield chunk({ head: Buffer.from(`{"format":${format}}`) });
  yield chunk({ rows: Buffer.from('[["kv","a","1"]]') });
  yield chunk({ last: true });
}

test("a backup that was reported survives a power cut: its directory is synced after the rename", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-backup-"));
  const handle = await open(directory);
  const prototype = Object.getPrototypeOf(handle) as typeof handle;
  await handle.close();
  const sync = prototype.sync;
  const synced: (readonly [string, readonly string[]])[] = [];
  const spy = vi.spyOn(prototype, "sync").mockImplementation(function (this: typeof handle) {
    synced.push([readlinkSync(`/proc/self/fd/${this.fd}`), readdirSync(directory)]);
    return sync.call(this);
  });
  try {
    const path = join(directory, "state.backup");
    await writeBackup(path, chunks(), false);
    expect(synced).toEqual([
      [expect.stringMatching(/state\.backup\.\w+\.partial$/), [expect.stringMatching(/\.partial$/)]],
      [directory, ["state.backup"]],
    ]);
    expect((await readBackup(path)).rows).toEqual([{ table: "kv", key: "a", value: "1" }]);
  } finally {
    spy.mockRestore();
    rmSync(directory, { recursive: true });
  }
});

test("formats 1 and 2 can be read, and later ones are refused", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-backup-"));
  try {
    const read = async (format: number) => {
      const path = join(directory, `${format}.backup`);
      await writeBackup(path, chunks(format), false);
      return (await readBackup(path)).head.format;
    };
    expect([await read(1), await read(2)]).toEqual([1, 2]);
    await expect(read(4)).rejects.toThrow("it has format 4, which this version does not support");
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("format 3 has the rows of each shard that its head names, or is refused", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-backup-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const read = async (shards: number | null, ...rows: readonly unknown[]) => {
    const path = join(directory, "state.backup");
    const head = { format: 3, ...(shards !== null && { shards: Array.from({ length: shards }, () => ({})) }) };
    const parts = [{ head: Buffer.from(JSON.stringify(head)) }, { rows: Buffer.from(JSON.stringify(rows)) }];
    await writeBackup(path, Readable.from([...parts, { last: true }].map(chunk)), true);
    return readBackup(path);
  };
  const share = ["share", "share", "{}", 1];
  expect(await read(1, ["vm", "a", "1"], ["kv", "/é", "2", 1], share)).toMatchObject({
    rows: [{ table: "vm" }],
    shards: [[{ table: "kv", key: "/é", value: "2" }, { table: "share" }]],
  });
  await expect(read(2, share)).rejects.toThrow("it lacks the rows of shard-2");
  await expect(read(1, share, ["kv", "/a", "2", 2])).rejects.toThrow("it has 1 rows, not 2");
  await expect(read(null, share)).rejects.toThrow("its head does not say which shards it has");
});
