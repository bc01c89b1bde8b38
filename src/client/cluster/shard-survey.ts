/** Asks the members of the shards for their status. */

import type { CallOptions, Connection } from "../../transport/client.ts";
import type { ClusterStatusResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type ReachedNode, surveyNodes } from "./node-survey.ts";
import { holdersOf, type ShardHealth, shardHealth } from "./shard-health.ts";

export interface ShardSurvey {
  readonly cluster: ClusterStatusResponse;
  /** Only the members of shards, and the leader of `meta`, which knows whether they run. */
  readonly nodes: readonly ReachedNode[];
  readonly shards: readonly ShardHealth[];
}

/** In a cluster without shards, it asks nobody but the daemon. */
export async function surveyShards(client: Connection, options: CallOptions, consistent = false): Promise<ShardSurvey> {
  const cluster = await client.cluster.clusterStatus({ read: { consistent } }, options);
  const { shards = [] } = cluster.sharding ?? {};
  const holders = new Set(shards.flatMap(holdersOf));
  const isWanted = (id: string): boolean => holders.has(id) || id === cluster.group?.leaderId;
  const nodes = holders.size === 0 ? [] : await surveyNodes(client, options, { isWanted });
  return { cluster, nodes, shards: shards.map((shard) => shardHealth(shard, nodes)) };
}

/** Waits until all shards that are wanted are open. */
export function waitForShards(daemon: DaemonSession): Promise<ShardSurvey> {
  return daemon.wait(
    async (client, options) => {
      const { sharding, group } = await client.cluster.clusterStatus({ read: { consistent: true } }, options);
      const { count = 0, shards = [] } = sharding ?? {};
      const open = shards.filter(({ state }) => state === "open").length;
      if (open >= count) return { done: true, value: await surveyShards(client, options) };
      const next = shards.find(({ state }) => state !== "open");
      const founder = group?.members.find(({ id }) => id === next?.founderId)?.name;
      const doing = next === undefined ? "" : `; ${founder ?? "a member"} founds ${next.group}`;
      return { done: false, state: `${open} of ${count} shards are open${doing}` };
    },
    "the shards to open",
    "The cluster goes on founding them. See `blixard cluster health`.",
  );
}
