/** The failover time changes under a running VM, and a planned restart outlasts the lease (row W16). */

import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, expect } from "vitest";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { endProcessesIn, isAlive } from "../support/own-processes.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const leases = shortLeases();
let cluster: Cluster;

const failover = (...flags: string[]): Promise<Json> => cluster.any.json(["cluster", "failover", ...flags]);
const leasesOf = ({ workers }: Json): number[] => workers.map(({ leaseMs }: Json) => leaseMs);
const create = async (name: string, node: string): Promise<Json> => {
  await cluster.any.json(["vm", "create", name, "--driver", "process", "--node", node, "--wait"]);
  return cluster.vmWithPid(name);
};

beforeAll(async () => {
  cluster = await run.cluster(3, { flags: leases.flags });
  await cluster.work();
});

const step = story("leases change while VMs run");

step("the failover time becomes longer and shorter, and the VM runs on", async () => {
  const { pid } = await create("web", "n2");
  expectRefusal(await cluster.any.cli(["cluster", "failover", "--after", "1s"]), 2, "INVALID_ARGUMENT", /5s to 1h/);
  const { stdout } = succeeded(await cluster.any.cli(["cluster", "failover", "--after", "21s", "--wait"]));
  expect(stdout).toMatch(/after 21 s\.\nThe price: .* no quorum for 14 s.*\nn1: lease of 14 s\n/);
  await failover("--default");
  const isBack = async () => leasesOf(await failover()).every((ms) => ms === leases.leaseMs);
  await eventually(isBack, 90_000, "all workers have the lease of their settings");
  expect([isAlive(pid), (await cluster.vmWithPid("web")).pid]).toEqual([true, pid]);
});

step("a VM fails over after such a change", async () => {
  const owner = cluster.node("n2");
  await owner.kill9();
  await endProcessesIn(owner.dataDir);
  await eventually(async () => (await cluster.vm("web")).ownerName !== "n2", 90_000, "the VM has another owner");
  await owner.start();
  await cluster.workersAreHealthy();
});

step("a restart that takes longer than the failover time ends no VM", async () => {
  const { pid } = await create("db", "n3");
  const owner = cluster.node("n3");
  const { leaseLeftMs } = await owner.json(["node", "stop", "--for-restart"]);
  expect(leaseLeftMs).toBeGreaterThan(200_000);
  await eventually(() => !owner.isUp, 90_000, "the daemon has ended");
  // The passing of this time is what is tested.
  await delay(leases.failoverMs * 1.6);
  expect([isAlive(pid), (await cluster.vm("db")).ownerName]).toEqual([true, "n3"]);
  await owner.start();
  await cluster.workersAreHealthy();
  expect((await cluster.vmWithPid("db")).pid).toBe(pid);
  expect((await failover()).workers).toContainEqual(expect.objectContaining({ name: "n3", isSettled: false }));
});
