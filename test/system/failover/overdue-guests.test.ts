/** Guests of real daemons that outlive their deadline (row W6), and what `verify` says about them. */

import { readdirSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { signalKeepers, suspendKeepers } from "../../conformance/vm/keepers.ts";
import { count, create, threeWorkers, waitMs } from "../support/pinned-vms.ts";
import type { Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceLines } from "../support/evidence.ts";
import { isAlive } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();

/** Stops the keepers of all guests of a node whose daemon does not run. The returned function lets them continue. */
async function stopKeepers(node: TestNode): Promise<() => void> {
  const directories = readdirSync(`${node.dataDir}/vms`).map((uuid) => `${node.dataDir}/vms/${uuid}`);
  const stopped = await Promise.all(directories.map(suspendKeepers));
  const release = (): void => {
    for (const keepers of stopped.splice(0)) signalKeepers(keepers, "SIGCONT");
  };
  onTestFinished(release);
  return release;
}

/** Waits until the VM `web` runs on another worker, and then until its first process is far beyond the kill budget. */
async function failover(cluster: Cluster, former: TestNode, witness: TestNode): Promise<void> {
  const hasMoved = async (): Promise<boolean> => {
    const { ownerId, observed } = await cluster.vm("web", witness);
    return ownerId !== former.id && observed === "running";
  };
  await eventually(hasMoved, waitMs, "web runs on another worker");
  await delay(1_000);
}

test("a VM, a service and a task of a suspended machine are reservations, and a pinned VM is none", async () => {
  const { cluster, owner, others } = await threeWorkers(run);
  const { pid } = await create(cluster, "web", owner, "--driver", "process");
  await create(cluster, "db", owner, "--driver", "process", "--failover", "never");
  const program = ["--node", owner.name, "--", "sleep", "600"];
  succeeded(await owner.cli(["service", "start", "api", ...program]));
  succeeded(await owner.cli(["task", "submit", "--name", "job", ...program]));
  await eventually(() => count(owner, "VmReady") === 4, waitMs, "all four run");

  owner.pause();
  const release = await stopKeepers(owner);
  await failover(cluster, owner, others[0]!);
  expect(isAlive(pid)).toBe(true);
  release();
  owner.resume();
  await eventually(() => count(owner, "HoldLease") === 2, waitMs, "the worker has a lease again");
  const lines = count(owner, "FindOverdueVm");
  await owner.kill9();
  await owner.start();
  await eventually(() => count(owner, "HoldLease") === 3, waitMs, "the next daemon has adopted all directories");
  expect(count(owner, "FindOverdueVm")).toBe(lines);

  const { stdout } = await cluster.verifyTraces("unconfirmed");
  expect(stdout).toContain("no VM runs on two nodes: not confirmed");
  for (const title of ["VM web", "service api", "task job"])
    expect(stdout).toMatch(
      new RegExp(`warning: ${title} was still alive on ${owner.name} [\\d.]+ s after its deadline`),
    );
  expect(stdout).not.toContain("VM db");
});

test("a watchdog that has killed late while no daemon ran is reported by the next daemon, once", async () => {
  const { cluster, owner, others } = await threeWorkers(run);
  const { pid } = await create(cluster, "web", owner, "--driver", "process");
  await owner.kill9();
  const release = await stopKeepers(owner);
  await failover(cluster, owner, others[0]!);
  release();
  await eventually(() => !isAlive(pid), waitMs, "the watchdog has killed the guest");
  for (const leases of [2, 3]) {
    if (leases === 3) await owner.kill9();
    await owner.start();
    await eventually(() => count(owner, "HoldLease") === leases, waitMs, "the worker has a lease again");
  }
  expect(traceLines(owner.traces).filter(({ event }) => event === "FindOverdueVm")).toMatchObject([{ runs: false }]);
  const reservation = `VM web was still alive on ${owner.name}`;

  // The permanent check is a process of its own, which this daemon starts at once.
  await owner.stop();
  owner.launchOptions = { ...owner.launchOptions, flags: [...(owner.launchOptions.flags ?? []), "--verify"] };
  await owner.start();
  const check = async () => (await owner.json(["node", "status"])).traceCheck;
  await eventually(async () => (await check())?.hasOverdueGuests === true, waitMs, "the permanent check has found it");
  expect(await check()).toMatchObject({ state: "following", detail: expect.stringContaining(reservation) });
  expect((await cluster.verifyTraces("unconfirmed")).stdout).toContain(`warning: ${reservation}`);
});
