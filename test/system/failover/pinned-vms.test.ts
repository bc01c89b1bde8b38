/**
 * VMs that are bound to their worker (row D9), with real daemons: they outlive lease, daemon, watchdog and quorum.
 * `pinned-vms-assertions.test.ts` moves them to other workers.
 */

import { randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { optionalPart } from "../../skips/optional-part.ts";
import { becomes, count, create, threeWorkers, waitMs } from "../support/pinned-vms.ts";
import { shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { isAlive } from "../support/own-processes.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";

const run = useRunWithClusterPerTest();
const withQemu = optionalPart("a VM under QEMU outlives its daemon and is adopted", missingForQemu());
const driver = withQemu ? "qemu" : "process";

test(`a VM with a disk (${driver}) outlives its daemon, its watchdog and the quorum, and is adopted`, async () => {
  const { cluster, owner, others } = await threeWorkers(run);
  await cluster.killOnLeaseLoss();
  const { uuid, pid } = await create(cluster, "db", owner, "--driver", driver, "--disk", "8");
  const later = await create(cluster, "later", owner, "--driver", "process");
  await owner.json(["vm", "set", "later", "--failover", "never"]);
  await eventually(() => count(owner, "FreeVm") === 2, waitMs, "the running VM has lost its deadline");
  const leased = await create(cluster, "leased", owner, "--driver", "process");
  const inGuest = async (command: string) =>
    succeeded(await cluster.any.cli(["vm", "exec", "db", "--timeout", "90s", "--", "sh", "-c", command])).stdout;
  const memory = await inGuest("cat /proc/sys/kernel/random/boot_id");
  const { stdout: booted } = succeeded(await owner.cli(["vm", "logs", "db"]));

  await owner.kill9();
  process.kill(JSON.parse(readFileSync(join(owner.dataDir, "vms", uuid, "watchdog.json"), "utf8")).pid, "SIGKILL");
  await becomes(cluster, "db", "unreachable");
  expect([pid, later.pid, leased.pid].map(isAlive)).toEqual([true, true, false]);
  expect(succeeded(await cluster.any.cli(["vm", "list"])).stdout).toMatch(
    new RegExp(`^db +unreachable[^]*^db(, later)?: .*worker ${owner.name} does not answer and may still run it`, "m"),
  );
  expect(succeeded(await cluster.any.cli(["events"])).stdout).toContain(`db, later stay on ${owner.name}`);
  expectRefusal(await cluster.any.cli(["vm", "start", "db", "--accept-data-loss"]), 6, "WRONG_STATE", /may still run/);
  await owner.start();
  await becomes(cluster, "db", "running");
  await eventually(() => count(owner, "HoldLease") >= 2, waitMs, "the worker has a lease again");

  const lost = count(owner, "LoseLease");
  for (const node of others) await node.kill9();
  await eventually(() => count(owner, "LoseLease") > lost, waitMs, "the lease ends without a quorum");
  for (const node of others) await node.start();
  await eventually(async () => (await cluster.vm("db")).pid === pid, waitMs, "the cluster knows the same process");
  expect(await cluster.vm("db")).toMatchObject({ observed: "running", generation: 1, failover: "never" });
  expect(await inGuest("cat /proc/sys/kernel/random/boot_id")).toBe(memory);
  expect(succeeded(await owner.cli(["vm", "logs", "db"])).stdout.startsWith(booted)).toBe(true);
  const { stdout: events } = succeeded(await cluster.any.cli(["events"]));
  expect(events).toMatch(/failed .*db, later stay on n\d[^]*returned .*has kept db, later/);
  expect(events).not.toMatch(/(db|later) +interrupted/);
  // What a worker reports is not the deed of an administrator.
  expect(events).not.toMatch(/vm db running .* by /);

  // The bond lasts as long as the process.
  expect(await owner.json(["vm", "set", "later", "--failover", "lease"])).toMatchObject({ nextStart: ["failover"] });
  await owner.json(["vm", "restart", "later", "--wait"]);
  const restarted = (await cluster.vmWithPid("later")).pid;
  expect(succeeded(await owner.process(["node", "stop"])).stderr).toContain("pinned to it and keep running: db");
  await eventually(() => !isAlive(restarted), waitMs, "the next process ends with the lease");
  expect(isAlive(pid)).toBe(true);
  const ended = JSON.parse(succeeded(await run.cli(["node", "end-vms", "--data-dir", owner.dataDir, "--json"])).stdout);
  expect([ended.ended.map(({ name }: { name: string }) => name), isAlive(pid)]).toEqual([["db"], false]);
  expect(existsSync(join(owner.dataDir, "vms", uuid, "disk.raw"))).toBe(true);
  expectRefusal(await run.cli(["node", "end-vms", "--data-dir", others[0]!.dataDir]), 6, "DATA_DIR_LOCKED");
  await Promise.all(cluster.live.map((node) => node.stop()));
});

test("a VM with a disk is pinned, also through the API; one without keeps its lease", async () => {
  const cluster = await run.cluster(1, shortLeases());
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  const node = cluster.any;
  const request = { client: randomUUID(), sequence: 1, acknowledged: 1 };
  await node.ask((client) => client.vm.create({ request, name: "api", driver: "process", diskMib: 8 }));
  await node.json(["vm", "create", "plain", "--driver", "process", "--no-start"]);
  await node.json([
    "vm",
    "create",
    "leased",
    "--driver",
    "process",
    "--disk",
    "8",
    "--failover",
    "lease",
    "--no-start",
  ]);
  await node.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--no-start"]);
  await node.json(["vm", "clone", "db", "copy"]);
  const failoverOf = async (name: string) => (await cluster.vm(name)).failover;
  expect(await Promise.all(["api", "plain", "leased", "db", "copy"].map(failoverOf))).toEqual([
    "never",
    undefined,
    "lease",
    "never",
    "never",
  ]);
});
