/** After a rollback to release 0.3.0, a smaller file that it has put in place is not truncated (row D2). */

import { linkSync, mkdirSync, renameSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { DiskChecks } from "../../../../../src/daemon/worker/disks/disk-checks.ts";
import { datedName } from "../../../../../src/drivers/disks/snapshots/snapshot-description.ts";
import { ensureVolume } from "../../../../../src/drivers/disks/volumes/volume-file.ts";
import { inspectVolume } from "../../../../../src/drivers/disks/volumes/volume-integrity.ts";
import { StateLog } from "../../../core/state-machine/state-log.ts";
import { makeSparse, mib, scratchDirectory } from "../../sparse-files.ts";

const truncated = { kind: "truncated" };

/** Its record says 4 MiB, and is newer than its file. */
async function recordedVolume() {
  const dir = { path: scratchDirectory() };
  const path = join(dir.path, "disk.raw");
  await ensureVolume(dir, { diskMib: 4 });
  mkdirSync(join(dir.path, "snapshots"));
  const keepAs = (name: string): void => linkSync(path, join(dir.path, "snapshots", `${name}.raw`));
  const replace = (bytes = 2 * mib): void => {
    const aMinuteAgo = Date.now() / 1_000 - 60;
    utimesSync(join(dir.path, "disk.json"), aMinuteAgo, aMinuteAgo);
    truncateSync(makeSparse(`${path}.copy`, 1, { 0: "row" }), bytes);
    renameSync(`${path}.copy`, path);
  };
  /** What a daemon does with each directory when it starts. */
  /** `level` is that of the format which the daemon has found at its start. */
  const adoptAt = (level: number): Promise<void> => {
    const { state } = StateLog.started(9);
    const runs = { of: () => dir };
    const options = { runs, state: () => state, mayFollowSizelessRelease: level < 7 };
    return new DiskChecks(options as never, { isRunning: () => false, onSnapshot: () => undefined }).adopt("uuid");
  };
  return { dir, path, keepAs, replace, adoptAt };
}

test("the snapshot that a rollback of 0.3.0 leaves shows that the file is whole, at any level", async () => {
  const { dir, path, keepAs, replace } = await recordedVolume();
  keepAs(datedName("before"));
  replace();
  expect(await inspectVolume(dir)).toBeNull();
  await ensureVolume(dir, { diskMib: 4 });
  truncateSync(path, 2 * mib);
  expect(await inspectVolume(dir), "the next start has recorded the size again").toMatchObject(truncated);
});

test("a snapshot of an earlier rollback, or of one by a later release, shows nothing", async () => {
  const { dir, keepAs, replace } = await recordedVolume();
  const name = datedName("before");
  keepAs(datedName("before", new Date(Date.now() - 3_600_000)));
  keepAs(name);
  writeFileSync(join(dir.path, "snapshots", `${name}.json`), "{}");
  replace();
  expect(await inspectVolume(dir)).toMatchObject(truncated);
});

test("without a snapshot, as after a move or a resync, a new file counts only while 0.3.0 could run", async () => {
  const { dir, replace, adoptAt } = await recordedVolume();
  replace();
  await adoptAt(7);
  expect(await inspectVolume(dir)).toMatchObject(truncated);
  await adoptAt(6);
  expect(await inspectVolume(dir)).toBeNull();
});

test.for(["in its place", "within a MiB", "to nothing"])("a file that is cut %s stays truncated", async (how) => {
  const { dir, path, keepAs, replace, adoptAt } = await recordedVolume();
  if (how === "in its place") truncateSync(path, 2 * mib);
  else {
    keepAs(datedName("before"));
    replace(how === "to nothing" ? 0 : 2 * mib + 4_096);
  }
  await adoptAt(6);
  expect(await inspectVolume(dir)).toMatchObject(truncated);
});
