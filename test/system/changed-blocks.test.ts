/** A backup reads only what QEMU has marked, and still equals the disk (row D10). `test/slow` has 100 random runs. */
// @module-tag long

import { beforeAll, describe, expect, test } from "vitest";
import type { Cluster } from "./cluster.ts";
import { missingForQemu } from "./qemu-here.ts";
import { BackupRuns, diskMib } from "./random-backups.ts";
import { useRun } from "./run.ts";
import { importLoader, mib, waitMs, withTestMonitor } from "./written-vm.ts";

const run = useRun();
const seed = Number(process.env["BLIXARD_SEED"] ?? Math.floor(Math.random() * 2 ** 31));

describe.skipIf(missingForQemu() !== null)("with a real QEMU", { timeout: 4 * waitMs }, () => {
  let cluster: Cluster;
  let runs: BackupRuns;

  beforeAll(async () => {
    cluster = await run.cluster(2, withTestMonitor(run.directory));
    await cluster.work();
    await importLoader(cluster.any, run.directory);
    runs = await BackupRuns.create(cluster, run.directory, "db");
  }, 2 * waitMs);

  test("QEMU knows the changes also after failed and lost backups, and after the death of the daemon", async () => {
    const read = await runs.run(1, ["nothing", "failed backup", "lost file", "other series", "kill daemon in backup"]);
    // Up to five writes, each of which marks at most two MiB.
    expect(Math.max(...read)).toBeLessThanOrEqual(10 * mib);
  });

  test("hashes decide when QEMU cannot know the changes", async () => {
    const read = await runs.run(2, ["kill QEMU", "live move", "change disks"]);
    expect(Math.min(...read)).toBeGreaterThanOrEqual(diskMib * mib);
  });

  test("what changes a disk while its VM is stopped is in the next backup", async () => {
    await runs.run(3, ["kill daemon"]);
    const read = await runs.run(4, ["snapshot", "write while stopped", "cold move"]);
    expect(Math.min(...read)).toBeGreaterThanOrEqual(diskMib * mib);
  });

  test(`in random runs each restored disk equals the disk at the moment of its backup (seed ${seed})`, async () => {
    const before = runs.counts.restored;
    for (const step of [0, 1]) await runs.run(seed + step);
    expect(runs.counts.restored - before).toBeGreaterThanOrEqual(6);
  });
});
