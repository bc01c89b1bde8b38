/** The size of the tree of keys, and its limit. */

import { UserError } from "../../base/errors.ts";
import type { TreeSize } from "../../transport/messages.generated.ts";
import { formatBytes } from "../../client/values/size.ts";
import type { Answer } from "../terminal/answer.ts";
import type { ClusterSurvey } from "../../client/cluster/cluster-wait.ts";
import { shardHealth } from "../../client/cluster/shard-health.ts";
import type { ShardSurvey } from "../../client/cluster/shard-survey.ts";
import { shardTrees } from "./shard-view.ts";

const warnFromShare = 0.8;
/** From this size on, a shard saves memory that is worth it. */
const shardFromBytes = 100e6;

function treeSize(tree: TreeSize | null): Answer {
  if (tree === null)
    throw new UserError("WRONG_STATE", "this daemon does not report the size of its key-value store", {
      next: "Upgrade it.",
    });
  const { keys, bytes, limitBytes } = tree;
  return {
    json: { keys, bytes, limitBytes: limitBytes || null },
    text: () => sizeText(tree),
    notes: isOver(tree) ? ["writes that make the keys larger are refused"] : [],
  };
}

/** `kv limit`. The limit holds for each shard. */
export function treeSizes(survey: ShardSurvey): Answer {
  const trees = shardTrees(survey);
  if (trees.length === 0) return treeSize(survey.cluster.tree);
  // Shards take the limit over from `meta` a moment later.
  const limitBytes = survey.cluster.group?.tree?.limitBytes ?? 0;
  const sizes = trees.map(([group, tree]) => ({ group, tree: tree && { ...tree, limitBytes } }));
  const sum = (field: "keys" | "bytes"): number | null =>
    sizes.some(({ tree }) => tree === null) ? null : sizes.reduce((all, { tree }) => all + (tree?.[field] ?? 0), 0);
  const shards = sizes.map(({ group, tree }) => ({ group, keys: tree?.keys ?? null, bytes: tree?.bytes ?? null }));
  const full = sizes.filter(({ tree }) => tree !== null && isOver(tree));
  return {
    json: { keys: sum("keys"), bytes: sum("bytes"), limitBytes: limitBytes || null, shards },
    text: () => sizes.map(({ group, tree }) => `${group}: ${tree ? sizeText(tree) : "no member answers"}`).join("\n"),
    notes: [
      ...(limitBytes > 0 ? ["the limit holds for each shard"] : []),
      ...full.map(({ group }) => `writes that make the keys of ${group} larger are refused`),
    ],
  };
}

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

const isOver = ({ bytes, limitBytes }: TreeSize): boolean => limitBytes > 0 && bytes > limitBytes;

function sizeText(tree: TreeSize): string {
  return `${tree.keys === 1 ? "1 key takes" : `${tree.keys} keys take`} ${useText(tree)}`;
}

function useText({ bytes, limitBytes }: TreeSize): string {
  return `${formatBytes(bytes)}${limitBytes === 0 ? ", without a limit" : ` of ${formatBytes(limitBytes)}`}`;
}
