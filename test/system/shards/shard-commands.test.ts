/** What operators see and do in a cluster with shards (rows M10, G1, G4, O4). */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished } from "vitest";
import { shardOf } from "../../../src/core/state-machine/model/kv/shard-layout.ts";
import { openSession } from "../../../src/transport/session.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { expectRefusal, type Json, type Outcome, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { settledShards, shardLeader, votersOf } from "../support/sharded-cluster.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 120_000;
const patience = ["--timeout", "120s"];
let cluster: Cluster;
/** A node that is not in shard-1 while that is the only one. */
let outside: TestNode;

/** A key in each of two shards. */
const [one = "", two = ""] = [1, 2].map((shard) =>
  ["/a/k", "/b/k", "/c/k", "/d/k", "/e/k", "/f/k"].find((key) => shardOf(key, { count: 2, depth: 1 }) === shard),
);

beforeAll(async () => {
  cluster = await run.cluster(5, steadyVms);
});

/** Repeats a command until it passes `check`. A member that needs over a second counts as failed on a busy machine. */
const until = (node: TestNode, args: readonly string[], check: (outcome: Outcome) => void): Promise<Outcome> =>
  eventually(
    async () => {
      const outcome = await node.cli(args);
      check(outcome);
      return outcome;
    },
    waitMs,
    args.join(" "),
  );
const linesOf = ({ stdout }: Outcome): readonly Json[] =>
  stdout.split("\n").flatMap((line) => (line ? JSON.parse(line) : []));
const metricsOf = async ({ address }: TestNode): Promise<string> => (await fetch(`http://${address}/metrics`)).text();
const namesOf = (nodes: readonly TestNode[]): string =>
  nodes
    .map(({ name }) => name)
    .sort()
    .join(",");
const formed = (node: TestNode) =>
  node.json(["cluster", "wait", "--formed", "3", "--leader", "--caught-up", ...patience]);

const step = story("an operator founds shards, watches them, and changes their members");

step("without shards, answers have nothing about them", async () => {
  const node = cluster.any;
  await node.json(["kv", "put", one, "in meta"]);
  const commands = ["cluster status", "cluster members --columns all", "node list --columns all", "kv ls", "kv limit"];
  for (const command of [...commands, "events --kind key", "kv watch / --since 0"])
    for (const json of [[], ["--json"]])
      expect(succeeded(await node.cli([...command.split(" "), ...json])).stdout).not.toMatch(/groups|shard|position/i);
  expect(succeeded(await node.cli(["cluster", "shards"])).stdout).toContain("no shards");
  expectRefusal(await node.cli(["cluster", "shards", "17"]), 2, "INVALID_ARGUMENT");
  const tooMany = node.ask((client) => client.cluster.setShards({ ...newId(), count: 17 }));
  await expect(tooMany).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  const missing = node.ask((client) => client.cluster.recoverShard({ ...newId(), group: "shard-1" }));
  await expect(missing).rejects.toMatchObject({ code: "NOT_FOUND" });
  expectRefusal(await node.cli(["cluster", "shards", "--voters", "3"]), 2, "INVALID_ARGUMENT");
  expectRefusal(await node.cli(["cluster", "transfer", "--group", "shard-1"]), 3, "NOT_FOUND");
});

step("`cluster shards 1` warns and waits, and a daemon outside of the shard shows it", async () => {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const followed: string[] = [];
  cluster.any
    .ask(async (client) => {
      const request = { kinds: ["key"], follow: true };
      for await (const { group, events } of client.cluster.events(request, {
        signal: stop.signal,
        timeoutMs: 10 * waitMs,
      }))
        followed.push(...events.map(({ what }) => `${group} ${what}`.trim()));
    })
    .catch(() => undefined);
  await eventually(async () => followed.length === 1, waitMs, "a reader follows the requests about keys");
  const { stdout, stderr } = succeeded(await cluster.any.cli(["cluster", "shards", "1", "--voters", "3"]));
  expect(stderr).toContain("This cannot be undone");
  expect(stdout).toMatch(/^shard-1 +open/m);
  await settledShards(cluster, 1);
  const voters = await votersOf(cluster, "shard-1");
  outside = cluster.live.find((node) => !voters.includes(node))!;
  await outside.json(["kv", "cas", one, "in shard", "--if-version", "1"]);
  await expect.poll(() => followed, { timeout: waitMs }).toEqual(["put", "shard-1 cas"]);
  stop.abort();
  expect((await formed(outside)).groups).toMatchObject([{ group: "meta" }, { group: "shard-1" }]);
  const line = new RegExp(`^shard-1 +open +1 +\\d+ B +n\\d +${namesOf(voters)} +-$`, "m");
  const status = await until(outside, ["cluster", "status"], ({ stdout: text }) => expect(text).toMatch(line));
  expect(status.stdout).toMatch(new RegExp(`^${voters[0]!.name} .* meta,shard-1$`, "m"));
  expect(await outside.json(["cluster", "status"])).toMatchObject({
    group: { group: "meta" },
    groups: [{ group: "meta" }, { group: "shard-1", state: "open" }],
  });
  const { members } = await outside.json(["cluster", "members"]);
  expect(members.filter(({ groups }: Json) => groups.includes("shard-1"))).toHaveLength(3);
  await until(outside, ["node", "list"], ({ stdout: text }) => expect(text).toMatch(/meta\*?,shard-1\*/));
  expect((await voters[0]!.cli(["node", "status"])).stdout).toMatch(/group shard-1 .*1 key in/);
  await until(outside, ["kv", "limit", "1MiB"], ({ stdout: text }) =>
    expect(text).toMatch(/^shard-1: 1 key takes .* of 1/),
  );
  await until(outside, ["cluster", "health"], (outcome) =>
    expect(succeeded(outcome).stderr).toContain("group shard-1 is healthy: 3 of 3 voters answer"),
  );
});

