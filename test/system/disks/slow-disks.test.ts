/** Daemons with default settings on disks whose durable writes take longer than the election timeout (row R10). */

import { expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { missingForFreezer } from "../support/freezer-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import { SlowDisk } from "../support/slow-disk.ts";

const run = useRunWithClusterPerTest();

test("slow disks end no VM, elect another leader, and are named by `cluster health`", async () => {
  const disk = new SlowDisk(run.directory);
  const cluster = await run.cluster(3, { environment: disk.environment });
  const leader = await cluster.leader();
  const worker = cluster.nodes.find((node) => node !== leader)!;
  await worker.json(["worker", "register"]);
  await worker.json(["vm", "create", "web", "--driver", "process", "--wait"]);
  const guest = async (): Promise<unknown> => {
    const { pid, generation } = await worker.json(["vm", "status", "web", "--consistent", "--timeout", "2m"]);
    return { pid, generation };
  };
  const before = await guest();
  expect(before).toEqual({ pid: expect.any(Number), generation: 1 });
  const put = (): Promise<unknown> => worker.json(["kv", "put", "/key", "value", "--timeout", "2m"]);
  const diskWarnings = async (): Promise<string[]> => {
    const { stdout } = await worker.cli(["cluster", "health", "--json", "--timeout", "2m"]);
    return JSON.parse(stdout).warnings.filter((text: string) => text.startsWith("the disk of"));
  };

  // The first slow write exceeds the bound of a fast disk, so the leader steps down.
  disk.setDelay(1_200);
  const slowSinceMs = performance.now();
  await put();
  await put();
  await eventually(async () => (await put()) && (await diskWarnings()).length === 3, 120_000, "all disks are named");
  expect(await diskWarnings()).toContainEqual(expect.stringMatching(/^the disk of n1 is slow: .* takes \d{4,} ms/));

  const second = await cluster.leader();
  const victim = second === worker ? leader : second;
  await victim.kill9();
  // Only renewals on the slow disks can keep the VM for longer than its lease of 20 s.
  do await put();
  while (performance.now() - slowSinceMs < 25_000);
  expect(await guest()).toEqual(before);

  disk.setDelay(0);
  await victim.start();
  await eventually(async () => (await put()) && (await diskWarnings()).length === 0, 120_000, "no disk is named");
  await cluster.converged();
});

test.skipIf(missingForFreezer() !== null)(
  "with a short failover time, slow disks leave the cluster its leader, and end no VM that can be frozen",
  async () => {
    const disk = new SlowDisk(run.directory);
    const cluster = await run.cluster(3, { environment: disk.environment });
    const { any: node } = cluster;
    await node.json(["worker", "register"]);
    await node.json(["vm", "create", "web", "--driver", "process", "--wait"]);
    await eventually(async () => (await cluster.vm("web")).onLeaseLoss === "freeze", 120_000, "it may be frozen");
    const { pid } = await cluster.vmWithPid("web");
    await node.json(["cluster", "failover", "--after", "5s", "--wait"]);

    // That is more than a quarter of the lease, and more than three election timeouts.
    disk.setDelay(1_000);
    for (let write = 0; write < 5; write++) await node.json(["kv", "put", "/key", "value", "--timeout", "1m"]);
    disk.setDelay(0);
    await eventually(async () => (await cluster.vm("web")).observed === "running", 120_000, "the VM runs");
    expect(await cluster.vmWithPid("web")).toMatchObject({ pid, generation: 1 });
  },
);
