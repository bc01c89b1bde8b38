/** A backup reads only what QEMU has marked, and still equals the disk (row D10). `test/slow` has 100 random runs. */

import { beforeAll, describe, expect, test } from "vitest";
import { seed } from "../../seeds.ts";
import type { Cluster } from "../support/cluster.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { BackupRuns, diskMib } from "../support/random-backups.ts";
import { useRun } from "../support/run.ts";
import { importLoader, mib, waitMs, withTestMonitor } from "../support/written-vm.ts";

const run = useRun();

describe.skipIf(missingForQemu() !== null)("with a real QEMU", { timeout: 4 * waitMs }, () => {
  let cluster: Cluster;
  let runs: BackupRuns;

  beforeAll(async () => {
    const options = withTestMonitor(run.directory);
    cluster = await run.cluster(2, { ...options, flags: [...(options.flags ?? []), "--scrub-every", "5s"] });
    await cluster.work();
    await importLoader(cluster.any, run.directory);
    runs = await BackupRuns.create(cluster, run.directory, "db");
  }, 2 * waitMs);

  test("QEMU knows the changes also after failed and lost backups, and after the death of the daemon", async () => {
    const read = await runs.run(1, ["nothing", "failed backup", "lost file", "other series", "kill daemon in backup"]);
    // Up to five writes, each of which marks at most two MiB.
    expect(Math.max(...read)).toBeLessThanOrEqual(10 * mib);
  });

  test("the changes are known after orderly stops and live moves", async () => {
    const read = await runs.run(5, ["restart", "live move", "backup while stopped"]);
    expect(Math.max(...read)).toBeLessThanOrEqual(6 * mib);
  });

  test("hashes decide when QEMU cannot know the changes", async () => {
    const read = await runs.run(2, ["kill QEMU", "forced restart", "change disks"]);
    expect(Math.min(...read)).toBeGreaterThanOrEqual(diskMib * mib);
  });

  test("what changes a disk while its VM is stopped is in the next backup", async () => {
    await runs.run(3, ["kill daemon"]);
    const read = await runs.run(4, [
      "snapshot",
      "restore in place",
      "write while stopped",
      "resize while stopped",
      "cold move",
    ]);
    expect(Math.min(...read)).toBeGreaterThanOrEqual(diskMib * mib);
  });

  test("with a replica, the changes are known after a resync, a move and a restart, but not after a repair", async () => {
    const safe = await BackupRuns.create(cluster, run.directory, "safe", "--replicas", "2");
    const read = await safe.run(6, ["break link", "live move", "restart", "repair"]);
    expect(read.map((bytes) => bytes < diskMib * mib)).toEqual([true, true, true, false]);
    await safe.end();
  });

  test("a change that only a scrub finds is in the next backup", async () => {
    const changed = await BackupRuns.create(cluster, run.directory, "changed", "--replicas", "2");
    expect(await changed.run(7, ["silent change"])).toEqual([diskMib * mib]);
    await changed.end();
  });

  test(`in random runs each restored disk equals the disk at the moment of its backup (seed ${seed})`, async () => {
    const before = runs.counts.restored;
    for (const step of [0, 1]) await runs.run(seed + step);
    expect(runs.counts.restored - before).toBeGreaterThanOrEqual(6);
  });
});
