/** Keys in shards, with six real daemons (rows G1 to G4, O7). */

import { randomUUID } from "node:crypto";
import { beforeAll, expect } from "vitest";
import { shardOf } from "../../../src/core/state-machine/model/kv/shard-layout.ts";
import { parsePosition } from "../../../src/core/loops/shards/position.ts";
import { openSession } from "../../../src/transport/session.ts";
import { steadyVms, type Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { KeyWatcher } from "../support/key-watcher.ts";
import { useRun } from "../support/run.ts";
import { setShards, settledShards, shardLeader, shardsOf, votersOf } from "../support/sharded-cluster.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 120_000;
const read = { consistent: true };
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(6, steadyVms);
  await cluster.any.json(["cluster", "voters", "3"]);
  await eventually(
    async () => (await cluster.any.groupStatus()).members.filter(({ role }) => role === "voter").length === 3,
    waitMs,
    "three members vote",
  );
});

const put = (node: TestNode, key: string, value: string, id = newId()) =>
  node.ask(({ kv }) => kv.put({ ...id, key, value }));
const get = async (node: TestNode, key: string) => (await node.ask(({ kv }) => kv.get({ key, read }))).item;
const batchOf = (pairs: Record<string, string>) =>
  Object.entries(pairs).map(([key, value]) => ({ operation: { kind: "put" as const, value: { key, value } } }));

async function listAll(node: TestNode, prefix: string, limit = 0) {
  const items = [];
  for (let after = "", isMore = true; isMore; after = items.at(-1)?.key ?? "") {
    const page = await node.ask(({ kv }) => kv.list({ prefix, after, limit, read }));
    items.push(...page.items);
    isMore = page.truncated;
  }
  return items;
}

