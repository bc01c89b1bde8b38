/** Random runs of writes, stops, kills, moves, restores and repairs (row D10). `BLIXARD_SEED` repeats them. */

import { beforeAll, describe, expect, test } from "vitest";
import type { Cluster } from "../system/support/cluster.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { BackupRuns, diskMib } from "../system/support/random-backups.ts";
import { useRun } from "../system/support/run.ts";
import { importLoader, mib, waitMs, withTestMonitor } from "../system/support/written-vm.ts";
import { seed } from "../seeds.ts";

const run = useRun();
const runsOfVm = 10;
/** The last two VMs have a replica. The soak asks for all ten. */
const vms = Array.from({ length: 10 }, (_, at) => ({ at, replicas: at < 8 ? 1 : 2 })).slice(
  -Number(process.env["BLIXARD_BACKUP_VMS"] ?? 3),
);

describe.skipIf(missingForQemu() !== null)(`each restored disk equals its disk (seed ${seed})`, () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await run.cluster(3, withTestMonitor(run.directory));
    await cluster.work();
    await importLoader(cluster.any, run.directory);
  }, 2 * waitMs);

  test.for(vms)("VM $at, replicas $replicas", { timeout: 10 * waitMs }, async ({ at, replicas }) => {
    const runs = await BackupRuns.create(cluster, run.directory, `db${at}`, "--replicas", String(replicas));
    for (let step = 0; step < runsOfVm; step += 1) await runs.run(seed + at * runsOfVm + step);
    await runs.end();
    const { restored, byBitmap } = runs.counts;
    process.stdout.write(`VM ${at}: ${restored} backups restored, ${byBitmap} of them by changed blocks\n`);
    expect(byBitmap).toBeGreaterThan(0);
    expect(restored - byBitmap).toBeGreaterThan(1);
  });

  test("a deleted disk costs one whole read, also if the VM moves to its copy", { timeout: 10 * waitMs }, async () => {
    // With two workers, each move leads to the copy.
    const pair = await run.cluster(2, withTestMonitor(run.directory));
    await pair.work();
    await importLoader(pair.any, run.directory);
    const runs = await BackupRuns.create(pair, run.directory, "less", "--replicas", "2");
    const read = await runs.run(seed, ["change disks", "live move", "live move", "live move"]);
    expect(read.map((bytes) => bytes >= diskMib * mib)).toEqual([true, false, false, false]);
    await runs.end();
  });

  test("after a failover, one backup reads the whole disk", { timeout: 10 * waitMs }, async () => {
    const runs = await BackupRuns.create(cluster, run.directory, "safe", "--replicas", "2");
    const read = await runs.run(seed, ["nothing", "failover", "nothing"]);
    expect(read.map((bytes) => bytes === diskMib * mib)).toEqual([false, true, false]);
    await runs.end();
  });
});
