/** Acknowledged writes must survive a failing fsync, also if only the page cache has what was written. */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

import { type DiskFiles, readDiskFiles, writeDiskFiles } from "../../../src/sim/disk/disk-files.ts";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { canTrace } from "../../unit/log-store/can-trace.ts";
import { type Ended, storeInALoop } from "../../unit/log-store/child.ts";
import { lastWriteIn } from "../../unit/log-store/last-write.ts";
import { loopWrite } from "../../unit/log-store/loop-write.ts";
import { diskAfter, powerCuts, tracer } from "../../unit/log-store/power-cut.ts";

let root = "";
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-failed-sync-"));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** System calls that make data durable. `pwritev` is included because the log file is opened with O_DSYNC. */
const syncs = "fsync,fdatasync,pwritev";

describe.skipIf(!canTrace)(`a failing fsync${canTrace ? "" : " (skipped: strace or ptrace is not there)"}`, () => {
  /**
   * Makes sync number `when` fail once. Opening a new directory takes 16 fsyncs. strace counts each kind of call
   * separately.
   */
  const storeUnder = (when: number, calls = syncs): Promise<Ended> =>
    storeInALoop(root, {
      under: [
        "strace",
        "-f",
        "-q",
        "-o",
        join(root, "trace"),
        "-e",
        `trace=${syncs}`,
        "-e",
        `inject=${calls}:error=EIO:when=${when}`,
      ],
    });

  it.each<[number, string?]>([[1], [7], [16], [1, "pwritev"]])(
    "number %i while the directory is opened is reported, and the directory stays closed",
    async (when, calls) => {
      const ended = await storeUnder(when, calls);
      expect(ended).toMatchObject({
        acknowledged: 0,
        failure: undefined,
        stderr: expect.stringContaining("DISK_FAILED"),
      });
      expect(await lastWriteIn(root)).toBe(0);
    },
    300_000,
  );

  it.each<[number, string?]>([[20], [45], [160], [2, "pwritev"], [30, "pwritev"]])(
    "number %i stops all writes without loss",
    async (when, calls) => {
      const ended = await storeUnder(when, calls);
      expect(ended.failure, ended.stderr).toBe("failed DISK_FAILED finally");
      const syncs = readFileSync(join(root, "trace"), "utf8").match(/f(data)?sync\(|pwritev\(/g) ?? [];
      expect(syncs.length, "an fsync for each write that was acknowledged").toBeGreaterThan(ended.acknowledged);
      const found = await lastWriteIn(root);
      expect([ended.acknowledged, ended.acknowledged + 1]).toContain(found);
    },
    300_000,
  );
});

describe.skipIf(!canTrace)(
  `a restart after a failed fsync${canTrace ? "" : " (skipped: strace or ptrace is not there)"}`,
  () => {
    /** Returns the files before and after write 3. The mark of its acknowledgement is missing. */
    const writeThree = async (
      directory: string,
    ): Promise<{ readonly before: DiskFiles; readonly after: DiskFiles }> => {
      const first = await openSqliteStorage({ directory });
      for (const n of [1, 2]) await first.write([loopWrite(n)]);
      await first.close();
      const storage = await openSqliteStorage({ directory });
      const before = await readDiskFiles(directory);
      await storage.write([loopWrite(3)]);
      const after = await readDiskFiles(directory);
      await storage.close();
      return { before, after: new Map([...after, ["mark", before.get("mark") ?? Buffer.alloc(0)]]) };
    };
    const isLog = (name: string): boolean => name.startsWith("log/");

    it.each([
      { failed: "log", isRead: isLog, isDurable: () => false, sync: 2 },
      { failed: "database", isRead: () => true, isDurable: isLog, sync: 1 },
    ])(
      "of the $failed writes data again that may only be in the page cache, also after a second failure",
      async ({ isRead, isDurable, sync }) => {
        const directory = join(root, "node");
        const { before, after } = await writeThree(directory);
        const filesWith = (isNew: (name: string) => boolean): DiskFiles =>
          new Map([...after].map(([name, file]) => [name, isNew(name) ? file : (before.get(name) ?? Buffer.alloc(0))]));
        await writeDiskFiles(directory, filesWith(isRead));
        const trace = join(root, "trace");
        const failed = await storeInALoop(directory, {
          under: [...tracer(trace), "-e", `inject=fdatasync:error=EIO:when=${sync}`],
        });
        expect(failed).toMatchObject({ acknowledged: 0, stderr: expect.stringContaining("DISK_FAILED") });
        const disk = diskAfter(filesWith(isDurable), directory, readFileSync(trace, "utf8"));
        await storeInALoop(directory, {
          under: tracer(trace),
          onLine: (line, kill) => (line === "5" ? kill() : undefined),
        });
        const found: number[] = [];
        for (const { before: call, isReady, files } of powerCuts(disk, directory, readFileSync(trace, "utf8"))) {
          await writeDiskFiles(join(root, "cut"), files);
          const last = await lastWriteIn(join(root, "cut")).catch((error: unknown) =>
            expect.fail(`before ${call}: ${String(error)}`),
          );
          if (isReady) found.push(last);
        }
        expect(found).not.toEqual([]);
        expect(Math.min(...found)).toBeGreaterThanOrEqual(3);
      },
      300_000,
    );
  },
);
