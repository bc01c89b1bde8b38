/** Simulated clients list a few keys in four shards, while others write all or some of them without a pause. */

import type { KvOperation } from "../../../src/core/state-machine/model/commands.ts";
import { spawn, type Task } from "../../../src/core/loops/task.ts";
import { KeyClient } from "../../../src/sim/shards/key-client.ts";
import { ShardCluster } from "../../../src/sim/shards/shard-cluster.ts";
import type { HistoryOperation } from "../../../src/checker/verify/history/history-operation.ts";
import { listedTogether, writtenTogether } from "../../system/support/batch-history.ts";

export interface Race {
  readonly problems: readonly string[];
  /** The batches and the listings of the keys that are always written together. */
  readonly history: readonly HistoryOperation[];
  readonly batches: number;
  readonly listings: number;
  /** Listings without an answer after 800 ms. */
  readonly starved: number;
}

const keysBelow = (prefix: string): string[] => Array.from({ length: 8 }, (_, at) => `${prefix}${at}/k`);
const together = keysBelow("/all");
/** Two keys in each directory, so that some batches are in one shard. */
const mixed = keysBelow("/some").flatMap((key) => [key, `${key}2`]);

export function listingRace(seed: number, ms: number): Race {
  const cluster = new ShardCluster(seed, 4, false);
  const { world } = cluster;
  const { scheduler } = world;
  cluster.submit({ kind: "shards-set", count: 4, voters: 3 });
  cluster.settle();
  // Some answers take much longer than a batch.
  world.network.quality = { ...world.network.quality, lateChance: 0.02, lateMs: 40, reorder: true };
  // The model checks the keys that it knows when a listing begins.
  for (const key of [...together, ...mixed]) world.model.tree.changesOf(key);
  const history: HistoryOperation[] = [];
  const chance = world.chance.stream("race");
  const endMs = scheduler.nowMs + ms;
  let running = 0;
  let starved = 0;
  let values = 0;

  function repeat(name: string, step: (client: KeyClient) => Task<void>): void {
    const client = new KeyClient(world, name);
    running += 1;
    spawn(
      (function* () {
        while (scheduler.nowMs < endMs) yield* step(client);
        running -= 1;
      })(),
    );
  }

  repeat("all", function* (client) {
    const value = `${++values}`;
    const invokedAt = scheduler.nowMs;
    yield* client.send(client.newRequest(together.map((key) => ({ kind: "kv-put", key, value }))));
    history.push(writtenTogether(client.name, value, invokedAt, scheduler.nowMs, history));
  });
  repeat("lists-all", function* (client) {
    const invokedAt = scheduler.nowMs;
    const page = yield* client.list("/all");
    if (page === null) starved += 1;
    else history.push(listedTogether(client.name, page.records, together.length, invokedAt, scheduler.nowMs));
  });
  for (const name of ["a", "b", "c", "d"])
    repeat(name, function* (client) {
      const first = chance.below(mixed.length / 2) * 2;
      const keys = new Set(
        chance.happens(0.5) ? mixed.slice(first, first + 2) : [1, 2, 3].map(() => chance.pick(mixed)),
      );
      const operations = [...keys].map((key): KvOperation =>
        chance.happens(0.15) ? { kind: "kv-delete", key } : { kind: "kv-put", key, value: `${++values}` },
      );
      yield* client.send(client.newRequest(operations));
    });
  for (const name of ["e", "f", "g"])
    repeat(name, function* (client) {
      const after = chance.happens(0.2) ? chance.pick(mixed) : "";
      const limit = chance.pick([1_000, 1_000, 5, 1]);
      if ((yield* client.list("/some", after, limit)) === null) starved += 1;
    });
  const goesOn = (): boolean => running > 0 && scheduler.nowMs < endMs + 10_000;
  while (goesOn()) scheduler.runUntil(scheduler.nowMs + 50);
  const { committed: batches, listings } = world.shardStats;
  return { problems: world.problems, history, batches, listings, starved: starved + running };
}
