/**
 * A VM that is bound to its worker runs elsewhere only after an operator has asserted that the machine is off, and runs
 * twice only if that was wrong (row D9). This also holds after a recovery and a restore.
 */

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { becomes, count, create, said, threeWorkers, waitMs } from "../support/pinned-vms.ts";
import { shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn, traceLines } from "../support/evidence.ts";
import { isAlive } from "../support/own-processes.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();

test("after a wrong assertion the returning worker ends its copy and keeps its disk; events and verify name it", async () => {
  const { cluster, owner } = await threeWorkers(run);
  const { uuid, pid } = await create(cluster, "db", owner, "--driver", "process", "--disk", "8");
  const drain = ["worker", "drain", owner.name, ...said];
  const start = ["vm", "start", "db", "--accept-data-loss"];
  owner.pause();
  const other = cluster.live.find((node) => node !== owner)!;
  await eventually(async () => (await cluster.vm("db", other)).observed === "unreachable", waitMs, "db is unreachable");
  expectRefusal(await other.cli([...drain, "--confirm", owner.name]), 6, "WRONG_STATE", /is not off: .* accepts/);
  await owner.kill9();
  expect(succeeded(await other.cli([...drain, "--yes"])).stderr).toMatch(/pinned to n\d and stay: db/);
  expectRefusal(await other.cli(start), 6, "WRONG_STATE", /may still run/);
  expectRefusal(await other.cli([...drain, "--confirm", other.name]), 2, "INVALID_ARGUMENT");

  await other.json([...drain, "--confirm", owner.name]);
  await other.json(start);
  await eventually(() => guestsIn(run.directory, uuid).length === 2, waitMs, "two copies run");
  await owner.start();
  await eventually(() => !isAlive(pid) && count(owner, "AskLease") >= 2, waitMs, "the worker has ended its copy");
  const steps = traceLines(owner.traces).map(({ event }) => event);
  expect(steps.lastIndexOf("VmEnded")).toBeLessThan(steps.lastIndexOf("AskLease"));
  expect(existsSync(join(owner.dataDir, "vms", uuid, "disk.raw"))).toBe(true);
  const named = /ended-twice.*still ran db .* not off, as said by .*: powered off/;
  await eventually(async () => named.test((await other.cli(["events"])).stdout), waitMs, "an event names it");

  await Promise.all(cluster.live.map((node) => node.stop()));
  const { status, stdout } = await run.cli(["verify", ...cluster.nodes.map(({ traces }) => traces)]);
  expect([status, stdout]).toEqual([8, expect.stringMatching(/AssertionsWereTrue: n\d still ran `db`.*powered off/)]);
  // All other traces of this test run must be accepted.
  for (const { traces } of cluster.nodes) rmSync(traces, { recursive: true });
});

test("a removed node ends its copy; after a recovery, each former machine needs an assertion", async () => {
  const { cluster, owner, others } = await threeWorkers(run);
  const [kept, lost] = others as [TestNode, TestNode];
  const { pid } = await create(cluster, "web", owner, "--driver", "process", "--failover", "never");
  await owner.kill9();
  await becomes(cluster, "web", "unreachable");
  await kept.json(["worker", "drain", kept.name]);
  await kept.json(["worker", "drain", owner.name, ...said, "--confirm", owner.name]);
  await eventually(async () => (await cluster.vm("web")).ownerId === lost.id, waitMs, "web has left");
  await becomes(cluster, "web", "running");
  await kept.json(["worker", "undrain", kept.name]);
  await kept.json(["cluster", "remove", owner.name, "--yes"]);
  owner.launch();
  await owner.ended;
  expect(isAlive(pid)).toBe(false);

  await lost.kill9();
  await kept.stop();
  const recovered = succeeded(await run.cli(["cluster", "recover", "--data-dir", kept.dataDir, "--yes"]));
  expect(recovered.stderr).toContain(`the former ${lost.name} may still run web`);
  await kept.start();
  await becomes(cluster, "web", "unreachable");
  succeeded(await run.cli(["node", "end-vms", "--data-dir", lost.dataDir, "--force"]));
  await kept.json(["worker", "drain", lost.name, ...said, "--confirm", lost.name]);
  await eventually(async () => (await cluster.vm("web")).ownerId === kept.id, waitMs, "web runs on the survivor");
  await becomes(cluster, "web", "running");
});

test("after a restore, pinned VMs are listed by machine, and each former machine needs a new assertion", async () => {
  const { cluster, owner, others } = await threeWorkers(run);
  const [kept, back] = others as [TestNode, TestNode];
  const web = await create(cluster, "web", owner, "--driver", "process", "--failover", "never");
  const db = await create(cluster, "db", back, "--driver", "process", "--disk", "8");
  const assertOff = (asked: TestNode, { name }: TestNode) =>
    asked.json(["worker", "drain", name, ...said, "--confirm", name]);
  const endVms = async ({ dataDir }: TestNode) =>
    succeeded(await run.cli(["node", "end-vms", "--data-dir", dataDir, "--force"]));
  // The backup contains an assertion that is not true any more when it is restored.
  await back.kill9();
  await becomes(cluster, "db", "unreachable");
  // The assertion comes with a drain, which would begin to move db if another worker had room for its disk.
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1");
  await assertOff(kept, back);
  await kept.json(["worker", "undrain", back.name]);
  const file = join(run.directory, "bound.backup");
  await kept.json(["cluster", "backup", file]);
  await back.start();
  await becomes(cluster, "db", "running");
  await Promise.all(cluster.live.map((node) => node.stop()));

  const restored = await run.cluster(0, shortLeases());
  const node = await restored.make("r1");
  const target = ["--data-dir", node.dataDir, "--id", "r1", "--address", node.address];
  const { stderr } = succeeded(await run.cli(["cluster", "restore", file, ...target]));
  expect(stderr.match(/the former \S+ may still run [^:]+/g)?.sort()).toEqual(
    [`the former ${owner.name} may still run web`, `the former ${back.name} may still run db`].sort(),
  );
  expect(stderr).toMatch(/pinned or moved after index \d+.*node end-vms.* n1, n2, n3/);
  await node.start();
  await restored.leader(waitMs, [node]);
  await restored.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  for (const name of ["web", "db"]) await becomes(restored, name, "unreachable");
  const start = ["vm", "start", "db", "--accept-data-loss"];
  expectRefusal(await node.cli(start), 6, "WRONG_STATE", /may still run/);
  expect([web.pid, db.pid].map(isAlive)).toEqual([true, true]);

  await endVms(owner);
  await assertOff(node, owner);
  await becomes(restored, "web", "running");
  expect([(await restored.vm("web")).ownerId, guestsIn(run.directory, web.uuid).length]).toEqual([node.id, 1]);
  expectRefusal(await node.cli(start), 6, "WRONG_STATE", /may still run/);
  await endVms(back);
  await assertOff(node, back);
  await node.json(start);
  await becomes(restored, "db", "running");
  expect([(await restored.vm("db")).ownerId, guestsIn(run.directory, db.uuid).length]).toEqual([node.id, 1]);
  expect(existsSync(join(back.dataDir, "vms", db.uuid, "disk.raw"))).toBe(true);
});
