/**
 * A worker with a VM fails (rows W5, W6): it is killed, or stopped by SIGSTOP so that it cannot stop the VM itself. The
 * VM must start on another worker, and two instances must never run at the same time. All nodes share this machine, so
 * the test checks the processes continuously. `freeze.test.ts` has the guests that are frozen instead.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, beforeEach, expect, test } from "vitest";
import { optionalPart } from "../../skips/optional-part.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn, traceLines } from "../support/evidence.ts";
import { expectRefusal } from "../support/program.ts";
import { isAlive } from "../support/own-processes.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const withQemu = optionalPart("the watchdog ends a paused VM under QEMU", missingForQemu());
let cluster: Cluster;
const leases = shortLeases();

beforeAll(async () => {
  cluster = await run.cluster(3, leases);
  await cluster.killOnLeaseLoss();
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
});

beforeEach(() => cluster.reset());

/**
 * Checks the processes of a VM until the returned function is called, which returns all cases of two at the same time.
 */
function watch(uuid: string): () => readonly string[] {
  const seen: string[] = [];
  const elsewhere = new Set<number>();
  const timer = setInterval(() => {
    const guests = guestsIn(run.directory, uuid, elsewhere);
    if (guests.length > 1) seen.push(guests.map(({ pid, directory }) => `${pid} in ${directory}`).join(" and "));
  }, 20);
  return () => {
    clearInterval(timer);
    return seen;
  };
}

/** Makes a VM on a follower and returns the follower. */
async function ownerOf(name: string, driver = "process"): Promise<{ owner: TestNode; uuid: string }> {
  const [follower] = await cluster.followers();
  const { uuid } = (
    await follower!.json([
      "vm",
      "create",
      name,
      "--driver",
      driver,
      "--node",
      follower!.name,
      "--wait",
      "--timeout",
      "180s",
    ])
  ).vm;
  const { ownerId } = await cluster.vm(name, follower);
  return { owner: cluster.node(ownerId), uuid };
}

/**
 * Waits until the VM runs on another worker. Returns the duration, which must not be shorter than the configured times.
 */
async function waitForFailover(lost: TestNode, name: string): Promise<number> {
  const start = performance.now();
  const others = cluster.live.filter((node) => node !== lost);
  await eventually(
    async () => {
      const vm = await cluster.vm(name, others[0]);
      return vm.observed === "running" && vm.ownerId !== lost.id && vm.pid !== null;
    },
    90_000,
    `${name} runs without ${lost.name}`,
  );
  const tookMs = performance.now() - start;
  expect(tookMs).toBeGreaterThanOrEqual(leases.failoverMs - leases.leaseMs);
  return tookMs;
}

function report(how: string, tookMs: number): void {
  process.stdout.write(
    `failover of a worker that was ${how}: ${(tookMs / 1000).toFixed(1)} s; the last renewal was at most ${(leases.leaseMs / 1000).toFixed(1)} s before, so no sooner than ${((leases.failoverMs - leases.leaseMs) / 1000).toFixed(1)} s, and no later than ${(leases.failoverMs / 1000).toFixed(1)} s and the start of the VM\n`,
  );
}

test.each([
  ["a worker", "orphaned", false],
  ["a worker with the watchdog of its VM", "unwatched", true],
])("after %s is killed, the VM ends in time and then starts on another worker", async (what, name, alsoWatchdog) => {
  const { owner, uuid } = await ownerOf(name);
  const before = held(owner);
  const two = watch(uuid);
  await owner.kill9();
  const watchdog = JSON.parse(readFileSync(join(owner.dataDir, "vms", uuid, "watchdog.json"), "utf8")) as {
    readonly pid: number;
  };
  if (alsoWatchdog) process.kill(watchdog.pid, "SIGKILL");
  report(`killed (${what})`, await waitForFailover(owner, name));
  expect(two()).toEqual([]);
  expect(guestsIn(run.directory, uuid)).toHaveLength(1);
  await owner.start();
  await eventually(() => held(owner) > before, 90_000, `${owner.name} holds a lease again`);
  expect(guestsIn(run.directory, uuid)).toHaveLength(1);
});

test("after a worker is paused with SIGSTOP, its VM ends and then runs on another worker, also after the worker resumes", async () => {
  const { owner, uuid } = await ownerOf("paused");
  const before = held(owner);
  const two = watch(uuid);
  owner.pause();
  report("stopped", await waitForFailover(owner, "paused"));
  owner.resume();
  await eventually(() => held(owner) > before, 90_000, `${owner.name} holds another lease`);
  const vm = await cluster.vmWithPid("paused", owner);
  expect(vm.ownerId).not.toBe(owner.id);
  expect(guestsIn(run.directory, uuid).map(({ pid }) => pid)).toEqual([vm.pid]);
  expect(two()).toEqual([]);
  expect(traceLines(owner.traces).some((line) => line.event === "LoseLease")).toBe(true);
});

