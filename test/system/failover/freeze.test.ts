/** Real daemons freeze their guests at the end of the lease (row W6), and thaw only those that are still theirs. */

import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { formerBuild, level8Commit } from "../../upgrade/former-build.ts";
import { replaceAll } from "../support/cluster-level.ts";
import { continues, journalDisk, journalOn } from "../support/boot-disk.ts";
import { FailingOwners } from "../support/ceph-failover.ts";
import { eventsIn, roundsIn } from "../support/ceph-vm.ts";
import { missingForCeph, TestCeph } from "../support/ceph.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceLines } from "../support/evidence.ts";
import { freeAddress } from "../support/free-port.ts";
import { isFrozen, missingForFreezer, thawByForce } from "../support/freezer-here.ts";
import { create, flags, frozen, give, shows, waitMs } from "../support/frozen-guests.ts";
import { diskOf } from "../support/marked-disk.ts";
import { isAlive, killIfThere, processesIn } from "../support/own-processes.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import { underStoppingSystemd } from "../support/stopping-systemd.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const count = (node: TestNode, event: string): number =>
  traceLines(node.traces).filter((it) => it.event === event).length;

async function threeWorkers(): Promise<[Cluster, TestNode, TestNode, TestNode]> {
  const cluster = await run.cluster(3, { flags });
  await cluster.work("--cpus", "4", "--memory", "512", "--disk", "256");
  await give(cluster.any, "cluster transfer n1");
  return [cluster, ...(cluster.nodes as [TestNode, TestNode, TestNode])];
}

function failsOver(cluster: Cluster, vm: string, from: TestNode): Promise<Json> {
  const runsElsewhere = async (): Promise<Json> => {
    const shown = await cluster.vm(vm, cluster.node("n1"));
    return shown.ownerName !== from.name && shown.observed === "running" && shown;
  };
  return eventually(runsElsewhere, waitMs, `${vm} fails over`);
}

