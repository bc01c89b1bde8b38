/** What the tests of VMs that are bound to their worker share. */

import { type Cluster, shortLeases } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { traceLines } from "./evidence.ts";
import type { Run } from "./run.ts";
import type { TestNode } from "./test-node.ts";

export const waitMs = 90_000;

export async function threeWorkers(
  run: Run,
): Promise<{ cluster: Cluster; owner: TestNode; others: readonly TestNode[] }> {
  const cluster = await run.cluster(3, shortLeases());
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  const [owner] = (await cluster.followers()) as [TestNode];
  return { cluster, owner, others: cluster.nodes.filter((node) => node !== owner) };
}

export async function create(cluster: Cluster, name: string, on: TestNode, ...flags: readonly string[]) {
  await on.json(["vm", "create", name, "--node", on.name, "--wait", "--timeout", "180s", ...flags]);
  const { uuid, pid } = await cluster.vmWithPid(name, on);
  return { uuid: uuid as string, pid: pid as number };
}

export const becomes = (cluster: Cluster, name: string, observed: string) =>
  eventually(async () => (await cluster.vm(name)).observed === observed, waitMs, `${name} is ${observed}`);
export const count = (node: TestNode, event: string) =>
  traceLines(node.traces).filter((line) => line.event === event).length;
export const said = ["--dead", "--assert", "powered off"];