test(`a worker and its VM ${withQemu ? "under QEMU" : "(a process: there is no QEMU here)"} are paused with SIGSTOP: the watchdog ends the VM`, async () => {
  const { owner, uuid } = await ownerOf("frozen", withQemu ? "qemu" : "process");
  const [guest] = guestsIn(run.directory, uuid);
  const two = watch(uuid);
  process.kill(guest!.pid, "SIGSTOP");
  owner.pause();
  report("stopped together with its VM", await waitForFailover(owner, "frozen"));
  expect(isAlive(guest!.pid)).toBe(false);
  owner.resume();
  await eventually(
    async () => (await cluster.vm("frozen", owner)).ownerId !== owner.id,
    90_000,
    `${owner.name} knows that its VM has gone`,
  );
  expect(guestsIn(run.directory, uuid)).toHaveLength(1);
  expect(two()).toEqual([]);
  await cluster.any.json(["vm", "delete", "frozen", "--wait"]);
}, 300_000);

test("a VM that ends while its only daemon stands still starts again by an entry, with an event", async () => {
  const alone = await run.cluster(1, leases);
  await alone.killOnLeaseLoss();
  await alone.work("--cpus", "2", "--memory", "512", "--disk", "64");
  const node = alone.any;
  const { vm } = await node.json(["vm", "create", "lone", "--driver", "process", "--restart", "never", "--wait"]);
  const { pid, generation } = await alone.vmWithPid("lone");
  node.pause();
  await eventually(() => !isAlive(pid), 90_000, "the watchdog has ended the VM");
  node.resume();
  const runsAgain = async () => {
    const now = await alone.vm("lone");
    return now.generation > generation && now.observed === "running";
  };
  await eventually(runsAgain, 90_000, "the VM runs as a new generation");
  expect((await node.cli(["events", "--kind", "vm"])).stdout).toMatch(/interrupted.*its worker lost its lease/);
  const launches = traceLines(node.traces).filter((line) => line.event === "LaunchVm" && line.uuid === vm.uuid);
  expect(new Set(launches.map((line) => line.generation)).size).toBe(launches.length);
  expect(launches.every((line) => line.once)).toBe(true);
});

test("after a migration and a drain the VM runs exactly once, on another worker", async () => {
  const node = cluster.any;
  const created = await node.json(["vm", "create", "mover", "--driver", "process", "--node", "n2", "--wait"]);
  const { uuid } = created.vm;
  const two = watch(uuid);
  await node.json(["vm", "migrate", "mover", "--to", "n3", "--wait"]);
  expect(await cluster.vm("mover")).toMatchObject({ ownerId: cluster.node("n3").id, observed: "running" });
  await node.json(["worker", "drain", "n3", "--monitor"]);
  await eventually(
    async () => (await cluster.vm("mover")).observed === "running",
    90_000,
    "the VM that was drained away runs",
  );
  expect((await cluster.vm("mover")).ownerId).not.toBe(cluster.node("n3").id);
  const { workers } = await node.json(["worker", "list", "--consistent"]);
  expect(workers.find((worker: { name: string }) => worker.name === "n3")).toMatchObject({ admin: "drained", vms: 0 });
  await node.json(["worker", "undrain", "n3"]);
  expect(two()).toEqual([]);
  expect(guestsIn(run.directory, uuid)).toHaveLength(1);
  const { ownerId } = await cluster.vm("mover");
  const holders = (): readonly string[] =>
    cluster.nodes.filter(({ dataDir }) => existsSync(join(dataDir, "vms", uuid))).map(({ id }) => id);
  await eventually(() => holders().join() === ownerId, 90_000, "only its owner has a directory of it");
  expectRefusal(await node.cli(["vm", "migrate", "nobody"]), 3, "NOT_FOUND");
});

test("lease times with which a VM could run twice are refused", async () => {
  const flags = ["--listen", "127.0.0.1:0", "--data-dir", join(run.directory, "hasty")];
  const outcome = await run.cli([
    "node",
    "start",
    "--id",
    "hasty",
    ...flags,
    "--worker-lease",
    "20s",
    "--failover-after",
    "25s",
  ]);
  expectRefusal(outcome, 2, "INVALID_CONFIG");
  expect(outcome.stderr).toMatch(/failover-after of at least 26000ms/);
});

/** Returns how many leases the node has held. */
function held(node: TestNode): number {
  return traceLines(node.traces).filter((line) => line.event === "HoldLease").length;
}
