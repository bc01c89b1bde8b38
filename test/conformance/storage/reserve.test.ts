/** The storage of a node on a full disk, which is a small tmpfs. */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";

test("opens with the room of its reserve, and has a reserve again when there is room", async ({ skip }) => {
  const disk = mkdtempSync(join(tmpdir(), "blixard-reserve-"));
  const isMounted = spawnSync("mount", ["-t", "tmpfs", "-o", "size=48m", "tmpfs", disk]).status === 0;
  onTestFinished(() => {
    if (isMounted) execFileSync("umount", ["-l", disk]);
    rmSync(disk, { recursive: true });
  });
  skip(!isMounted, "only root may mount a tmpfs");
  const directory = join(disk, "n1");
  const filler = join(disk, "filler");
  const hasReserveAfterStart = async (): Promise<boolean> => {
    await (await openSqliteStorage({ directory })).close();
    return existsSync(join(directory, "reserve"));
  };
  expect(await hasReserveAfterStart()).toBe(true);
  expect(() => writeFileSync(filler, Buffer.alloc(48 * 2 ** 20))).toThrow("ENOSPC");
  expect(await hasReserveAfterStart()).toBe(false);
  rmSync(filler);
  expect(await hasReserveAfterStart()).toBe(true);
});
