/** Backups, restores and recoveries of a cluster with shards (row O7). */

import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect } from "vitest";
import { readBackup } from "../../../src/client/backup/backup-file.ts";
import { mergedShards } from "../../../src/core/state-machine/merged-shards.ts";
import { layoutOf } from "../../../src/core/state-machine/state/shards.ts";
import { stateFromRows, type ReplicatedState } from "../../../src/core/state-machine/state/state.ts";
import { keyIn } from "../../unit/core/state-machine/group-logs.ts";
import { steadyVms, type Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { setShards, settledShards, shardsOf, votersOf } from "../support/sharded-cluster.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 120_000;
const patient = ["--timeout", "2m"];
const read = { consistent: true };
const fileOf = (name: string): string => join(run.directory, `${name}.backup`);
let cluster: Cluster;
/** The only voter of `meta`. It runs a VM, and so has no shard while others can. */
let n1: TestNode;

const batchOf = (keys: readonly string[], value: string) => ({
  ...newId(),
  operations: keys.map((key) => ({ operation: { kind: "put" as const, value: { key, value } } })),
});

async function listAll(node: TestNode) {
  const items = [];
  for (let after = "", isMore = true; isMore; after = items.at(-1)?.key ?? "") {
    const page = await node.ask(({ kv }) => kv.list({ prefix: "/", after, read }));
    items.push(...page.items);
    isMore = page.truncated;
  }
  return items;
}

async function haveVoters(of: Cluster, shards: number, voters: number): Promise<void> {
  await setShards(of, shards, voters);
  const isDone = async () => (await settledShards(of, shards)).every(({ voterIds }) => voterIds.length === voters);
  await eventually(isDone, waitMs, `each shard has ${voters} voters`);
}

async function destroy(node: TestNode): Promise<void> {
  await node.kill9();
  for (const name of readdirSync(node.dataDir).filter((one) => one !== "traces"))
    rmSync(join(node.dataDir, name), { recursive: true });
}

async function restoredFrom(file: string): Promise<Cluster> {
  const restored = await run.cluster(0);
  const node = await restored.make("r1");
  const args = ["cluster", "restore", file, "--data-dir", node.dataDir, "--id", "r1", "--address", node.address];
  expect(succeeded(await run.cli(args)).stderr).toMatch(/the cluster has no shards any more/);
  node.launchOptions = steadyVms;
  await node.start();
  await restored.leader();
  return restored;
}

const manyKeys = Array.from({ length: 3_000 }, (_, at) => `/d${at % 30}/${at}`);
const once = { ...newId(), key: "/once", value: "1" };
let saved: Awaited<ReturnType<typeof listAll>> = [];

beforeAll(async () => {
  cluster = await run.cluster(1, steadyVms);
  n1 = cluster.any;
  await n1.json(["cluster", "voters", "1"]);
  const others = await Promise.all([2, 3, 4, 5, 6].map((number) => cluster.make(`n${number}`)));
  await Promise.all(others.map((node) => Object.assign(node, { launchOptions: steadyVms }).start()));
  for (const node of others) await cluster.join(node, n1);
  await n1.json(["worker", "register"]);
  await n1.json(["vm", "create", "web", "--driver", "process", "--wait"]);
});

const step = story("a cluster with shards is backed up, recovered and restored");

step("without shards a backup has format 2; with one, a daemon that lacks it writes all keys in format 3", async () => {
  expect(await n1.json(["cluster", "backup", fileOf("plain")])).not.toHaveProperty("shards");
  expect((await readBackup(fileOf("plain"))).head.format).toBe(2);
  await haveVoters(cluster, 1, 3);
  expect(await votersOf(cluster, "shard-1")).not.toContain(n1);
  // The snapshot has several pages.
  for (let at = 0; at < manyKeys.length; at += 500)
    await n1.ask(({ kv }) => kv.batch(batchOf(manyKeys.slice(at, at + 500), "é".repeat(400))));
  await n1.ask(({ kv }) => kv.put(once));
  saved = await listAll(n1);
  expect(await n1.json(["cluster", "backup", fileOf("one"), ...patient])).toMatchObject({
    shards: [{ group: "shard-1" }],
  });
  const { head, shards } = await readBackup(fileOf("one"));
  expect([head.format, shards[0]!.filter(({ table }) => table === "kv").length]).toEqual([3, saved.length]);
});

step("a client that knows no shards gets one head and pages with all keys", async () => {
  const chunks = await n1.ask(async (client) => {
    const all = [];
    for await (const chunk of client.cluster.backup({ read })) all.push(chunk);
    return all;
  });
  expect(chunks.filter(({ head }) => head.length > 0)).toEqual([chunks[0]]);
  expect(chunks.filter(({ last }) => last)).toEqual([chunks.at(-1)]);
  const rows = chunks.slice(1).flatMap((chunk) => JSON.parse(chunk.rows.toString()) as string[][]);
  expect(rows.filter(([table]) => table === "kv").map(([, key]) => key)).toEqual(saved.map(({ key }) => key));
});

step("a schedule backs up the keys of the shard", async () => {
  const target = join(run.directory, "target");
  mkdirSync(target);
  await n1.json(["backup", "schedule", "daily", "--to", target, "--local", "--cluster", "--at", "02:00"]);
  await n1.json(["backup", "run", "daily", "--wait", ...patient]);
  await n1.json(["backup", "remove", "daily"]);
  const [file] = readdirSync(join(target, "daily")).filter((name) => name.endsWith(".backup"));
  expect((await stateIn(join(target, "daily", file!))).kv.size).toBe(saved.length);
});

const recover = ["cluster", "recover", "--group", "shard-1", ...patient];

step("two of three nodes of a shard are deleted: a backup names it, and its recovery stops no VM", async () => {
  expectRefusal(await n1.cli([...recover, "--yes"]), 6, "WRONG_STATE", /needs no recovery/);
  expectRefusal(await n1.cli(["cluster", "recover", "--group", "shard-9"]), 3, "NOT_FOUND");
  const { pid } = await cluster.vmWithPid("web");
  const [survivor, ...lost] = await votersOf(cluster, "shard-1");
  await survivor!.json(["kv", "get", "/once", "--consistent"]);
  for (const node of lost) await destroy(node);

  const backup = ["cluster", "backup", fileOf("lost")];
  expectRefusal(await n1.cli(backup), 4, "NO_LEADER", /shard-1 cannot be read/);
  expect(readdirSync(run.directory).filter((name) => name.startsWith("lost"))).toEqual([]);
  await n1.json([...backup, "--stale", ...patient]);
  expect(readFileSync(fileOf("lost"), "utf8")).toContain('"/once"');

  const unconfirmed = await n1.process(recover);
  expect(unconfirmed).toMatchObject({ status: 2, stderr: expect.stringContaining("Give --yes") });
  expect(unconfirmed.stdout).toMatch(new RegExp(`${survivor!.name} +\\d+ +\\d+ +best[^]*are lost`));
  expectRefusal(await n1.cli([...recover, "--empty", "--yes"]), 6, "CONFLICT");
  expect(await shardsOf(cluster)).toMatchObject([{ state: "open" }]);

  const { survivors, recovered } = succeeded(await n1.process([...recover, "--yes", "--json"])).json;
  expect(survivors).toMatchObject([{ name: survivor!.name }]);
  expect(recovered).toMatchObject({ group: "shard-1", founder: survivor!.name, empty: false });
  expect(await shardsOf(cluster)).toMatchObject([{ state: "open", id: recovered.id }]);
  expect(await listAll(n1)).toEqual(saved);
  for (const { name } of lost) await n1.json(["cluster", "remove", name, ...patient]);
  expect(await cluster.vmWithPid("web")).toMatchObject({ pid, observed: "running" });
  const { stdout } = succeeded(await n1.cli(["events", "--kind", "access"]));
  expect(stdout.match(/shard-1 cluster-recover.*requested/g)).toHaveLength(1);
  await n1.json(["cluster", "backup", fileOf("recovered"), ...patient]);
});

step("a recovery whose founder dies is repeated from the next survivor", async () => {
  await haveVoters(cluster, 1, 3);
  // The node that leaves keeps its files.
  await haveVoters(cluster, 1, 2);
  await destroy((await votersOf(cluster, "shard-1"))[0]!);
  const { founderId } = await n1.ask((client) => client.cluster.recoverShard({ ...newId(), group: "shard-1" }));
  await destroy(cluster.node(founderId));
  await n1.ask((client) => client.cluster.setShards({ ...newId(), count: 1, voters: 1 }));
  const { recovered } = succeeded(await n1.cli([...recover, "--yes", "--json"])).json;
  expect(recovered.founder).toBe(cluster.live[1]!.name);
  expect(await listAll(n1)).toEqual(saved);
});

step("a shard of which nobody has anything begins again only with --empty", async () => {
  await haveVoters(cluster, 1, 1);
  await destroy(cluster.live[1]!);
  expectRefusal(await n1.cli([...recover, "--yes"]), 3, "NOT_FOUND", /--empty/);
  const { stdout } = succeeded(await n1.cli([...recover, "--empty", "--yes"]));
  expect(stdout).toMatch(/all are lost[^]*shard-1 recovered without its keys/);
  await n1.json(["kv", "put", "/new", "1"]);
  expect(await listAll(n1)).toMatchObject([{ key: "/new" }]);
  await n1.json(["vm", "stop", "web", "--wait"]);
  await n1.stop();
});

step(
  "a restore has all keys in meta, above the index of the recovered shard, and applies no request twice",
  async () => {
    cluster = await restoredFrom(fileOf("recovered"));
    const r1 = cluster.any;
    expect(await shardsOf(cluster)).toEqual([]);
    expect(await r1.ask(({ kv }) => kv.put(once))).toMatchObject({ version: 1 });
    expect(await listAll(r1)).toEqual(saved);
    const { index } = await r1.ask(({ kv }) => kv.put({ ...newId(), key: "/after", value: "1" }));
    expect(index).toBeGreaterThan((await readBackup(fileOf("recovered"))).head.shards![0]!.index);
  },
);

/** Returns the state that a restore would write. */
async function stateIn(file: string): Promise<ReplicatedState> {
  const { head, rows, shards } = await readBackup(file);
  const meta = { state: stateFromRows(rows), lastIndex: head.index };
  const states = shards.map((some, at) => ({ state: stateFromRows(some), lastIndex: head.shards![at]!.index }));
  return mergedShards({ meta, latest: meta, layout: layoutOf(meta.state), shards: states }).state;
}

const triple = [1, 2, 3].map((shard) => keyIn(shard, 3, "triple"));

step("shards are founded again, and backups during splits and batches have each key, and no batch half", async () => {
  const r1 = cluster.any;
  await r1.json(["cluster", "voters", "3"]);
  for (const name of ["r2", "r3"])
    await cluster.join(await Object.assign(await cluster.make(name), { launchOptions: steadyVms }).start(), r1);
  await r1.json(["cluster", "wait", "--formed", "3", "--leader"]);
  await haveVoters(cluster, 1, 1);
  const stop = new AbortController();
  let written = 0;
  const write = async (): Promise<void> => {
    if ((await r1.ask(({ kv }) => kv.batch(batchOf(triple, String(written))))).refusal === null) written += 1;
  };
  await write();
  const writing = (async () => {
    while (!stop.signal.aborted) await write();
  })();
  writing.catch(() => undefined);
  await r1.ask((client) => client.cluster.setShards({ ...newId(), count: 3 }));
  for (let round = 0, afterwards = 0; afterwards < 6; round += 1) {
    const least = written;
    const { shards } = await cluster.live[round % 3]!.json([
      "cluster",
      "backup",
      fileOf("busy"),
      "--replace",
      ...patient,
    ]);
    const { kv } = await stateIn(fileOf("busy"));
    expect(kv.size).toBe(saved.length + 1 + triple.length);
    expect(new Set(triple.map((key) => `${kv.get(key)?.value}@${kv.get(key)?.version}`)).size).toBe(1);
    expect(kv.get(triple[0]!)?.version).toBeGreaterThanOrEqual(least);
    if (shards.length === 3) afterwards += 1;
  }
  stop.abort();
  await writing;
});

step("a VM moves with its disk, so that the check of the traces sees leases and moves after the gap", async () => {
  const [r1, r2] = cluster.nodes as [TestNode, TestNode];
  for (const node of [r1, r2]) await node.json(["worker", "register"]);
  await r1.json(["vm", "create", "db", "--driver", "process", "--disk", "1", "--node", "r1", "--wait", ...patient]);
  await r1.json(["vm", "migrate", "db", "--to", "r2", "--wait", ...patient]);
  expect(await cluster.vm("db")).toMatchObject({ ownerId: r2.id, observed: "running" });
  await r1.json(["vm", "stop", "db", "--wait", ...patient]);
});

step("an offline recovery misses no shard silently, and takes them from the directories of other nodes", async () => {
  await settledShards(cluster, 3);
  const request = batchOf(triple, "last");
  const answer = await cluster.any.ask(({ kv }) => kv.batch(request));
  const before = await listAll(cluster.any);
  await cluster.converged();
  const [r1, r2, r3] = cluster.nodes as [TestNode, TestNode, TestNode];
  for (const node of [r1, r2, r3]) await node.kill9();
  const args = ["cluster", "recover", "--data-dir", r1.dataDir, "--yes"];
  const refused = await run.cli(args);
  // Each node has one shard. It has the files of those that it has founded, too.
  expect([3, 6]).toContain(refused.status);
  expect(refused.stderr).toMatch(/the keys of shard-\d \(members: r[23]\)[^]*--shards-from/);
  expect(refused.stdout).toMatch(/GROUP HERE[^]*shard-\d +(missing|outdated)/);

  const from = [r2, r3].flatMap(({ dataDir }) => ["--shards-from", dataDir]);
  const { evidence, recovered } = succeeded(await run.cli([...args, ...from, "--json"])).json;
  expect(evidence.groups.length).toBeGreaterThan(1);
  expect(recovered.merged).toMatchObject({ shards: 3, keys: before.length });
  await r1.start();
  await cluster.leader();
  expect(await r1.ask(({ kv }) => kv.batch(request))).toEqual(answer);
  expect(await listAll(r1)).toEqual(before);
  expect((await r1.ask((client) => client.cluster.nodeStatus({}))).groups).toMatchObject([{ group: "meta" }]);
  await haveVoters(cluster, 1, 1);
  expect(await listAll(r1)).toEqual(before);
});
