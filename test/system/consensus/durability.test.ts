/**
 * Acknowledged writes must survive any failure of the process or its disk. `failed-sync.test.ts` checks those of fsync.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { storeInALoop } from "../../unit/log-store/child.ts";
import { lastWriteIn } from "../../unit/log-store/last-write.ts";
import { catchUp, loopWrite } from "../../unit/log-store/loop-write.ts";

let root = "";
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-durability-"));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

describe("kill -9", () => {
  it.each([{ gathers: false }, { gathers: true }])(
    "at any moment leaves all acknowledged writes and at most one more (rows are gathered: $gathers)",
    async ({ gathers }) => {
      for (let round = 1; round <= 6; round += 1) {
        const before = await lastWriteIn(root);
        let wanted = 0;
        const ended = await storeInALoop(root, {
          gathers,
          onLine: (line, kill) => {
            if (line === "ready") wanted = before + 1 + ((round * 137) % 400);
            else if (Number(line) === wanted) setImmediate(kill);
          },
        });
        expect(ended.acknowledged, ended.stderr).toBeGreaterThanOrEqual(wanted);
        const found = await lastWriteIn(root);
        expect([ended.acknowledged, ended.acknowledged + 1]).toContain(found);
      }
    },
    300_000,
  );
});

const small = "64";
function mountSmall(directory: string): boolean {
  mkdirSync(directory);
  return spawnSync("mount", ["-t", "tmpfs", "-o", `size=${small}m,mode=700`, "tmpfs", directory]).status === 0;
}

const canMount =
  process.getuid?.() === 0 &&
  (() => {
    const directory = join(mkdtempSync(join(tmpdir(), "blixard-mount-")), "m");
    const mounted = mountSmall(directory);
    if (mounted) execFileSync("umount", [directory]);
    rmSync(join(directory, ".."), { recursive: true });
    return mounted;
  })();

describe.skipIf(!canMount)(`a full disk${canMount ? "" : " (skipped: only root may mount a tmpfs)"}`, () => {
  it("stops the node, which continues without loss or repair when there is space", async () => {
    const directory = join(root, "disk");
    mountSmall(directory);
    try {
      const data = join(directory, "data");
      const storage = await openSqliteStorage({ directory: data });
      await storage.write([loopWrite(1)]);
      expect(readdirSync(data)).toContain("reserve");
      const filler = join(directory, "filler");
      spawnSync("dd", ["if=/dev/zero", `of=${filler}`, "bs=64k"], { stdio: "ignore" });
      let acknowledged = 1;
      const failure = await (async () => {
        for (; ; acknowledged += 1) await storage.write([loopWrite(acknowledged + 1)]);
      })().catch((error: unknown) => error);
      expect(failure).toMatchObject({ code: "DISK_FULL" });
      await expect(storage.write([loopWrite(acknowledged + 1)])).rejects.toBe(failure);
      await storage.close();
      // The disk is still full, and shared memory files do not survive.
      for (const name of readdirSync(data)) if (name.endsWith("-shm")) unlinkSync(join(data, name));
      if (existsSync(join(data, "lock.pid"))) writeFileSync(join(data, "lock.pid"), "");
      // The failed write may be in the log while its rows are not in the database.
      const found = await lastWriteIn(data);
      expect([acknowledged, acknowledged + 1]).toContain(found);
      rmSync(filler);
      const again = await openSqliteStorage({ directory: data });
      expect(await catchUp(again)).toBe(found);
      await again.write([loopWrite(found + 1)]);
      await again.close();
      expect(await lastWriteIn(data)).toBe(found + 1);
      expect(statSync(join(data, "blixard.db")).mode & 0o777).toBe(0o600);
    } finally {
      execFileSync("umount", ["-l", directory]);
    }
  }, 300_000);
});
