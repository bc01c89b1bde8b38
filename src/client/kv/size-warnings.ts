/** Warnings about a KV store that is nearly full. */

import type { TreeSize } from "../../transport/messages.generated.ts";
import { formatBytes } from "../values/size.ts";
import type { ClusterSurvey } from "../cluster/cluster-wait.ts";
import { shardHealth } from "../cluster/shard-health.ts";
import type { ShardSurvey } from "../cluster/shard-survey.ts";

const warnFromShare = 0.8;
/** From this size of the KV store on, another shard saves enough memory to be worthwhile. */
const shardFromBytes = 100e6;

/** Returns the warnings of `cluster health` about the size of the keys. */
export function keyWarnings({ nodes, sharding }: ClusterSurvey): readonly string[] {
  const trees = shardTrees({ shards: (sharding?.shards ?? []).map((shard) => shardHealth(shard, nodes)) });
  if (trees.length > 0) return trees.flatMap(([group, tree]) => treeWarnings(tree, `the keys of ${group}`));
  const leader = nodes.find(({ status }) => status?.groups[0]?.role === "leader")?.status;
  const warnings = treeWarnings(leader?.groups[0]?.tree ?? leader?.tree);
  const learners = nodes.filter(({ memberRole }) => memberRole === "learner" || memberRole === "standby");
  const bytes = Math.max(0, ...learners.map(({ status }) => status?.tree?.bytes ?? 0));
  if (sharding || bytes <= shardFromBytes) return warnings;
  const who = learners.length === 1 ? "1 learner holds" : `each of ${learners.length} learners holds`;
  return [
    ...warnings,
    `${who} ${formatBytes(bytes)} of keys; with \`blixard cluster shards 1\`, only a few members do`,
  ];
}

function treeWarnings(tree: TreeSize | null | undefined, what = "the keys"): readonly string[] {
  if (tree == null || tree.limitBytes === 0 || tree.bytes < tree.limitBytes * warnFromShare) return [];
  return [`${what} take ${useText(tree)}; raise the limit with \`blixard kv limit SIZE\``];
}

export function useText({ bytes, limitBytes }: TreeSize): string {
  return `${formatBytes(bytes)}${limitBytes === 0 ? ", without a limit" : ` of ${formatBytes(limitBytes)}`}`;
}

/** Returns the size of the keys in each shard that has some of its own. Null: none of its members answers. */
export function shardTrees({ shards }: Pick<ShardSurvey, "shards">): readonly (readonly [string, TreeSize | null])[] {
  return shards.flatMap(({ shard, status }) =>
    shard.state === "founding" ? [] : [[shard.group, status?.tree ?? null]],
  );
}