/** Counts in a key through a session at each node, until it is stopped. Returns how often each has counted. */
function countEverywhere(prefix: string): () => Promise<readonly number[]> {
  const stop = new AbortController();
  const counters = cluster.live.map(async ({ name, address }) => {
    const session = openSession(address, { timeoutMs: waitMs });
    let count = 0;
    try {
      while (!stop.signal.aborted) {
        const { version } = await session.put(`${prefix}${name}`, String(++count));
        expect(version).toBe(count);
        // The daemon that has confirmed a write shows it, also in a stale read.
        expect((await session.get(`${prefix}${name}`, count % 2 === 0)).item?.version).toBe(count);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
      return count;
    } finally {
      session.close();
    }
  });
  const all = Promise.all(counters);
  all.catch(() => undefined);
  return () => (stop.abort(), all);
}

/** Returns a directory whose keys are in this shard when there are `count`. */
const directoryIn = (shard: number, count: number, name = "d"): string =>
  Array.from({ length: 200 }, (_, at) => `/${name}${at}`).find((one) => shardOf(one, { count, depth: 1 }) === shard)!;

/** Batches whose keys are in one group at first, `meta` or `shard-1`, and in two later. */
const early = ["x", "y"].map((name) => ({
  ...newId(),
  operations: batchOf({ [`${directoryIn(1, 3)}/${name}`]: "1", [`${directoryIn(2, 3)}/${name}`]: "1" }),
}));

const step = story("keys move to shards, which split, fail and are recovered");

step("the keys move to one shard while programs write, read and watch at every daemon", async () => {
  const node = cluster.any;
  for (let round = 0; round < 10; round++) {
    const pairs = Array.from({ length: 500 }, (_, at) => [`/old${at % 20}/${round}-${at}`, `é ${at}`]);
    await node.ask(({ kv }) => kv.batch({ ...newId(), operations: batchOf(Object.fromEntries(pairs)) }));
  }
  await node.ask(({ kv }) => kv.batch(early[0]!));
  const id = newId();
  const answer = await put(node, "/once", "1", id);
  const before = await listAll(node, "/old");
  const watchers = cluster.nodes.map((first) => new KeyWatcher(cluster.nodes, first, "/", answer.index));
  // The founder is busy for seconds on a slow machine, which is too long for a new connection.
  const begin = await put(node, "/count/begin", "");
  for (const watcher of watchers) await watcher.until(begin.index);
  const stop = countEverywhere("/count/");

  const [shard] = await setShards(cluster, 1);
  const counts = await stop();
  const { index } = await put(node, "/count/end", "");
  const late = new KeyWatcher(cluster.nodes, node, "/", answer.index);

  const { members } = await node.groupStatus();
  const learners = members.filter(({ role }) => role === "learner").map((member) => member.id);
  expect([...shard!.voterIds].sort()).toEqual(learners.sort());
  for (const watcher of [...watchers, late]) {
    await watcher.until(index);
    expect(watcher.moves).toEqual([]);
    await watcher.stop();
    expect(watcher.seen).toEqual(watchers[0]!.seen);
    expect(watcher.seen).toHaveLength(counts.reduce((sum, count) => sum + count, 2));
  }
  for (const one of cluster.nodes) {
    expect(await put(one, "/once", "1", id)).toEqual(answer);
    await expect(put(one, "/once", "2", id)).rejects.toMatchObject({ code: "REQUEST_ID_REUSED" });
    expect(await listAll(one, "/old")).toEqual(before);
  }
  const keysAt = async (one: TestNode) => (await one.ask((client) => client.cluster.nodeStatus({}))).tree?.keys;
  for (const one of cluster.nodes.filter((other) => !learners.includes(other.id)))
    await eventually(async () => (await keysAt(one)) === 0, waitMs, `${one.name} has no keys`);
});

step("without a majority of the shard, VMs can be created, and a write names the shard", async () => {
  const [, ...killed] = await votersOf(cluster, "shard-1");
  const node = await cluster.leader();
  await node.json(["worker", "register"]);
  for (const one of killed) await one.kill9();
  await node.json(["vm", "create", "web", "--driver", "process", "--wait"]);
  // The daemon answers 500 ms before the deadline of the command. On a busy machine, this answer can come too late.
  const answered = async () => {
    const outcome = await node.cli(["kv", "put", "/a", "1", "--timeout", "5s"]);
    return !outcome.stderr.includes(`the daemon at ${node.address} did not answer`) && outcome;
  };
  const { stderr, status } = await eventually(answered, waitMs, "the daemon answers in time");
  expect(stderr).toContain("shard-1");
  expect(status).not.toBe(0);
  for (const one of killed) await one.start();
  await put(node, "/a", "2");
});

step("a watch of all keys follows two splits by its position, and listings stay whole", async () => {
  const node = cluster.any;
  await node.ask(({ kv }) => kv.batch(early[1]!));
  const before = await listAll(node, "/old");
  const { position: first, freshness } = await node.ask(({ kv }) => kv.list({ prefix: "/", limit: 1, read }));
  const directory = `${directoryIn(3, 3, "count")}/`;
  const narrow = new KeyWatcher(cluster.nodes, node, directory, freshness!.appliedIndex);
  await narrow.until((await put(node, `${directory}begin`, "")).index);
  const stops = [1, 2, 3].map((shard) => countEverywhere(`${directoryIn(shard, 3, "count")}/`));
  await setShards(cluster, 3);
  const counts = await Promise.all(stops.map((stop) => stop()));
  const sum = (all: readonly number[]): number => all.reduce((one, other) => one + other, 0);

  await narrow.until((await put(node, `${directory}end`, "")).index);
  expect([narrow.seen.length, narrow.moves]).toEqual([sum(counts[2]!) + 2, []]);
  await narrow.stop();

  // Each stream is left after a few messages, and the next daemon continues.
  const versions = new Map<string, number>();
  let position = first;
  for (let round = 0, isEnd = false; !isEnd; round++) {
    isEnd = await cluster.nodes[round % 6]!.ask(async ({ kv }) => {
      let messages = 0;
      for await (const message of kv.watch({ prefix: "/", position })) {
        for (const { key, version } of message.changes.filter((change) => /^\/count\d/.test(change.key))) {
          expect(version).toBe((versions.get(key) ?? 0) + 1);
          versions.set(key, version);
        }
        ({ position } = message);
        if (++messages === 200) return false;
      }
      return true;
    });
  }
  expect(sum([...versions.values()])).toBe(sum(counts.flat()) + 2);

  const watchSince = (since: number) =>
    node.ask(async ({ kv }) => {
      for await (const message of kv.watch({ prefix: "/", since })) return message;
    });
  // An index from before the split is unambiguous, and a later one is not.
  await expect(watchSince(freshness!.appliedIndex)).resolves.toBeDefined();
  await expect(watchSince(Math.max(...parsePosition(position).values()))).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringContaining("several shards"),
  });
  for (const one of cluster.nodes) expect(await listAll(one, "/old", 700)).toEqual(before);
  expect(new Set((await shardsOf(cluster)).map(({ preferredId }) => preferredId)).size).toBe(3);
  for (const { group, preferredId } of await shardsOf(cluster))
    await eventually(async () => (await shardLeader(cluster, group)).id === preferredId, waitMs, "leaders are spread");
});

step("a batch over shards is written whole or not at all, once", async () => {
  const [a, b, c] = [1, 2, 3].map((shard) => `${directoryIn(shard, 3)}/k`) as [string, string, string];
  const request = { ...newId(), operations: batchOf({ [a]: "1", [b]: "1", [c]: "1" }) };
  const answer = await cluster.any.ask(({ kv }) => kv.batch(request));
  expect(answer).toMatchObject({ refusal: null, results: [1, 2, 3].map(() => ({ outcome: "written", version: 1 })) });
  const absent = { operation: { kind: "putIfAbsent" as const, value: { key: c, value: "2" } } };
  for (const node of cluster.nodes) {
    expect(await node.ask(({ kv }) => kv.batch(request))).toEqual(answer);
    const refused = await node.ask(({ kv }) =>
      kv.batch({ ...newId(), operations: [...batchOf({ [a]: "2" }), absent] }),
    );
    expect(refused.refusal).toMatchObject({ code: "ALREADY_EXISTS", message: expect.stringContaining("2 of 2") });
    expect(refused.results.map(({ outcome }) => outcome)).toEqual(["withheld", "refused"]);
    for (const again of early)
      expect((await node.ask(({ kv }) => kv.batch(again))).results).toMatchObject([{ version: 1 }, { version: 1 }]);
  }
  for (const key of [a, b, c, `${directoryIn(2, 3)}/x`, `${directoryIn(2, 3)}/y`])
    expect((await get(cluster.any, key))?.version).toBe(1);
});

