/**
 * Bugs in leases and in the deadlines of watchdogs. `planted-bugs.ts` explains these tests. In each of them the leader
 * is the only voter, so it keeps its quorum while the other daemon is dead.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import type { TestNode } from "../support/test-node.ts";
import { command, createVm, registerWorkers } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { type PlantedCluster, waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

/** Returns the flags for a lease with which a failover takes seconds. */
function shortLease(): readonly string[] {
  const { flags } = shortLeases();
  return flags.slice(flags.indexOf("--worker-lease"));
}

/** Makes both nodes workers, starts a VM on `owner`, and returns its uuid. */
async function startVmOn(leader: TestNode, owner: TestNode): Promise<string> {
  await command(leader, "cluster", "failover", "--on-lease-loss", "kill");
  await registerWorkers(leader, owner);
  return createVm(leader, "web", "--node", owner.name, "--wait");
}

/** Kills the daemon of `owner`, and waits until its VM runs on `leader`, too. */
async function runTwice(cluster: PlantedCluster, leader: TestNode, owner: TestNode, uuid: string): Promise<void> {
  await owner.kill9();
  const hasMoved = async (): Promise<boolean> => {
    const { ownerId, observed } = (await command(leader, "vm", "list")).vms[0];
    return ownerId === leader.id && observed === "running";
  };
  await eventually(hasMoved, waitMs, `the VM runs on ${leader.name}`);
  await cluster.runsOn(uuid, leader, owner);
}

/**
 * Lets a VM outlive the lease of its worker, whose daemon then returns and ends the guest. The daemon is killed and not
 * frozen, because the lines of a frozen one are those of a suspended machine, which give only a reservation.
 */
async function outliveLease(cluster: PlantedCluster): Promise<void> {
  const lease = shortLease();
  const [n1, n2] = await cluster.form({ lease }, { hasBug: true, isLearner: true, lease });
  const uuid = await startVmOn(n1, n2);
  const deadline = (): string => readFileSync(join(n2.dataDir, "vms", uuid, "lease"), "utf8");
  const first = deadline();
  await eventually(() => deadline() !== first, waitMs, "the watchdog has got a renewal");
  await runTwice(cluster, n1, n2, uuid);
  await n2.start();
  await eventually(() => n2.log.includes("VM ended"), waitMs, "n2 has ended its guest");
}

