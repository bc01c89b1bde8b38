/** What tests do with the shards of a cluster. */

import type { ShardStatus } from "../../../src/transport/messages.generated.ts";
import type { Cluster } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { newId } from "./every-call.ts";
import type { TestNode } from "./test-node.ts";

const waitMs = 120_000;

export async function shardsOf(cluster: Cluster): Promise<readonly ShardStatus[]> {
  const { sharding } = await cluster.any.ask((client) => client.cluster.clusterStatus({ read: { consistent: true } }));
  return sharding?.shards ?? [];
}

/** A row of `meta` names the voters that are wanted. One that has just come back may not have its vote yet. */
async function runningOnesVote(cluster: Cluster, { id, voterIds }: ShardStatus): Promise<boolean> {
  const running = cluster.live.filter((node) => voterIds.includes(node.id));
  const reports = await Promise.all(running.map((node) => node.ask((client) => client.cluster.nodeStatus({}))));
  return reports.every(({ groups }) => {
    const { members = [] } = groups.find((group) => group.id === id) ?? {};
    return running.every((node) => members.some((member) => member.id === node.id && member.role === "voter"));
  });
}

/** Waits until there are this many shards, all open, without members that leave, and with the votes of those that run. */
export function settledShards(cluster: Cluster, count: number): Promise<readonly ShardStatus[]> {
  return eventually(
    async () => {
      const shards = await shardsOf(cluster);
      const isSettled = async (one: ShardStatus) =>
        one.state === "open" && one.leavingIds.length === 0 && (await runningOnesVote(cluster, one));
      if (shards.length === count && (await Promise.all(shards.map(isSettled))).every(Boolean)) return shards;
      throw new Error(JSON.stringify(shards));
    },
    waitMs,
    `${count} shards are open`,
  );
}

export async function setShards(cluster: Cluster, count: number, voters = 3): Promise<readonly ShardStatus[]> {
  await cluster.any.ask((client) => client.cluster.setShards({ ...newId(), count, voters }));
  return settledShards(cluster, count);
}

/** Returns the running nodes that should vote in the shard. */
export async function votersOf(cluster: Cluster, group: string): Promise<readonly TestNode[]> {
  const { voterIds = [] } = (await shardsOf(cluster)).find((shard) => shard.group === group) ?? {};
  return cluster.live.filter(({ id }) => voterIds.includes(id));
}

export function shardLeader(cluster: Cluster, group: string): Promise<TestNode> {
  return eventually(
    async () => {
      for (const node of cluster.live) {
        const { groups } = await node.ask((client) => client.cluster.nodeStatus({}));
        if (groups.some((one) => one.group === group && one.role === "leader")) return node;
      }
      return false;
    },
    waitMs,
    `${group} has a leader`,
  );
}
