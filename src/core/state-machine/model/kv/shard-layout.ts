/**
 * Which shard has a key (row G2). This follows from the directory of the key and the number of shards, so there is no
 * map that could be outdated. Each further shard takes half of one other, and nothing else moves (linear hashing).
 *
 * Shards have the numbers 1 to 16. Number 0 is `meta`, which has all keys while there are no shards.
 */

import { crc32 } from "node:zlib";

export const mostShards = 16;
export const greatestDepth = 8;

export interface Layout {
  /** The number of shards. It only grows. */
  readonly count: number;
  /** How many segments of a key form its directory. */
  readonly depth: number;
}

/** Returns the position of the slash after `depth` segments, or -1. */
function endOfDirectory(key: string, depth: number): number {
  let at = 0;
  for (let segment = 0; segment < depth && at !== -1; segment += 1) at = key.indexOf("/", at + 1);
  return at;
}

const powerFor = (count: number): number => 1 << (32 - Math.clz32(count - 1));

export function shardOf(key: string, { count, depth }: Layout): number {
  if (count <= 1) return count;
  const end = endOfDirectory(key, depth);
  const power = powerFor(count);
  const slot = crc32(end === -1 ? key : key.slice(0, end)) % power;
  return 1 + (slot < count ? slot : slot - power / 2);
}

/** Returns the shard from which this one takes its keys. */
export function parentOf(shard: number): number {
  return shard === 1 ? 0 : shard - powerFor(shard) / 2;
}

/** Returns whether all keys with this prefix are in one directory, and so in one shard however many there are. */
export function isInOneDirectory(prefix: string, depth: number): boolean {
  return endOfDirectory(prefix, depth) !== -1;
}

/** Returns the shards that may have keys with this prefix. */
export function shardsUnder(prefix: string, layout: Layout): readonly number[] {
  if (layout.count <= 1 || isInOneDirectory(prefix, layout.depth)) return [shardOf(prefix, layout)];
  return Array.from({ length: layout.count }, (_, at) => at + 1);
}

/** Returns the name that people use for the group of this number. */
export const shardName = (shard: number): string => (shard === 0 ? "meta" : `shard-${shard}`);

/** Returns the id of a shard's Raft group. It is new for each founding, which the entry `index` of `meta` allows. */
export const groupIdOf = (shard: number, index: number): string => `${shardName(shard)}-${index}`;

/** Returns the name for the id of a group. */
export const groupName = (id: string): string => /^shard-\d+/.exec(id)?.[0] ?? id;
