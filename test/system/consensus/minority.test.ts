/**
 * Two of three nodes are down. No write may be confirmed, and every command must end in time (rows R3, R4, M9, O3). The
 * metrics of all three show this (row O4).
 */

import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import type { Cluster } from "../support/cluster.ts";
import { atThisPace, eventually } from "../support/eventually.ts";
import { type Json, type Outcome, expectRefusal, succeeded } from "../support/program.ts";
import { missingPrometheus, startPrometheus } from "../support/prometheus.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3);
  await cluster.work("--cpus", "4", "--memory", "1024", "--disk", "1024");
  await cluster.any.json(["kv", "put", "/known", "before"]);
  await cluster.converged();
});

const timeoutMs = 1_200;
/** Additional time for a command on a busy machine. */
const slackMs = 3_000;

async function asked(node: TestNode, ...args: readonly string[]): Promise<Outcome> {
  const outcome = await node.cli([...args, "--timeout", `${timeoutMs}ms`]);
  expect(outcome.tookMs, outcome.command).toBeLessThan(timeoutMs + atThisPace(slackMs));
  return outcome;
}

const doubtful = ["NO_QUORUM", "OUTCOME_UNKNOWN", "TIMEOUT"];

/** Exit status 4 means that the write certainly had no effect; 5 means that the outcome is unknown. */
function expectNoWrite(outcome: Outcome): void {
  if (outcome.status === 4) expectRefusal(outcome, 4, "NO_LEADER");
  else expectRefusal(outcome, 5, doubtful);
}

async function expectMinority(last: TestNode): Promise<void> {
  expectNoWrite(await asked(last, "kv", "put", "/lost", "x", "--json"));
  expectNoWrite(await asked(last, "vm", "create", "lost", "--driver", "process"));
  expectNoWrite(await asked(last, "cluster", "remove", "n9"));
  expectNoWrite(await asked(last, "kv", "get", "/known", "--consistent"));
  expectNoWrite(await asked(last, "vm", "list", "--consistent"));
  expectNoWrite(await asked(last, "cluster", "token", "n9"));

  const stale = succeeded(await asked(last, "kv", "get", "/known", "--json"));
  expect(stale.json).toMatchObject({ value: "before", freshness: { stale: true, nodeId: last.id } });
  expect(succeeded(await asked(last, "kv", "get", "/known")).stderr).toMatch(/stale/);
  succeeded(await asked(last, "vm", "list"));
  const { nodes } = succeeded(await asked(last, "node", "list", "--json")).json;
  expect(nodes.map(({ name, reachable }: Json) => `${name} ${reachable}`).sort()).toEqual(
    cluster.nodes.map((node) => `${node.name} ${node === last}`),
  );
  const { members } = succeeded(await asked(last, "cluster", "members", "--json")).json;
  expect(members).toHaveLength(3);
  const health = await asked(last, "cluster", "health", "--json");
  expect([health.status, health.json.health]).toEqual([5, "no quorum"]);
  expect(health.json.peers.map(({ name, state }: Json) => `${name} ${state === "failed"}`).sort()).toEqual(
    cluster.nodes.map((node) => `${node.name} ${node !== last}`),
  );
}

async function expectReadsAndWrites(): Promise<void> {
  await cluster.leader();
  await cluster.any.json(["kv", "put", "/known", "before"]);
  for (const node of cluster.nodes)
    expect((await node.json(["kv", "get", "/known", "--consistent"])).value).toBe("before");
  await cluster.converged();
  expect((await cluster.any.json(["cluster", "members"])).members).toHaveLength(3);
}

/** Returns the values of a metric at one node, by their labels. */
async function metric(node: TestNode, name: string): Promise<readonly string[]> {
  const text = await (await fetch(`http://${node.address}/metrics`)).text();
  return text.split("\n").flatMap((line) => (line.startsWith(name) ? [line.slice(name.length)] : []));
}

const withoutPrometheus = missingPrometheus();