step("errors, metrics, logs and events name the shard", async () => {
  const leader = await shardLeader(cluster, "shard-1");
  for (const node of [outside, leader]) {
    for (const args of [
      ["get", "/none"],
      ["put-if-absent", one, "again"],
    ])
      expect((await node.cli(["kv", ...args, "--json"])).json.error.group).toBe("shard-1");
    const session = openSession(node.address, { timeoutMs: waitMs });
    await expect(session.putIfAbsent(one, "again")).rejects.toMatchObject({ place: { group: "shard-1" } });
    session.close();
  }
  const metrics = await metricsOf(leader);
  for (const name of [
    "raft_has_leader",
    "keys_bytes",
    "raft_leader_changes_total",
    "raft_commit_duration_seconds_count",
  ])
    expect(metrics).toContain(`blixard_${name}{group="shard-1"}`);
  const others = await metricsOf(outside);
  expect(others).toContain('blixard_cluster_shards{state="open"} 1');
  expect(others).toContain("blixard_cluster_pending_batches 0");
  expect(others.match(/^.*shard-1.*$/gm)).toEqual(['blixard_cluster_shard_open{group="shard-1"} 1']);
  const logs = cluster.live.map(({ log }) => log).join("");
  expect(logs).toMatch(/"group":"shard-1".*snapshot fetched/);
  expect(logs).not.toMatch(/"group":"shard-1-/);
  const { stdout } = await outside.cli(["events", "--kind", "cluster"]);
  expect(stdout).toMatch(
    /cluster 1 shard wanted {2}by @local\n.*cluster shard-1 planned {2}node (?:.*\n)+.*shard-1 opened/,
  );
});

step("`events --by` at a daemon outside of the shard has the writes of a user", async () => {
  const cli = (...args: readonly string[]) => run.cli(args, { environment: { XDG_CONFIG_HOME: run.directory } });
  const { token } = await outside.json(["user", "add", "anna", "--role", "operator"]);
  succeeded(await cli("login", outside.address, "--token", token, "--context", "anna"));
  succeeded(await cli("kv", "put", two, "of anna", "--context", "anna"));
  const { stdout } = succeeded(await outside.cli(["events", "--by", "anna"]));
  expect(stdout.match(/^.* key .*$/gm)).toEqual([
    expect.stringMatching(`^shard-1:\\d+ .* key ${two} put  version 1  by anna`),
  ]);
});

step("with two shards, watches and events continue from a position", async () => {
  const before = await outside.json(["kv", "ls", "--consistent"]);
  const { position } = linesOf(succeeded(await outside.cli(["events", "--kind", "key", "--json"]))).at(-1);
  expect(await outside.json(["cluster", "shards", "2", "--no-wait"])).toMatchObject({ count: 2, shards: [{}, {}] });
  await settledShards(cluster, 2);
  expectRefusal(await outside.cli(["cluster", "shards", "1"]), 6, "CONFLICT", /never merged/);
  const file = join(run.directory, "batch.jsonl");
  writeFileSync(file, [one, two].map((key) => `${JSON.stringify({ op: "put", key, value: "both" })}\n`).join(""));
  await outside.json(["kv", "batch", file]);
  await outside.json(["kv", "put", two, "last"]);
  await until(outside, ["kv", "watch", "/", "--position", before.position, "--json"], (outcome) => {
    const changes = linesOf(succeeded(outcome)).flatMap((line) => line.changes);
    expect(changes.map(({ key, value }) => `${key} ${value}`).sort()).toEqual(
      [`${one} both`, `${two} both`, `${two} last`].sort(),
    );
    expect(outcome.stderr).toMatch(/up to position 1:\d+,2:\d+/);
  });
  const lines = linesOf(succeeded(await outside.cli(["events", "--kind", "key", "--position", position, "--json"])));
  expect(lines.flatMap(({ group, events }) => events.map(({ subject, by }: Json) => [group, subject, by]))).toEqual([
    ["meta", one, "@local"],
    ["meta", two, "@local"],
    ["shard-2", two, "@local"],
  ]);
  const since = ["--since", String(lines.at(-1).index)];
  expectRefusal(await outside.cli(["events", "--kind", "key", ...since]), 2, "INVALID_ARGUMENT", /--position/);
  expectRefusal(await outside.cli(["events", "--kind", "key", "--position", "0:1,9:1"]), 2, "INVALID_ARGUMENT");
});

step("`transfer` and `prefer` choose the leader of a shard, at a daemon outside of it", async () => {
  await formed(outside);
  const voters = await votersOf(cluster, "shard-2");
  const asked = cluster.live.find((node) => !voters.includes(node))!;
  const { preferredId } = (await asked.json(["cluster", "shards"])).shards[1];
  const other = voters.find(({ id }) => id !== preferredId)!;
  const group = ["--group", "shard-2"];
  await until(asked, ["cluster", "transfer", other.name, ...group], ({ stdout, stderr }) => {
    expect(stdout).toBe(`the leader of shard-2 is ${other.name}\n`);
    expect(stderr).toContain(`${cluster.node(preferredId).name} is preferred, and soon leads again`);
  });
  expectRefusal(
    await asked.cli(["cluster", "prefer", asked.name, ...group]),
    6,
    "WRONG_STATE",
    /does not vote in shard-2/,
  );
  expectRefusal(await asked.cli(["cluster", "prefer", "--region", "eu", ...group]), 2, "INVALID_ARGUMENT");
  expectRefusal(await asked.cli(["cluster", "prefer", "--region", "eu"]), 3, "NOT_FOUND");
  await asked.json(["cluster", "prefer", other.name, ...group]);
  await until(asked, ["cluster", "shards", "--json"], ({ json }) =>
    expect(json.shards[1]).toMatchObject({ preferredId: other.id, leaderId: other.id }),
  );
});

step("a shard needs its own majority, though `meta` has one", async () => {
  const [first, second, third] = (await votersOf(cluster, "shard-1")) as [TestNode, TestNode, TestNode];
  const leader = await shardLeader(cluster, "shard-1");
  const [stopped, killed, left] = [leader, ...[first, second, third].filter((node) => node !== leader)] as const;
  await until(stopped, ["node", "stop", "--safely"], succeeded);
  await stopped.ended;
  await until(left!, ["cluster", "health"], ({ status, stderr }) =>
    expect([status, stderr]).toEqual([1, expect.stringContaining("group shard-1 is degraded: 2 of 3 voters answer")]),
  );
  const refused = await killed!.cli(["node", "stop", "--safely"]);
  expectRefusal(refused, 6, "WRONG_STATE");
  await killed!.kill9();
  const asked = cluster.live.find((node) => node !== left)!;
  await cluster.leader();
  await until(asked, ["cluster", "health"], ({ status, stderr }) => {
    expect([status, stderr]).toEqual([5, expect.stringContaining("group shard-1 has no quorum: 1 of 3 voters answer")]);
    expect(stderr).toContain("group meta is degraded: 3 of 5");
    expect(stderr).toContain("`blixard cluster recover --group shard-1`");
  });
  await until(asked, ["cluster", "wait", "--leader", "--timeout", "3s"], ({ status, stderr }) =>
    expect([status === 0, stderr]).toEqual([false, expect.stringContaining("group shard-1 has no quorum")]),
  );
  expectRefusal(await asked.cli(["cluster", "remove", stopped.name]), 6, "WRONG_STATE", /shard-1 has no quorum/);
  await Promise.all([stopped.start(), killed!.start()]);
  await formed(asked);
});

step("the metrics of a shard are gone when the node leaves it, and a member of shards can be removed", async () => {
  const before = await votersOf(cluster, "shard-1");
  await outside.json(["cluster", "shards", "--voters", "2"]);
  // While a node votes in both shards, the leader may still exchange it for the one that has just left.
  const areSpread = async (): Promise<boolean> => {
    const voters = (await settledShards(cluster, 2)).flatMap(({ voterIds }) => voterIds);
    return voters.length === 4 && new Set(voters).size === 4;
  };
  await eventually(areSpread, waitMs, "each shard has two voters of its own");
  const after = await votersOf(cluster, "shard-1");
  const gone = before.find((node) => !after.includes(node))!;
  const hasSeries = async () => /^blixard_(raft|keys).*shard-1/m.test(await metricsOf(gone));
  await eventually(async () => !(await hasSeries()), waitMs, `${gone.name} reports nothing about shard-1`);
  await formed(gone);
  const { stderr } = succeeded(await gone.cli(["cluster", "remove", after[0]!.name]));
  expect(stderr).toMatch(new RegExp(`other members take the place of ${after[0]!.name} in shard-1`));
  await after[0]!.ended;
  expect((await gone.json(["kv", "get", one, "--consistent", ...patience])).value).toBe("both");
  // The node that has taken its place may lack the beginning of the log.
  for (const node of cluster.live) {
    const { stdout, stderr: notes } = succeeded(await node.cli(["events", "--by", "anna", ...patience]));
    expect(stdout + notes).toMatch(new RegExp(`key ${two} put|shard-1 does not keep all events`));
  }
});
