/**
 * Six daemons, of which three vote in `meta` and three in each shard: `npm run bench -- shards`. It measures how long
 * writers wait while keys move, what a daemon without keys saves, and what a second shard and a batch over two cost.
 */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";

import { shardOf } from "../src/core/state-machine/model/kv/shard-layout.ts";
import { openSession } from "../src/transport/session.ts";
import { Cluster } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { newId } from "../test/system/support/every-call.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { setShards, shardLeader, shardsOf, votersOf } from "../test/system/support/sharded-cluster.ts";
import type { TestNode } from "../test/system/support/test-node.ts";
import { usageOf } from "./children.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: { moved: { type: "string", default: "10000" }, keys: { type: "string", default: "300000" } },
});
const log = (line: string): void => void process.stdout.write(`${line}\n`);
const timeoutMs = 300_000;
const value = "v".repeat(100);
/** A directory for each of two shards. */
const directories = [1, 2].map((shard) =>
  ["/a", "/b", "/c", "/d", "/e"].find((one) => shardOf(one, { count: 2, depth: 1 }) === shard)!,
);

/** Writes `count` keys with 256 requests in flight. */
async function write(node: TestNode, count: number, keyOf: (at: number) => string): Promise<void> {
  const session = openSession(node.address, { timeoutMs });
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) await session.put(keyOf(next++), value);
  };
  await Promise.all(Array.from({ length: 256 }, writer));
  session.close();
}

/** Returns the longest time that one write takes while the cluster gets this many shards. */
async function longestWait(count: number): Promise<number> {
  const session = openSession(cluster.any.address, { timeoutMs });
  const stop = new AbortController();
  let longestMs = 0;
  const writing = (async () => {
    for (; !stop.signal.aborted; await delay(5)) {
      const beganMs = performance.now();
      await session.put(`${directories[1]}/clock`, value);
      longestMs = Math.max(longestMs, performance.now() - beganMs);
    }
  })();
  await setShards(cluster, count);
  stop.abort();
  await writing;
  session.close();
  return Math.round(longestMs);
}

/** Returns the processor time of each daemon for a write, in µs: the median of five rounds, less that of idling. */
async function microsOfWrites(groups: readonly string[]): Promise<readonly number[]> {
  const each = 60_000;
  const times = (): readonly number[] => cluster.nodes.map(({ pid }) => usageOf([pid]).cpuSeconds * 1e6);
  const since = (before: readonly number[]): readonly number[] => times().map((now, at) => now - before[at]!);
  const rounds: number[][] = [];
  for (let round = 0; round < 5; round++) {
    const leaders = await Promise.all(groups.map((group) => shardLeader(cluster, group)));
    const before = times();
    const beganMs = performance.now();
    await Promise.all(
      directories.map((one, at) => write(leaders[at % groups.length]!, each / 2, (n) => `${one}/${n % 5_000}`)),
    );
    const busy = since(before);
    const idleFrom = times();
    await delay(performance.now() - beganMs);
    rounds.push(since(idleFrom).map((idle, at) => Math.max(0, busy[at]! - idle) / each));
  }
  return cluster.nodes.map((_, at) => median(rounds.map((round) => round[at]!)));
}

async function batchMs(keys: readonly string[]): Promise<number> {
  const operations = keys.map((key) => ({ operation: { kind: "put" as const, value: { key, value } } }));
  const node = await cluster.leader();
  const beganMs = performance.now();
  await node.ask(({ kv }) => kv.batch({ ...newId(), operations }));
  const tookMs = performance.now() - beganMs;
  await delay(10);
  return tookMs;
}

const memoryOf = ({ pid }: TestNode): number =>
  Math.round((Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) * 1024) / 1e6);
const listed = (numbers: readonly number[]): string => numbers.map((one) => one.toFixed(1)).join(", ");

const directory = mkdtempSync(join(tmpdir(), "blixard-shards-"));
const lastWill = guardProcessesIn(directory);
const cluster = new Cluster(directory);
try {
  await cluster.form(6, { flags: ["--election-timeout", "1s"] });
  await cluster.any.json(["cluster", "voters", "3"]);
  await cluster.any.json(["cluster", "verify", "--off"]);
  await write(await cluster.leader(), Number(values.moved), (at) => `${directories[at % 2]}/${at >> 1}`);
  await delay(3_000);
  log(`${values.moved} keys move to the first shard: a writer waits ${await longestWait(1)} ms`);
  await write(await shardLeader(cluster, "shard-1"), Number(values.keys), (at) => `/many/${at}`);
  const holders = await votersOf(cluster, "shard-1");
  const memories = (nodes: readonly TestNode[]) => nodes.map(memoryOf).join(", ");
  const others = cluster.nodes.filter((node) => !holders.includes(node));
  log(`with ${values.keys} more keys, its voters have ${memories(holders)} MB, the others ${memories(others)} MB`);
  const one = await microsOfWrites(["shard-1"]);
  log(`one shard, µs of each daemon for a write: ${listed(one)}`);
  log(`the shard with all these keys is split: a writer waits ${await longestWait(2)} ms`);
  for (const { group, preferredId } of await shardsOf(cluster))
    await eventually(async () => (await shardLeader(cluster, group)).id === preferredId, timeoutMs, "it leads");
  const two = await microsOfWrites(["shard-1", "shard-2"]);
  log(
    `two shards: ${listed(two)}; the busiest needs ${(Math.max(...two) / Math.max(...one)).toFixed(2)} times as much`,
  );
  const inOne: number[] = [];
  const inTwo: number[] = [];
  for (let round = 0; round < 500; round++) {
    inOne.push(await batchMs([`${directories[0]}/x`, `${directories[0]}/y`]));
    inTwo.push(await batchMs(directories.map((name) => `${name}/z`)));
  }
  log(`a batch takes ${listed([median(inOne)])} ms in one shard, ${listed([median(inTwo)])} ms in two`);
} finally {
  await endProcessesIn(directory);
  rmSync(directory, { recursive: true, force: true });
  lastWill();
}