test.skipIf(withoutPrometheus !== null)(
  `Prometheus reads the metrics of all nodes by TLS, with the configuration that \`user add\` writes${withoutPrometheus === null ? "" : ` (${withoutPrometheus})`}`,
  async () => {
    const directory = join(run.directory, "prometheus");
    const added = ["user", "add", "prometheus", "--role", "viewer", "--out", directory];
    const { configuration } = await cluster.any.json(added);
    const prometheus = await startPrometheus(directory, configuration);
    const leader = await eventually(
      async () => {
        const up = await prometheus.query("up == 1");
        return up.length === 3 && (await prometheus.query("blixard_raft_is_leader == 1"))[0];
      },
      90_000,
      "three nodes are up, and one of them leads",
    );
    expect(leader.metric).toMatchObject({ instance: (await cluster.leader()).address, group: "meta" });
    expect(await prometheus.query('sum(blixard_rpc_total{method="Kv.Put",result="ok"})')).toMatchObject([{ value: 1 }]);
    const { groups } = await prometheus.get("rules");
    expect(groups[0].rules.map(({ health, state }: Json) => `${health} ${state}`)).toEqual(
      groups[0].rules.map(() => "ok inactive"),
    );
  },
);

test("a follower without the others reports no leader, refuses writes and consistent reads in time, and answers stale reads", async () => {
  const [last] = await cluster.followers();
  const others = cluster.nodes.filter((node) => node !== last);
  await Promise.all(others.map((node) => node.kill9()));
  await eventually(async () => (await last!.groupStatus()).leaderId === "", 90_000, "it knows that there is no leader");
  const { groups } = await last!.json(["raft", "status"]);
  expect(groups[0]).toMatchObject({ leaderId: null, leaderAddress: null });
  await expectMinority(last!);
  expect(await metric(last!, "blixard_raft_has_leader")).toEqual(['{group="meta"} 0']);
  // A supervisor must not restart it.
  expect((await fetch(`http://${last!.address}/livez`)).status).toBe(200);
  expect((await fetch(`http://${last!.address}/readyz`)).status).toBe(503);
  await Promise.all(others.map((node) => node.start()));
  await expectReadsAndWrites();
});

test("a leader without the others steps down, and a write that it had accepted is applied once or never", async () => {
  const leader = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leader);
  await Promise.all(others.map((node) => node.kill9()));
  const doubt = await asked(leader, "kv", "put-if-absent", "/doubt", "x");
  expectNoWrite(doubt);
  await eventually(async () => (await leader.groupStatus()).role !== "leader", 90_000, "it steps down");
  await expectMinority(leader);
  await Promise.all(others.map((node) => node.start()));
  await expectReadsAndWrites();
  const after = await cluster.any.cli(["kv", "get", "/doubt", "--consistent", "--json"]);
  if (after.status === 0) expect(after.json.version).toBe(1);
  else expectRefusal(after, 3, "NOT_FOUND");
  // With exit status 4, the write must have had no effect.
  if (doubt.status === 4) expect(after.status).toBe(3);
});

test("a cluster of three nodes works without one of them", async () => {
  const [down] = await cluster.followers();
  await down!.kill9();
  for (const node of cluster.live) succeeded(await asked(node, "kv", "put", "/majority", node.name));
  for (const node of cluster.live) succeeded(await asked(node, "kv", "get", "/majority", "--consistent"));
  const leader = await cluster.leader();
  await eventually(
    async () => (await metric(leader, "blixard_raft_spare_voters")).join() === '{group="meta"} 0',
    90_000,
    "the leader knows that no more voter may fail",
  );
  const lag = async (unit: string): Promise<number> => {
    const values = await metric(leader, `blixard_raft_replication_lag_${unit}{group="meta",peer="${down!.name}"}`);
    return Number(values.join());
  };
  expect(await lag("entries")).toBeGreaterThan(0);
  expect(await lag("seconds")).toBeGreaterThan(0);
  await down!.start();
  await expectReadsAndWrites();
});