describe.skipIf(missingForFreezer() !== null)("with a freezer (needs root)", () => {
  test("without a quorum, a VM is shown as frozen, and then continues; the others are killed", async () => {
    const cluster = await run.cluster(2, { flags });
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const metrics = await freeAddress();
    n1.launchOptions = { flags: [...flags, "--metrics", metrics] };
    await n1.restart();
    await cluster.leader();
    await cluster.work("--cpus", "8", "--memory", "1024");
    expect(await give(n1, "cluster failover")).toMatchObject({ onLeaseLoss: "freeze" });
    expectRefusal(await n1.cli(["cluster", "failover", "--on-lease-loss", "pause"]), 2, "INVALID_ARGUMENT");
    const web = await create(n1, "web", "--driver process --health process --restart always");
    const unwatched = await create(n2, "unwatched");

    expect(await give(n1, "cluster failover --on-lease-loss kill")).toMatchObject({ onLeaseLoss: "kill" });
    await shows(n1, "web", { onLeaseLoss: "kill" });
    await give(n1, "vm create early --node n1 --driver process --wait");
    await give(n1, "cluster failover --on-lease-loss freeze");
    await shows(n1, "web", { onLeaseLoss: "freeze" });
    await shows(n2, "unwatched", { onLeaseLoss: "freeze" });
    const early = await shows(n1, "early", {
      onLeaseLoss: "kill",
      killReason: expect.stringContaining("started before"),
    });
    expect(succeeded(await n1.cli(["vm", "status", "web"])).stdout).toMatch(/^on lease loss +freeze$/m);

    await n2.kill9();
    await Promise.all([frozen(web.pid), frozen(unwatched.pid)]);
    await shows(n1, "web", { observed: "frozen", pid: web.pid, troubles: [{ kind: "frozen", severity: "down" }] });
    expect(succeeded(await n1.cli(["vm", "list"])).stdout).toMatch(/^web +frozen /m);
    expect(await (await fetch(`http://${metrics}/metrics`)).text()).toContain("\nblixard_vms_frozen 1\n");
    await eventually(() => !isAlive(early.pid), waitMs, "the guest without a freezer is killed");
    // Longer than the kill budget.
    await delay(5_000);

    await n2.start();
    for (const { name, pid, generation } of [web, unwatched]) {
      await eventually(() => !isFrozen(pid), waitMs, `${name} is thawed`);
      await shows(n1, name, { observed: "running", pid, generation, onLeaseLoss: "freeze" });
      expect(succeeded(await n1.cli(["vm", "exec", name, "--", "echo", "here"])).stdout).toBe("here\n");
    }
    await shows(n1, "early", { observed: "running", generation: early.generation + 1, onLeaseLoss: "freeze" });
    expect([count(n1, "ThawVm"), count(n2, "ThawVm")]).toEqual([1, 1]);
    const file = join(run.directory, "frozen.jsonl");
    await give(n1, `trace export --audit ${file}`);
    const records = readFileSync(file, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    const { outages } = records.find(({ kind, body }) => kind === "protection" && body.name === "web").body;
    expect(outages).toMatchObject([{ cause: "frozen" }]);
    expect(outages[0].toMs - outages[0].fromMs).toBeGreaterThanOrEqual(5_000);
    expect((await cluster.verifyTraces()).stdout).toContain("no VM runs on two nodes: held");
  });

  test("the leader keeps its quorum through an outage, and guests continue although their workers return late", async () => {
    const cluster = await run.cluster(1, { flags });
    const leader = cluster.any;
    await give(leader, "cluster voters 1");
    const workers = [await cluster.make("n2"), await cluster.make("n3")];
    const pids: number[] = [];
    for (const node of workers) {
      node.launchOptions = { flags };
      await node.start();
      const { token } = await give(leader, `cluster token ${node.name}`);
      await give(node, `cluster join ${leader.address} --token ${token} --learner`);
      await give(node, "worker register --cpus 4 --memory 512 --disk 256");
      pids.push((await create(node, `on-${node.name}`)).pid);
    }
    const troubles = async (): Promise<string[]> =>
      (await leader.json(["node", "status"])).troubles.map(({ kind }: Json) => kind);
    for (const node of workers) {
      node.pause();
      await delay(1_000);
    }
    const haveFailed = async (): Promise<boolean> =>
      (await give(leader, "worker list")).workers.every(({ health }: Json) => health === "failed");
    await eventually(haveFailed, waitMs, "both workers are past the failover time");
    expect(await troubles()).toEqual(["failover-suspended"]);

    workers[0]!.resume();
    await eventually(async () => (await troubles()).length === 0, waitMs, "the outage is over");
    await delay(1_000);
    workers[1]!.resume();
    for (const [at, node] of workers.entries()) {
      await eventually(() => !isFrozen(pids[at]!), waitMs, "the guest is thawed");
      await shows(node, `on-${node.name}`, { observed: "running", pid: pids[at] });
    }
    expect(count(leader, "ExpireLease")).toBe(0);
  });

  test("the raise to level 10 makes a cluster freeze, and names the guests that are still killed", async ({ skip }) => {
    const { directory: program = "", missing } = await formerBuild(level8Commit);
    skip(missing !== undefined, missing);
    const cluster = await run.cluster(1, { program });
    const node = cluster.any;
    await replaceAll(cluster, steadyVms);
    await cluster.work("--cpus", "4", "--memory", "512", "--disk", "256");
    for (const more of ["old --wait", "restarted --wait", "pinned --failover never --wait", "idle --no-start"])
      await give(node, `vm create ${more} --driver process`);
    const before = succeeded(await node.cli(["cluster", "upgrade"]));
    expect(before.stderr).toMatch(
      /kills these VMs instead of freezing them: old, restarted\. The cluster is set to kill; level 10/,
    );

    const raised = await give(node, "cluster upgrade --finish");
    expect(raised).toMatchObject({ onLeaseLoss: { killed: ["old", "restarted"], unknown: [] } });
    expect(await give(node, "cluster failover")).toMatchObject({ onLeaseLoss: "freeze" });
    await give(node, "vm restart restarted --wait");
    await shows(node, "restarted", { onLeaseLoss: "freeze" });
    expect(succeeded(await node.cli(["cluster", "upgrade"])).stderr).toMatch(/freezing them: old\. Restart each/);

    await cluster.killOnLeaseLoss();
    const after = succeeded(await node.cli(["cluster", "upgrade"]));
    expect(after.stderr).toMatch(/freezing them: old, restarted\. The cluster is set to kill; `blixard/);
  });

  test("cluster upgrade says that it does not know the fate of a guest whose worker is silent", async () => {
    const cluster = await run.cluster(3, steadyVms);
    await cluster.work("--cpus", "4", "--memory", "512", "--disk", "256");
    const leader = await cluster.leader();
    const [silent] = await cluster.followers();
    await Promise.all([create(leader, "near"), create(silent!, "far")]);
    await silent!.stop();
    expect(await give(leader, "cluster upgrade")).toMatchObject({ onLeaseLoss: { killed: [], unknown: ["far"] } });
  });

  test("a frozen guest holds up no failover, and its worker kills it before it asks for a lease", async () => {
    const [cluster, , n2] = await threeWorkers();
    const { pid } = await create(n2, "web");
    n2.pause();
    await failsOver(cluster, "web", n2);
    expect(isFrozen(pid)).toBe(true);
    n2.resume();
    await cluster.workersAreHealthy();
    expect([isAlive(pid), count(n2, "ThawVm")]).toEqual([false, 0]);
    expect((await cluster.verifyTraces()).stdout).toContain("no VM runs on two nodes: held");
  });

  test("a recovery on a worker whose VM has failed over kills its frozen guest, and so does a retirement", async () => {
    const [cluster, n1, n2, n3] = await threeWorkers();
    const { pid } = await create(n2, "web");
    const retired = await create(n3, "db");
    await n2.kill9();
    await failsOver(cluster, "web", n2);
    await Promise.all([n1.kill9(), n3.kill9()]);
    await frozen(retired.pid);
    expect(isFrozen(pid)).toBe(true);
    succeeded(await run.cli(["cluster", "recover", "--data-dir", n2.dataDir, "--yes"]));
    expect(isAlive(pid)).toBe(false);
    await n2.start();
    expect((await shows(n2, "web", { observed: "running", ownerName: "n2", generation: 2 })).pid).not.toBe(pid);
    await n3.start();
    await eventually(() => !isAlive(retired.pid), waitMs, "the retired node kills its guest");
    expect([count(n2, "ThawVm"), count(n3, "ThawVm")]).toEqual([0, 0]);
  });

  test("a frozen guest outlives its daemon, and node end-vms kills it", async () => {
    const cluster = await run.cluster(2, { flags });
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    await cluster.work();
    const { pid } = await create(n1, "web");
    await n2.kill9();
    await frozen(pid);
    await n1.stop();
    expect(isFrozen(pid)).toBe(true);
    const { ended } = succeeded(await run.cli(["node", "end-vms", "--data-dir", n1.dataDir, "--json"])).json;
    expect([ended, isAlive(pid)]).toMatchObject([[{ name: "web", how: "lease-expired" }], false]);
  });

  /** Returns two nodes without a quorum, and a guest that is frozen on n1. `before` runs while they have one. */
  async function frozenOnFirst(before: (n1: TestNode) => Promise<unknown>, environment = {}) {
    const cluster = await run.cluster(2, { flags, environment });
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    await cluster.work();
    const { pid, generation } = await create(n1, "web");
    await before(n1);
    await n2.kill9();
    await frozen(pid);
    return { cluster, n1, n2, pid, generation };
  }

  test("a restore into a directory with nothing but the run directories kills the frozen guest there", async () => {
    const backup = join(run.directory, "frozen.backup");
    const { n1, pid } = await frozenOnFirst((node) => give(node, `cluster backup ${backup}`));
    await n1.kill9();
    const dataDir = join(run.directory, "restored");
    mkdirSync(dataDir, { mode: 0o700 });
    renameSync(join(n1.dataDir, "vms"), join(dataDir, "vms"));
    expect(isFrozen(pid)).toBe(true);
    const target = ["--data-dir", dataDir, "--id", "n1", "--address", n1.address];
    succeeded(await run.cli(["cluster", "restore", backup, ...target]));
    expect(isAlive(pid)).toBe(false);
  });

  test("a former member that joins with its disks kills its frozen guest", async () => {
    const { n1, n2, pid } = await frozenOnFirst(async () => undefined);
    await n1.kill9();
    succeeded(await run.cli(["cluster", "recover", "--data-dir", n2.dataDir, "--yes"]));
    await n2.start();
    const next = await shows(n2, "web", { observed: "running", ownerName: "n2" });
    expect(isFrozen(pid)).toBe(true);
    const { token } = await give(n2, "cluster token n1");
    succeeded(await run.cli(["join", token, "--keep-disks", "--no-qemu", "--data-dir", n1.dataDir]));
    expect(isAlive(pid)).toBe(false);
    await shows(n2, "web", { observed: "running", pid: next.pid });
    succeeded(await n1.process(["node", "stop"]));
  });

  test("a shutdown of the machine kills its frozen guest, and the VM starts again afterwards", async () => {
    const environment = underStoppingSystemd(run.directory);
    const { cluster, n1, n2, pid, generation } = await frozenOnFirst(async () => undefined, environment);
    await shows(n1, "web", { observed: "frozen" });
    expect([await n1.stop(), isAlive(pid)]).toEqual([0, false]);
    for (const node of [n1, n2]) node.launchOptions = { flags };
    await Promise.all([n1.start(), n2.start()]);
    await shows(n1, "web", { observed: "running", generation: generation + 1 });
    expect(count(n1, "ThawVm")).toBe(0);
    expect((await cluster.verifyTraces()).stdout).toContain("no VM runs on two nodes: held");
  });

  test.skipIf(missingForQemu("qemu-nbd") !== null)(
    "a guest that is thawed by force after a failover does not reach its replica, is killed, and is in the trace",
    async () => {
      const [cluster, n1, n2] = await threeWorkers();
      const file = join(run.directory, "journal.raw");
      writeFileSync(file, journalDisk());
      await n1.json(["image", "import", file, "--name", "journal", "--memory", "32"]);
      const { pid, uuid } = await create(n2, "db", "--image journal --offline --replicas 2");
      await shows(n1, "db", { secondCopy: { state: "in-sync" } });
      await eventually(async () => (await cluster.vm("db")).secondCopy.lacks === undefined, waitMs, "it can fail over");
      const directory = join(n2.dataDir, "vms", uuid);

      n2.pause();
      const next = cluster.node((await failsOver(cluster, "db", n2)).ownerName);
      // The next guest would hide a late write with its own.
      await give(n1, "vm pause db --wait");
      const before = readFileSync(diskOf(next, uuid));
      const flushed = roundsIn(directory);
      expect(journalOn(before)).toHaveLength(2);
      expect(continues(journalOn(before), [{ ...journalOn(before)[0]!, rounds: flushed }])).toBe(true);

      // Its keepers would kill it before it can try to write.
      const keepers = processesIn(directory).filter((process) => process.pid !== pid);
      for (const keeper of keepers) killIfThere(keeper.pid, "SIGSTOP");
      thawByForce(pid);
      await eventually(() => eventsIn(directory).includes("QUORUM_REPORT_BAD"), waitMs, "the guest tries to write");
      for (const keeper of keepers) killIfThere(keeper.pid, "SIGCONT");
      await eventually(() => !isAlive(pid), waitMs, "its keepers kill it");
      expect(readFileSync(diskOf(next, uuid)).equals(before)).toBe(true);
      expect(roundsIn(directory)).toBeLessThanOrEqual(flushed + 1);

      n2.resume();
      await cluster.workersAreHealthy();
      await run.stopClusters();
      const verdict = (await run.cli(["verify", ...cluster.nodes.map(({ traces }) => traces), "--json"])).json;
      expect(verdict).toMatchObject({ kind: "accepted", overdue: [{ vm: "db" }] });
    },
  );

  test.skipIf((missingForQemu() ?? missingForCeph()) !== null)(
    "a guest that is thawed by force after a failover cannot write to Ceph",
    async () => {
      const [ceph, [cluster, n1]] = await Promise.all([TestCeph.start(), threeWorkers()]);
      try {
        await n1.json(["pool", "add", "big", ...ceph.flags]);
        const owners = await FailingOwners.create(cluster, ceph, run.directory);
        await shows(n1, "journal", { onLeaseLoss: "freeze" });
        await owners.failOver("thawed by force");
        await give(n1, "vm delete journal --yes --wait");
      } finally {
        await ceph.end();
      }
    },
  );
});
