/** The rows of the table of bad days that change the members of shards (rows M6, D2, D4). */

import { expect, test } from "vitest";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import { listShards } from "../../../../src/core/state-machine/state/shards.ts";
import { ShardCluster } from "../../../../src/sim/shards/shard-cluster.ts";
import type { ShardNode } from "../../../../src/sim/shards/shard-node.ts";
import { leaderOfGroup } from "../../../../src/sim/shards/shard-world.ts";
import { type Fault, faults } from "./bad-day.ts";

/** `cluster remove`, `leave` and `replace` begin with `shard-retire`. */
const commands: Readonly<Record<string, (aim: ShardNode) => Command>> = {
  "cluster shards 1 --voters 1": () => ({ kind: "shards-set", count: 1, voters: 1 }),
  "cluster shards 1 --voters 2": () => ({ kind: "shards-set", count: 1, voters: 2 }),
  "cluster shards 1 --voters 4": () => ({ kind: "shards-set", count: 1, voters: 4 }),
  "cluster shards 2": () => ({ kind: "shards-set", count: 2 }),
  "cluster remove NODE": ({ id: node }) => ({ kind: "shard-retire", node, isRetiring: true }),
  "cluster prefer NODE --group shard-1": ({ id: node }) => ({ kind: "shard-prefer", shard: 1, node }),
};

const cells = Object.keys(commands).flatMap((command) =>
  faults.flatMap((fault) =>
    ["leader", "voter"].flatMap((role) =>
      (command.includes("NODE") ? [true, false] : [false]).map((isAimed) => ({ command, fault, role, isAimed })),
    ),
  ),
);

function strike(cluster: ShardCluster, victim: ShardNode, others: readonly ShardNode[], fault: Fault): void {
  if (fault === "is frozen") victim.pause();
  else if (fault !== "is cut off from the leader") victim.crash(true);
  else
    cluster.world.network.separate(
      [victim.id],
      others.map(({ id }) => id),
    );
  if (fault === "is long dead") cluster.runUntil(() => false, 11_000);
}

test.each(cells)("a $role of a shard $fault: $command, aimed at it: $isAimed", ({ command, fault, role, isAimed }) => {
  const cluster = new ShardCluster(1, 4, false);
  const { world } = cluster;
  cluster.submit({ kind: "shards-set", count: 1, voters: 3 });
  const open = () => listShards(world.model.meta).filter(({ founder }) => founder === null);
  expect(cluster.runUntil(() => open().length === 1, 20_000)).toBe(true);
  cluster.runUntil(() => false, 500);
  const { group = "", voters } = open()[0]!;
  const leader = leaderOfGroup(world, group ?? "")!;
  const followers = cluster.nodes.filter((node) => voters.includes(node.id) && node !== leader);
  const victim = role === "leader" ? leader : followers[0]!;
  strike(cluster, victim, role === "leader" ? followers : [leader], fault);
  cluster.submit(commands[command]!(isAimed ? victim : followers[1]!));
  cluster.runUntil(() => false, 14_000);
  // The node has not returned so far.
  const isLed = (id: string): boolean => leaderOfGroup(world, id) !== undefined;
  expect(cluster.runUntil(() => ["meta", ...open().map((shard) => shard.group ?? "")].every(isLed), 3_000)).toBe(true);
  cluster.settle();
  expect(world.problems).toEqual([]);
});