step("nobody sees half of a batch while the leaders of meta and of the shards are killed", async () => {
  const [a, b] = [1, 2].map((shard) => `${directoryIn(shard, 3)}/pair`) as [string, string];
  const stop = new AbortController();
  let written = 0;
  const somewhere = <T>(ask: (node: TestNode) => Promise<T>): Promise<T> =>
    eventually(() => ask(cluster.live[Math.floor(Math.random() * cluster.live.length)]!), waitMs, "a daemon answers");
  const write = async (): Promise<void> => {
    const request = { ...newId(), operations: batchOf({ [a]: randomUUID(), [b]: "" }) };
    const { refusal } = await somewhere((node) => node.ask(({ kv }) => kv.batch(request)));
    if (refusal === null) written += 1;
    else expect(refusal.code).toBe("NO_QUORUM");
  };
  await write();
  const versionOf = async (key: string) => (await somewhere((node) => get(node, key)))!.version;
  const reader = async (first: string, second: string): Promise<void> => {
    const least = written;
    const version = await versionOf(first);
    expect(version).toBeGreaterThanOrEqual(least);
    expect(await versionOf(second)).toBeGreaterThanOrEqual(version);
  };
  const loops = [write, write, () => reader(a, b), () => reader(b, a)].map(async (step) => {
    while (!stop.signal.aborted) await step();
  });
  const all = Promise.all(loops);
  all.catch(() => undefined);
  for (const group of ["meta", "shard-1", "meta", "shard-2"]) {
    const leader = await shardLeader(cluster, group);
    await leader.kill9();
    const least = written + 5;
    await Promise.race([all, eventually(() => written >= least, waitMs, "batches go on")]);
    await leader.start();
  }
  stop.abort();
  await all;
  expect([await versionOf(a), await versionOf(b)]).toEqual([written, written]);
});

step("a node leaves a shard and returns, and is replaced in its shards before it is removed", async () => {
  const before = await listAll(cluster.any, "/old");
  const hasVoters = async (count: number): Promise<void> => {
    await setShards(cluster, 3, count);
    const isDone = async () => (await settledShards(cluster, 3)).every(({ voterIds }) => voterIds.length === count);
    await eventually(isDone, waitMs, `each shard has ${count} voters`);
    expect(await listAll(cluster.any, "/old")).toEqual(before);
  };
  await hasVoters(1);
  await hasVoters(3);
  const { ownerName: owner } = await cluster.vm("web");
  const leaving = (await votersOf(cluster, "shard-2")).find((one) => one !== cluster.any && one.name !== owner)!;
  await cluster.any.json(["cluster", "remove", leaving.name, "--timeout", "2m"]);
  await leaving.ended;
  for (const { voterIds, leavingIds } of await shardsOf(cluster)) {
    expect(voterIds).toHaveLength(3);
    expect([...voterIds, ...leavingIds]).not.toContain(leaving.id);
  }
  expect(await listAll(cluster.any, "/old")).toEqual(before);
});

step("a shard that has lost two of three nodes is recovered with its keys, while a VM runs on", async () => {
  await settledShards(cluster, 3);
  const { members } = await cluster.any.groupStatus();
  const isSpare = ({ id }: TestNode) => members.find((member) => member.id === id)?.role === "learner";
  const recover = (group: string) => cluster.any.ask((client) => client.cluster.recoverShard({ ...newId(), group }));
  await expect(recover("shard-1")).rejects.toMatchObject({ code: "WRONG_STATE" });
  const before = await listAll(cluster.any, "/");
  const { pid, ownerName: owner } = await cluster.vmWithPid("web");
  const { position } = await cluster.any.ask(({ kv }) => kv.list({ prefix: "/", limit: 1, read }));

  // `meta` keeps its majority.
  const able = (await votersOf(cluster, "shard-1")).filter(({ name }) => name !== owner);
  const lost = able.toSorted((one, other) => Number(isSpare(other)) - Number(isSpare(one))).slice(0, 2);
  expect(lost.filter(isSpare).length).toBeGreaterThan(0);
  for (const node of lost) await node.kill9();
  const broken = (await shardsOf(cluster)).filter(({ voterIds }) => lost.every(({ id }) => voterIds.includes(id)));
  for (const { group } of broken) await recover(group);
  await settledShards(cluster, 3);

  expect(await listAll(cluster.any, "/")).toEqual(before);
  await put(cluster.any, `${directoryIn(1, 3)}/after`, "1");
  expect(await cluster.vmWithPid("web")).toMatchObject({ pid, observed: "running" });
  const watching = cluster.any.ask(async ({ kv }) => {
    for await (const _ of kv.watch({ prefix: "/", position }));
  });
  await expect(watching).rejects.toMatchObject({ code: "COMPACTED" });
});
