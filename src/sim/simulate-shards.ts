/**
 * Simulates a cluster whose keys move from `meta` into more and more shards, while clients send batches over them.
 * Consensus, state and all of `core/loops/shards` are the daemon's. The same seed gives the same run.
 */

import { mostShards } from "../core/state-machine/model/kv/shard-layout.ts";
import { listShards } from "../core/state-machine/state/shards.ts";
import { digest } from "../core/state-machine/state/state.ts";
import { traceHash } from "./node/memory-trace.ts";
import { KeyClient } from "./shards/key-client.ts";
import { ShardCluster } from "./shards/shard-cluster.ts";
import { shardFaultKinds, ShardFaults } from "./shards/shard-faults.ts";
import type { ShardStats } from "./shards/shard-world.ts";
import type { SimulationOptions, SimulationResult } from "./simulation.ts";

export type ShardOptions = Pick<
  SimulationOptions,
  "seed" | "nodes" | "seconds" | "faults" | "pace" | "clients" | "thinkMs"
> & {
  /** Without traces the run is the same, and faster. True by default. */
  readonly hasTraces?: boolean;
};

export type ShardResult = SimulationResult & { readonly shards: ShardStats };

const shardWorkload = { clients: 32, thinkMs: 20 };

export function simulateShards(options: ShardOptions): ShardResult {
  const { seed, seconds, pace = 1, thinkMs = shardWorkload.thinkMs } = options;
  const cluster = new ShardCluster(seed, options.nodes, options.hasTraces ?? true);
  const { world } = cluster;
  const chance = world.chance.stream("plan");
  const faults = options.faults === "swarm" ? shardFaultKinds.filter(() => chance.happens(0.65)) : options.faults;
  const directories = chance.pick([2, 5, 12]) * Math.max(8, options.clients ?? shardWorkload.clients);
  const keys = Array.from({ length: 2 * directories }, (_, at) => `/d${at % directories}/k${at}`);
  const clients = Array.from(
    { length: options.clients ?? shardWorkload.clients },
    (_, at) => new KeyClient(world, `c${at + 1}`),
  );
  for (const client of clients) client.start({ keys, thinkMs });
  new ShardFaults(cluster, pace).start(faults);
  const most = chance.pick([4, 6, 8, mostShards]);
  for (let count = 2; count <= most; count += 1) {
    const atMs = count === 2 ? 200 : seconds * 900 * ((count - 1 - chance.next()) / (most - 1)) ** 2;
    world.scheduler.after(atMs, () => cluster.submit({ kind: "shards-set", count, voters: 3 }));
  }
  cluster.runUntil(() => false, seconds * 1_000);
  cluster.settle(clients);
  return { ...resultOf(cluster, clients), seed, faults, schedule: [], upgraded: false, requests: [] };
}

function resultOf({ world, nodes }: ShardCluster, clients: readonly KeyClient[]) {
  const { model, shardStats } = world;
  const sum = <Part>(parts: readonly Part[], of: (part: Part) => number): number =>
    parts.reduce((total, part) => total + of(part), 0);
  for (const node of nodes) node.trace.flush();
  const digests = ["meta", ...listShards(model.meta).map(({ group }) => group ?? "")].map((group) =>
    digest(model.stateOf(group)),
  );
  return {
    lines: nodes.map(({ id, member, lines }) => ({ node: id, name: member.name, lines: lines.lines })),
    stats: {
      ...world.stats,
      ...world.network.stats,
      virtualSeconds: world.scheduler.nowMs / 1_000,
      lines: sum(nodes, ({ lines }) => lines.written),
      acknowledged: sum(clients, ({ acknowledged }) => acknowledged),
    },
    shards: shardStats,
    problems: world.problems,
    traceHash: traceHash(world.hasTraces ? nodes.map(({ lines }) => lines.hash) : digests),
  };
}
