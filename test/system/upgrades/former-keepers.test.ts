/** The daemons of 0.6.0 and of this program renew, freeze, thaw and kill the guests of each other (row W6). */

import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { commandLine, parentOf } from "../../../src/drivers/vm-process.ts";
import { formerBuild, level9Commit } from "../../upgrade/former-build.ts";
import { readyLeader } from "../support/cluster-level.ts";
import type { Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { isFrozen, missingForFreezer } from "../support/freezer-here.ts";
import { create, flags, frozen, give, leaseMs, shows, waitMs } from "../support/frozen-guests.ts";
import { isAlive } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const { directory: former = "", missing } = await formerBuild(level9Commit);
const programs = { former: { flags, program: former }, present: { flags } };

/** Returns a cluster of level 9, in which n1 is the only worker, and has no lease without n2. */
async function formerCluster(): Promise<[Cluster, TestNode, TestNode]> {
  const cluster = await run.cluster(2, programs.former);
  const [n1, n2] = cluster.nodes as [TestNode, TestNode];
  await give(n1, "worker register --cpus 8 --memory 1024");
  return [cluster, n1, n2];
}

async function change(node: TestNode, program: keyof typeof programs): Promise<void> {
  node.launchOptions = programs[program];
  await node.restart();
}

async function continues(node: TestNode, { pid, generation }: { pid: number; generation: number }): Promise<void> {
  await eventually(() => !isFrozen(pid), waitMs, "the guest is thawed");
  await shows(node, "web", { observed: "running", pid, generation, onLeaseLoss: "freeze" });
  expect(succeeded(await node.cli(["vm", "exec", "web", "--", "echo", "here"])).stdout).toBe("here\n");
}

describe.skipIf((missing ?? missingForFreezer()) !== null)("with a freezer (needs root and the history of Git)", () => {
  test.each([
    ["former", "present", "guard.sh"],
    ["present", "former", "guard.pl"],
  ] as const)("the keepers of the %s program follow the %s daemon", async (first, second, guard) => {
    const [cluster, n1, n2] = await formerCluster();
    await change(n1, first);
    const web = await create(n1, "web");
    expect(commandLine(parentOf(web.pid))[1]).toContain(guard);

    // The guest is frozen under one daemon, and thawed by the other.
    await n2.kill9();
    await frozen(web.pid);
    await change(n1, second);
    await n2.start();
    await continues(n1, web);

    await delay(2 * leaseMs);
    expect([isAlive(web.pid), isFrozen(web.pid)]).toEqual([true, false]);

    // The keepers freeze it without a daemon.
    await n2.kill9();
    await n1.kill9();
    await frozen(web.pid);
    await Promise.all([n1.start(), n2.start()]);
    await continues(n1, web);

    // Their kill counts as the end of the lease, so the VM starts again without a restart policy.
    await give(n1, "cluster failover --on-lease-loss kill");
    await shows(n1, "web", { onLeaseLoss: "kill" });
    await n2.kill9();
    n1.pause();
    await eventually(() => !isAlive(web.pid), waitMs, "the keepers kill the guest");
    await n1.kill9();
    await Promise.all([n1.start(), n2.start()]);
    await shows(n1, "web", { observed: "running", generation: web.generation + 1 });
    expect((await cluster.verifyTraces()).stdout).toContain("no VM runs on two nodes: held");
  });

  test("a frozen guest continues after the upgrade of all nodes, and can be frozen at the next level", async () => {
    const [cluster, n1, n2] = await formerCluster();
    const web = await create(n1, "web");
    await n2.stop();
    await frozen(web.pid);
    await change(n1, "present");
    expect(isFrozen(web.pid)).toBe(true);
    n2.launchOptions = programs.present;
    await n2.start();
    await continues(n1, web);
    expect(await give(await readyLeader(cluster), "cluster upgrade --finish")).toMatchObject({ level: newestLevel });
    await n2.kill9();
    await frozen(web.pid);
    await n2.start();
    await continues(n1, web);
  });
});
