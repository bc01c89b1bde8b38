/**
 * The machines of workers restart (rows V2, W10). Everything that should run runs again, whatever its restart policy,
 * and no task is repeated that has no other attempt.
 */

import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { optionalPart } from "../../skips/optional-part.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { losePower, missingForMachines, ownMachine, shutDown } from "../support/power.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const reason = missingForMachines();
const qemu = optionalPart("a microVM runs again after its machine has restarted", missingForQemu());
const attempts = join(run.directory, "attempts");
let cluster: Cluster;

const vms = ["plain", "with-disk", "fragile", ...(qemu ? ["micro"] : [])];
const programs = ["polite", "stubborn"];

beforeAll(async () => {
  if (reason !== null) return;
  cluster = await run.cluster(3, { ...steadyVms, ...ownMachine });
  await cluster.work("--cpus", "8", "--memory", "2048", "--disk", "1024");
  const n1 = cluster.node("n1");
  const create = async (name: string, ...flags: readonly string[]): Promise<Json> =>
    n1.json(["vm", "create", name, "--node", "n1", "--wait", ...flags]);
  await create("plain", "--driver", "process");
  await create("with-disk", "--driver", "process", "--disk", "8");
  await create("fragile", "--driver", "process", "--restart", "on-failure", "--restart-limit", "1");
  await create("stopped", "--driver", "process");
  await n1.json(["vm", "stop", "stopped", "--wait"]);
  if (qemu) await create("micro", "--memory", "96");
  await start(n1, "polite", "trap 'exit 0' TERM; while :; do sleep 0.1; done");
  await start(n1, "stubborn", "trap 'exit 3' TERM; while :; do sleep 0.1; done");
  const once = ["task", "submit", "--name", "once", "--attempts", "1", "--node", "n1", "--no-wait", "--json"];
  succeeded(await n1.cli([...once, "--", "sh", "-c", `echo begun >> ${attempts}; exec sleep 86400`]));
  await eventually(() => existsSync(attempts), 60_000, "the task has begun");
});

// A daemon on a machine of its own cannot be stopped from outside.
afterAll(() => Promise.all((cluster?.live ?? []).map(losePower)));

async function start(node: TestNode, name: string, script: string): Promise<void> {
  const flags = ["service", "start", name, "--node", "n1", "--restart", "never", "--wait", "--json"];
  succeeded(await node.cli([...flags, "--", "sh", "-c", script]));
}

/** Waits until everything runs on n1 again. */
async function allRun(former: ReadonlySet<number>): Promise<void> {
  const n1 = cluster.node("n1");
  await eventually(
    async () => {
      // Until the worker has looked what runs, the records say what ran before.
      const pids = guestsIn(n1.dataDir).map(({ pid }) => pid);
      if (pids.length < vms.length + programs.length) throw new Error(`only ${pids.length} processes`);
      const states = await Promise.all([
        ...vms.map((name) => cluster.vm(name)),
        ...programs.map((name) => n1.json(["service", "status", name, "--consistent"])),
      ]);
      const away = states.filter(({ observed, failure }) => observed !== "running" || failure !== null);
      if (away.length > 0)
        throw new Error(JSON.stringify(away.map(({ name, observed, failure }) => [name, observed, failure])));
      return true;
    },
    90_000,
    "everything runs again",
  );
  const pids = guestsIn(n1.dataDir).map(({ pid }) => pid);
  expect(pids).toHaveLength(vms.length + programs.length);
  expect(pids.filter((pid) => former.has(pid))).toEqual([]);
  expect((await cluster.vm("stopped")).observed).toBe("stopped");
}

const processes = (): ReadonlySet<number> => new Set(guestsIn(run.directory).map(({ pid }) => pid));

test.skipIf(reason !== null)("all three machines lose their power at once", { timeout: 300_000 }, async () => {
  const former = processes();
  await Promise.all(cluster.nodes.map(losePower));
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await allRun(former);
  const once = await cluster.any.json(["task", "status", "once", "--consistent"]);
  expect(once).toMatchObject({ state: "failed", failure: "its machine restarted" });
  expect(readFileSync(attempts, "utf8")).toBe("begun\n");
});

test.skipIf(reason !== null)(
  "one machine shuts down, so its programs end by SIGTERM",
  { timeout: 300_000 },
  async () => {
    const former = processes();
    await shutDown(cluster.node("n1"));
    await cluster.node("n1").start();
    await allRun(former);
  },
);

test.skipIf(reason !== null)("new run directories were not on the disk yet", { timeout: 300_000 }, async () => {
  const n1 = cluster.node("n1");
  const former = processes();
  const { uuid } = await cluster.vm("plain");
  await losePower(n1);
  rmSync(join(n1.dataDir, "vms", uuid), { recursive: true });
  await n1.start();
  await allRun(former);
});
