/** The size of the tree of keys, and its limit. */

import { UserError } from "../../../base/errors.ts";
import type { TreeSize } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { ShardSurvey } from "../../../client/cluster/shard-survey.ts";
import { useText, shardTrees } from "../../../client/kv/size-warnings.ts";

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

const isOver = ({ bytes, limitBytes }: TreeSize): boolean => limitBytes > 0 && bytes > limitBytes;

function sizeText(tree: TreeSize): string {
  return `${tree.keys === 1 ? "1 key takes" : `${tree.keys} keys take`} ${useText(tree)}`;
}
