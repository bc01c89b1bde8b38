/** A member gets another address only from an admin, and never runs twice (row X4). */

import { cpSync } from "node:fs";
import { basename, join } from "node:path";
import { beforeAll, expect } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 90_000;
let cluster: Cluster;

const moveTo = (node: TestNode, address: string): TestNode => Object.assign(node, { address });
const start = ({ name, dataDir }: TestNode, address: string) =>
  run.cli(["node", "start", "--id", name, "--data-dir", dataDir, "--listen", address]);
const addressesIn = ({ members }: Json): Json =>
  Object.fromEntries(members.map((one: Json) => [one.name, one.address]));

/** Waits until all groups of all nodes have the addresses at which the daemons listen. */
async function expectRecorded(): Promise<void> {
  const wanted = Object.fromEntries(cluster.nodes.map(({ name, address }) => [name, address]));
  for (const node of cluster.nodes) {
    const isRecorded = async (): Promise<boolean> => {
      const { groups } = await node.json(["node", "status"]);
      expect(groups.map(addressesIn)).toEqual([wanted, wanted]);
      return true;
    };
    await eventually(isRecorded, waitMs, `${node.name} has the addresses`);
  }
  const isHealthy = async () => (await cluster.any.cli(["cluster", "health"])).status === 0;
  await eventually(isHealthy, waitMs, "the cluster is healthy");
}

/** Copies the data directory of a stopped node. */
function cloneOf(node: TestNode, address: string): TestNode {
  const dataDir = join(run.directory, `clone-${address.split(":")[1]}`);
  cpSync(node.dataDir, dataDir, { recursive: true, filter: (path) => basename(path) !== "vms" });
  return Object.assign(new TestNode(node.name, address, run.directory, dataDir), { launchOptions: steadyVms });
}

beforeAll(async () => {
  cluster = await run.cluster(3, steadyVms);
  await cluster.work();
  await cluster.any.json(["cluster", "shards", "1", "--wait"]);
  await cluster.any.json(["vm", "create", "web", "--driver", "process", "--node", "n3", "--wait"]);
});

const step = story("members change their addresses");

step("a start at another address is refused, and names the command", async () => {
  const n3 = cluster.node("n3");
  const other = await freeAddress();
  await n3.stop();
  const advice = new RegExp(`at ${n3.address}, not at ${other}[^]*cluster readdress n3=${other}\` on another member`);
  expectRefusal(await start(n3, other), 2, "INVALID_CONFIG", advice);
});

step("a copy of a data directory gets no address while the original answers", async () => {
  const [n1, n2, n3] = cluster.nodes as TestNode[];
  const clone = cloneOf(n3!, await freeAddress());
  await n3!.start();
  const asked = ["cluster", "readdress", `n3=${clone.address}`];
  expectRefusal(await start(clone, clone.address), 2, "INVALID_CONFIG");
  expectRefusal(await n1!.cli(asked), 6, "WRONG_STATE", /address of n3 cannot change/);
  expectRefusal(await n3!.cli(asked), 6, "WRONG_STATE", /it runs at/);
  expectRefusal(await run.cli([...asked, "--data-dir", clone.dataDir]), 6, "WRONG_STATE", /it runs at/);
  n3!.pause();
  expectRefusal(await run.cli([...asked, "--data-dir", clone.dataDir]), 6, "WRONG_STATE", /still answers/);
  n3!.resume();
  await n3!.stop();

  // The original returns between the command and the start of the copy.
  succeeded(await run.cli([...asked, "--data-dir", clone.dataDir]));
  await n3!.start();
  expectRefusal(await start(clone, clone.address), 6, "WRONG_STATE", /it runs at/);

  expectRefusal(await n1!.cli(["cluster", "readdress", `n3=${n2!.address}`]), 6, "CONFLICT", /belongs to n2/);
  expectRefusal(await n1!.cli(["cluster", "readdress", "n9=127.0.0.1:9"]), 3, "NOT_FOUND");
  for (const wrong of [[], ["n3"], ["n3=nowhere"], ["n3=0.0.0.0:7100"], ["n3=127.0.0.1:8", "n3=127.0.0.1:9"]])
    expectRefusal(await n1!.cli(["cluster", "readdress", ...wrong]), 2, "INVALID_ARGUMENT");
  await expectRecorded();
});

step("an admin records a new address, and the directory at the former one is turned away", async () => {
  const n1 = cluster.node("n1");
  const n3 = cluster.node("n3");
  const { pid } = await cluster.vmWithPid("web");
  await n3.stop();
  const left = cloneOf(n3, n3.address);
  const address = await freeAddress();
  const changed = [{ name: "n3", formerAddress: left.address, address }];
  await eventually(
    async () => expect(await n1.json(["cluster", "readdress", `n3=${address}`])).toMatchObject({ changed }) ?? true,
    waitMs,
    "the address is recorded",
  );
  expect((await n1.json(["cluster", "readdress", `n3=${address}`])).changed).toEqual([]);
  const { appliedIndex } = await n1.groupStatus();
  left.launch();
  expect(await within(left.ended, waitMs, "the daemon at the former address ends")).toMatchObject({ status: 2 });
  expect(left.log).toContain(`the cluster knows node n3 at ${address}`);
  expect(left.log).not.toContain("peer connected");
  await moveTo(n3, address).start();
  await expectRecorded();
  expect((await n3.groupStatus()).appliedIndex).toBeGreaterThanOrEqual(appliedIndex);
  expect((await cluster.vmWithPid("web")).pid).toBe(pid);
  expect(succeeded(await n1.cli(["events", "--kind", "member"])).stdout).toMatch(/moved/);
});

step("all nodes get the whole list while they are stopped, and two exchange their addresses", async () => {
  const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  await n1.json(["kv", "put", "/before", "1"]);
  await run.stopClusters();
  const next = [n2.address, n1.address, await freeAddress()];
  expectRefusal(await start(n3, next[2]!), 2, "INVALID_CONFIG", new RegExp(`--data-dir ${n3.dataDir}`));
  const list = cluster.nodes.map(({ name }, at) => `${name}=${next[at]}`);
  // The last node gets the list when the others run already.
  for (const [at, node] of cluster.nodes.entries()) {
    succeeded(await run.cli(["cluster", "readdress", ...list, "--data-dir", node.dataDir]));
    await moveTo(node, next[at]!).start();
  }
  await expectRecorded();
  expect(await n3.json(["kv", "get", "/before", "--consistent"])).toMatchObject({ value: "1" });
});

step("a stored list does not undo a later change", async () => {
  const n1 = cluster.node("n1");
  const n2 = cluster.node("n2");
  await n2.stop();
  const address = await freeAddress();
  await eventually(() => n1.json(["cluster", "readdress", `n2=${address}`]), waitMs, "the address is recorded");
  await moveTo(n2, address).start();
  await n1.restart();
  await expectRecorded();
});