plantedBug("the watchdog gets its deadline in the wrong unit", {
  patches: [
    {
      file: "core/worker/vms/vm-launch.js",
      right: '{ kind: "renew", uuid, untilMs }',
      wrong: '{ kind: "renew", uuid, untilMs: untilMs * 1000 }',
    },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["SetDeadline"],
  says: /n2 gives its guests a deadline \d+ ms after it asked for its last granted renewal/,
  provoke: outliveLease,
});

// The line about the deadline is written before this code gets the request.
plantedBug("the driver gets another deadline than the request has", {
  patches: [
    {
      file: "daemon/worker/local-vms.js",
      right: "this.#running(uuid).renew(untilMs)",
      wrong: "this.#running(uuid).renew(untilMs * 1000)",
    },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["FindOverdueVm"],
  says: /`web` still ran on n2 after another worker had started it/,
  provoke: outliveLease,
});

plantedBug("a leader that is elected again keeps the renewal times of its former term", {
  patches: [
    {
      file: "core/worker/duties/lease-book.js",
      right: "            renewal.ms = nowMs;",
      wrong: "            renewal.ms ??= nowMs;",
    },
    // The outdated times look like an outage, whose grace would hide the bug.
    { file: "core/worker/duties/lease-book.js", right: "|| graceMs > 0", wrong: "" },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["ExpireLease"],
  says: /n1 calls the lease of n3 expired \d+ ms after it became the leader, and must wait for \d+ ms/,
  async provoke(cluster) {
    const lease = ["--worker-lease", "15s", "--kill-budget", "1s", "--failover-after", "18s"];
    const [n1, n2, n3] = await cluster.form({ hasBug: true, lease }, { lease }, { isLearner: true, lease });
    await registerWorkers(n1, n2, n3);
    const uuid = await createVm(n1, "web", "--node", "n3", "--wait");
    await command(n1, "cluster", "transfer", "n2");
    // Nothing happens for the failover time, while n2 renews the leases.
    await sleep(19_000);
    n3.pause();
    await command(n2, "cluster", "transfer", "n1");
    await eventually(() => cluster.guests(uuid).length === 2, waitMs, "the VM has two processes");
  },
});

plantedBug("a worker takes the milliseconds of its lease for seconds", {
  patches: [
    { file: "core/worker/lease/lease-keeper.js", right: "sentMs + leaseMs;", wrong: "sentMs + leaseMs * 1000;" },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["SetDeadline"],
  says: /n2 gives its guests a deadline \d+ ms after it asked for its last granted renewal/,
  provoke: outliveLease,
});

plantedBug("a leader waits for its own failover time, although the lease of the worker is longer", {
  patches: [
    {
      file: "core/worker/duties/lease-book.js",
      right: "Math.max(failoverAfterOf(state)",
      wrong: "Math.min(failoverAfterOf(state)",
    },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["ExpireLease"],
  says: /n1 calls the lease of n2 expired after \d+ ms, and its VMs may run for \d+ ms/,
  async provoke(cluster) {
    const [n1, n2] = await cluster.form({ hasBug: true, lease: shortLease() }, { isLearner: true });
    await runTwice(cluster, n1, n2, await startVmOn(n1, n2));
  },
});

plantedBug("a leader does not wait for the kill budget", {
  patches: [{ file: "core/worker/duties/lease-book.js", right: "/ 1000) + lease.killBudgetMs", wrong: "/ 1000)" }],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["ExpireLease"],
  says: /n1 calls the lease of n2 expired after \d+ ms, and its VMs may run for \d+ ms/,
  async provoke(cluster) {
    const longBudget = ["--worker-lease", "3s", "--kill-budget", "10m", "--failover-after", "12m"];
    const [n1, n2] = await cluster.form({ hasBug: true, lease: shortLease() }, { isLearner: true, lease: longBudget });
    await registerWorkers(n1, n2);
    await n2.kill9();
    const hasExpired = async (): Promise<boolean> =>
      (await n1.cli(["events", "--kind", "worker"])).stdout.includes("n2 failed");
    await eventually(hasExpired, waitMs, "n1 calls the lease of n2 expired, long before its kill budget has passed");
  },
});

// Two guards prevent this, so it needs two bugs.
plantedBug("a node that never had a lease runs a VM", {
  patches: [
    {
      file: "core/worker/lease/lease-keeper.js",
      right: "lease === undefined && !this.#wanted && !state.workers.has(this.#self)",
      wrong: "lease === undefined",
    },
    {
      file: "core/worker/lease/lease-keeper.js",
      right: "return this.#holding !== 0 &&",
      wrong: "return lease === undefined || this.#holding !== 0 &&",
    },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["LaunchVm"],
  says: /n1 runs `web` without any lease/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    await cluster.runsOn(await createVm(n1, "web", "--wait"), n1);
    expect(n1.log).not.toContain("the lease is held");
  },
});

// The worker and the gate would each keep the data, so both need a bug.
plantedBug("a worker that returns removes the directory of a VM that has left, with the last copy of its data", {
  patches: [
    {
      file: "core/worker/vms/left-directory.js",
      right: 'if (kindOf(vm) === "vm" && ',
      wrong: 'if (kindOf(vm) !== "vm" && ',
    },
    {
      file: "core/worker/vms/left-directory.js",
      right: "worker.state.copies.has(copyKey(uuid, self)) || ",
      wrong: "",
    },
    {
      file: "core/state-machine/model/disks/destruction.js",
      right: "if (!hasData)",
      wrong: 'if (!hasData || step.kind === "delete")',
    },
  ],
  law: "NeverDeleteLast",
  rejectedAt: ["AskDriver"],
  says: /n2 deletes its copy of the disk of `web`, and no entry allows that/,
  async provoke(cluster) {
    const lease = shortLease();
    const [n1, n2] = await cluster.form({ lease }, { isLearner: true, lease });
    await registerWorkers(n1, n2);
    const uuid = await createVm(n1, "web", "--node", "n2", "--disk", "16", "--wait");
    const disk = join(n2.dataDir, "vms", uuid, "disk.raw");
    expect(existsSync(disk)).toBe(true);
    await n2.kill9();
    await endProcessesIn(n2.dataDir);
    await eventually(() => n1.log.includes("a worker failed"), waitMs, "n2 has failed");
    await command(n1, "worker", "drain", "n2", "--dead", "--assert", "powered off", "--confirm", "n2");
    await command(n1, "vm", "start", "web", "--accept-data-loss", "--wait");
    await cluster.start(n2, { hasBug: true, lease });
    await eventually(() => !existsSync(disk), waitMs, "the disk is gone");
  },
});
