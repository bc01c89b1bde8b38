/**
 * A rolling upgrade from 0.6.0. Three nodes with VMs, a service and a task are upgraded one by one, some
 * with `kill -9`, while old and new clients write. No acknowledged write may be lost, no program may be restarted, and
 * all nodes must have the same state after each step.
 *
 * The test uses all six orders of the nodes, each in both directions.
 */

import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { type openSession } from "../../../src/transport/session.ts";
import { formerBuild } from "../../upgrade/former-build.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { isAlive } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { WriteStream } from "../support/write-stream.ts";

type Order = readonly [string, string, string];
const orders: readonly Order[] = [
  ["n1", "n2", "n3"],
  ["n1", "n3", "n2"],
  ["n2", "n1", "n3"],
  ["n2", "n3", "n1"],
  ["n3", "n1", "n2"],
  ["n3", "n2", "n1"],
];

const { directory: former, missing } = await formerBuild();
const reason = missing === undefined ? "" : `: skipped, ${missing}`;

const run = useRun();
let cluster: Cluster;
let openFormerSession: typeof openSession;
let started: readonly number[];
let steps = 0;

beforeAll(async () => {
  if (former === undefined) return;
  ({ openSession: openFormerSession } = (await import(join(former, "dist/transport/session.js"))) as {
    openSession: typeof openSession;
  });
  cluster = await run.cluster(3, { ...steadyVms, program: former });
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  const [n1, n2, n3] = cluster.nodes;
  await Promise.all([
    n1!.json(["vm", "create", "db", "--driver", "process", "--disk", "8", "--node", "n1", "--wait"]),
    n2!.json(["vm", "create", "web", "--driver", "process", "--node", "n2", "--wait"]),
    n3!
      .cli(["service", "start", "api", "--node", "n3", "--restart", "always", "--wait", "--", "sleep", "100000"])
      .then(succeeded),
    n2!.cli(["task", "submit", "--name", "long", "--node", "n2", "--", "sleep", "200000"]).then(succeeded),
  ]);
  await inDatabase("printf precious | dd of=disk.raw conv=notrunc 2>/dev/null");
  await eventually(async () => (started = await pids()).every((pid) => pid > 0), 90_000, "all programs run");
});

/** Runs a command in the VM with a disk and returns its output. */
async function inDatabase(command: string): Promise<string> {
  return succeeded(await cluster.any.cli(["vm", "exec", "db", "--", "sh", "-c", command])).stdout;
}

/** Returns the process ids of the VMs, the service and the task according to the cluster. */
function pids(): Promise<readonly number[]> {
  const workloads = [
    ["vm", "db"],
    ["vm", "web"],
    ["service", "api"],
    ["task", "long"],
  ] as const;
  return Promise.all(
    workloads.map(async ([kind, name]) => (await cluster.any.json([kind, "status", name, "--consistent"])).pid),
  );
}

/**
 * Restarts `node` with the program in the directory `program` while clients write, and compares the nodes afterwards.
 */
async function replaceProgram(node: TestNode, program: string | undefined, isKilled: boolean): Promise<void> {
  steps += 1;
  const pace = { lanes: 2, pauseMs: 50 };
  const streams = [
    new WriteStream(`present-${steps}`, cluster.nodes, pace),
    new WriteStream(`former-${steps}`, cluster.nodes, { ...pace, open: openFormerSession }),
  ];
  const written = () => Promise.all(streams.map((stream) => stream.more(5)));
  await written();
  await (isKilled ? node.kill9() : node.stop());
  await written();
  node.launchOptions = program === undefined ? steadyVms : { ...steadyVms, program };
  await node.start();
  await written();
  if (steps % 3 === 1) await killLeader();
  await node.json([
    "vm",
    "create",
    "passing",
    "--driver",
    "process",
    "--node",
    cluster.nodes[steps % 3]!.name,
    "--wait",
  ]);
  await node.json(["vm", "delete", "passing", "--wait"]);
  await Promise.all(streams.map((stream) => stream.stop()));
  await cluster.converged();
  for (const stream of streams) await stream.check(node);
}

async function killLeader(): Promise<void> {
  const leader = await cluster.leader();
  await leader.kill9();
  await leader.start();
}

/** Replaces the program of all nodes in this order. The second node is killed instead of stopped. */
async function replacePrograms(order: Order, program?: string): Promise<void> {
  for (const [at, name] of order.entries()) await replaceProgram(cluster.node(name), program, at === 1);
  // A daemon reports a process as soon as it has adopted it.
  await eventually(
    async () => String(await pids()) === String(started),
    90_000,
    `the programs still have the process ids ${started.join(", ")}`,
  );
  expect(started.filter((pid) => !isAlive(pid))).toEqual([]);
  expect(await inDatabase("dd if=disk.raw bs=8 count=1 2>/dev/null")).toBe("precious");
}

for (const order of orders) {
  test.skipIf(missing !== undefined)(`${order.join(", ")} are upgraded under writes${reason}`, async () => {
    await replacePrograms(order);
    await replacePrograms(order, former);
  });
}
