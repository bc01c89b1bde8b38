/** Compares a page of a consistent listing with the one tree of keys. */

import { parsePosition } from "../../shell/shards/position.ts";
import type { Listed } from "../../shell/shards/merged-listing.ts";
import type { Listing } from "../../shell/shards/tree-questions.ts";
import { recordProblem } from "../world/world.ts";
import type { ShardWorld } from "./shard-world.ts";

/** Call it before the listing is sent. Returns the check of its page. */
export function beginListing(world: ShardWorld, { prefix, after, limit }: Listing): (page: Listed) => void {
  const { model } = world;
  const keys = [...model.tree.keys].filter((key) => key.startsWith(prefix) && key > after);
  const reads = keys.map((key) => ({ key, check: model.beginRead(key) }));
  return ({ records, more, position }) => {
    const found = new Map(records.map((record) => [record.key, record]));
    const last = records.at(-1)?.key;
    if (records.length > limit || (more && last === undefined))
      return recordProblem(world, `Pages: a page for ${limit} keys has ${records.length}, and more: ${more}`);
    if (records.some(({ key }, at) => key <= (records[at - 1]?.key ?? after)))
      return recordProblem(world, `Pages: the keys of a page are not in order: ${[...found.keys()].join(" ")}`);
    for (const { key, check } of reads)
      if (!more || key <= (last ?? "")) check(found.get(key) ?? { value: null, version: 0 });
    const reached = position === "" ? Infinity : Math.max(...parsePosition(position).values());
    const later = records.find(({ changedIndex }) => changedIndex > reached);
    if (later !== undefined) recordProblem(world, `Pages: a watch from ${position} would repeat ${later.key}`);
  };
}
