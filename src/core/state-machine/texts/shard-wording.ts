/** Texts about shards and their keys, from level 5 on; see `wording.ts`. Shards are given by their names. */

import type { Wording } from "./phrase.ts";

export const shardWordings = {
  "shards-never-merge": (count: number) =>
    `the cluster has ${count} shards or is founding them, and shards are never merged; only \`blixard cluster restore\` leads back to fewer`,
  "shard-depth-fixed": (depth: number) => `the keys are divided at depth ${depth}, which cannot change`,
  "shard-missing": (shard: string) => `there is no group ${shard}; see \`blixard cluster status\``,
  "shard-changed": (shard: string) => `${shard} has changed meanwhile`,
  "shard-not-open": (shard: string) => `${shard} is being founded; see \`blixard cluster status\``,
  "shard-no-voter": (node: string, shard: string) => `${node} does not vote in ${shard}, and only a voter can lead`,
  "shard-wrong-group": (command: string) => `${command} is not meant for this group`,
  "key-moved": (key: string) => `${key} is moving to another shard`,
  "key-locked": (key: string, batch: number) => `${key} is locked by batch ${batch}, which spans several shards`,
  "batches-busy": () => "too many batches over these shards are not finished",
  "batch-too-large": (bytes: number, most: number) =>
    `the batch spans several shards and has ${bytes} bytes; at most ${most} are possible`,
  "batch-changed": (batch: number) => `batch ${batch} or its shards have changed meanwhile`,
  "batch-late": (shard: string) =>
    `${shard} did not answer in time, so nothing was written; see \`blixard cluster health\`, and send the batch again as a new request`,

  // The limit of the tree, from level 5 on.
  "tree-full": (bytes: number, limitMib: number, more: number) =>
    `the keys take ${(bytes / 2 ** 20).toFixed(1)} of ${limitMib} MiB, and this write needs ${more} bytes more; raise the limit with \`blixard kv limit SIZE\``,
} as const satisfies Readonly<Record<string, Wording>>;
