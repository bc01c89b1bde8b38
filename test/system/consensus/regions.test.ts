/** Regions, the lag of nodes (row G5) and the limit of the keys, with real daemons. */

import { beforeAll, expect, test } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const waitMs = 120_000;
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, steadyLeader);
  for (const node of cluster.nodes)
    await node.json(["worker", "register", "--label", `region=${node.name === "n1" ? "us" : "eu"}`]);
});

test("a program that writes without end is refused, and all nodes count alike, also after a restart", async () => {
  const node = cluster.any;
  expect(await node.json(["kv", "limit"])).toMatchObject({ keys: 0, limitBytes: 2 ** 31 });
  await node.json(["kv", "limit", "1MiB"]);
  const writing = node.ask(async ({ kv }) => {
    for (let round = 0; round < 100; round++) {
      const value = (at: number) => ["x", "ä", '"'][at % 3]!.repeat(300);
      const put = (at: number) =>
        kv.put({ ...newId(), key: `/flood/${round}/${at}`, value: value(at) }, { timeoutMs: waitMs });
      const refused = (await Promise.allSettled(Array.from({ length: 100 }, (_, at) => put(at)))).find(
        (it) => it.status === "rejected",
      );
      if (refused !== undefined) throw refused.reason;
    }
  });
  await expect(writing).rejects.toMatchObject({ code: "NO_CAPACITY" });
  expectRefusal(await node.cli(["kv", "put", "/more", "x".repeat(900)]), 6, "NO_CAPACITY", /kv limit/);
  await node.json(["vm", "create", "web", "--driver", "process"]);
  expect((await node.cli(["cluster", "health"])).stderr).toMatch(/warning: the keys take .* of 1(\.0)? MiB/);
  await cluster.node("n2").restart();
  await cluster.converged();
  const sizes = await Promise.all(cluster.nodes.map(async (one) => (await one.json(["kv", "limit"])).bytes));
  expect(new Set(sizes).size).toBe(1);
  expect(2 ** 20 - sizes[0]).toSatisfy((left: number) => left >= 0 && left < 1_200);
  await node.json(["kv", "limit", "none"]);
  await node.json(["kv", "put", "/more", "x".repeat(900)]);
});

test("the leader is in the preferred region, also after it has failed", async () => {
  const node = cluster.node("n1");
  const preferred = async () => (await node.groupStatus()).members.find((one) => one.preferred)?.name;
  const leads = (name: string) =>
    eventually(async () => (await cluster.leader()).name === name, waitMs, `${name} leads`);
  expect(succeeded(await node.cli(["cluster", "members"])).stdout).toMatch(/n1 .* us /);
  expect((await node.cli(["cluster", "health"])).stderr).toContain("the voters are in two regions, eu and us");
  expectRefusal(await node.cli(["cluster", "prefer", "--region", "moon"]), 3, "NOT_FOUND", /moon/);
  await node.json(["cluster", "prefer", "--region", "us"]);
  await leads("n1");
  await node.json(["cluster", "prefer", "--region", "eu"]);
  const first = await eventually(
    // One read: two reads can see nobody first, and then n1.
    () => preferred().then((name) => name !== "n1" && name),
    waitMs,
    "another one is preferred",
  );
  await leads(first);
  await cluster.node(first).kill9();
  const second = first === "n2" ? "n3" : "n2";
  await eventually(async () => (await preferred()) === second, waitMs, "the other voter of the region is preferred");
  await leads(second);
  await cluster.node(first).start();
  await node.json(["cluster", "prefer", "--none"]);
  expect([(await node.groupStatus()).preferredRegion, await preferred()]).toEqual(["", undefined]);
});

test("a node that is cut off says how old its answer is, and gives none that is too old", async () => {
  const [node, ...others] = cluster.nodes;
  const knowAll = async () =>
    (await node!.json(["cluster", "members", "--lag"])).members.every((one: Json) => one.lagMs !== null);
  await eventually(knowAll, waitMs, "all members know their lag");
  await node!.json(["kv", "put", "/aging", "x"]);
  const read = (...flags: string[]) => node!.cli(["kv", "get", "/aging", "--json", ...flags]);
  expect(succeeded(await read("--max-lag", "1h")).json.freshness).toMatchObject({
    stale: true,
    lagMs: expect.any(Number),
  });
  for (const other of others) other.pause();
  await eventually(async () => (await read()).json.freshness.lagMs > 2_000, waitMs, "the lag grows");
  expect([4, 5]).toContain((await read("--max-lag", "2s", "--timeout", "2s")).status);
  const waiting = read("--max-lag", "2s", "--timeout", "100s");
  for (const other of others) other.resume();
  expect(succeeded(await waiting).json.freshness).toSatisfy(({ stale, lagMs }: Json) => !stale || lagMs <= 2_100);
});
