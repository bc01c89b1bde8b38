/** `cluster validate` with a single worker and a pool in Ceph (row O13). */

import { expect, onTestFinished, test } from "vitest";
import { missingForCeph, TestCeph } from "../support/ceph.ts";
import { steadyLeader } from "../support/cluster.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const deadlineMs = 1_200_000;

test.skipIf((missingForQemu() ?? missingForCeph()) !== null)(
  "a guest writes to Ceph, its image is deleted, and the checks of pairs are skipped",
  { timeout: deadlineMs },
  async () => {
    const ceph = await TestCeph.start();
    onTestFinished(() => ceph.end());
    const cluster = await run.cluster(1, steadyLeader);
    await cluster.work("--cpus", "1", "--memory", "128");
    await cluster.any.json(["pool", "add", "big", ...ceph.flags]);
    const { stdout } = succeeded(await run.cli(["cluster", "validate", "--addr", cluster.any.address], { deadlineMs }));
    expect(stdout).toMatch(/^passed +disk n1, pool big +16 blocks are read back; a flushed write takes \d/m);
    for (const check of ["freeze", "fence", "snapshot", "backup", "traces"])
      expect(stdout).toContain(`passed   ${check}`);
    for (const check of ["network", "replica", "live-migration", "disk-migration"])
      expect(stdout).toContain(`skipped  ${check}`);
    expect((await cluster.any.json(["volume", "list", "--consistent"])).volumes).toEqual([]);
  },
);
