/** Compares a page of a consistent listing with the one tree of keys. */

import { groupName, shardName } from "../../core/state-machine/model/kv/shard-layout.ts";
import type { Listed } from "../../core/loops/shards/merged-listing.ts";
import { parsePosition } from "../../core/loops/shards/position.ts";
import type { Listing } from "../../core/loops/shards/tree-questions.ts";
import { recordProblem } from "../world/world.ts";
import { isSameState, type KeyChange, type KeyState } from "./key-tree.ts";
import type { ShardWorld } from "./shard-world.ts";

/** The changes of a key since the listing began: those that the page certainly reflects, and those it does not. */
interface Shown {
  readonly key: string;
  readonly has: readonly KeyChange[];
  readonly lacks: readonly KeyChange[];
}

/** Call it before the listing is sent. Returns the check of its page. */
export function beginListing(world: ShardWorld, listing: Listing): (page: Listed) => void {
  const { model, shardStats } = world;
  const { recoveries } = shardStats;
  const reads = [...model.tree.keys]
    .filter((key) => key.startsWith(listing.prefix) && key > listing.after)
    .map((key) => ({ key, check: model.beginRead(key), first: model.tree.changesOf(key).length - 1 }));
  return (page) => {
    const malformed = formProblem(page, listing);
    if (malformed !== undefined) return recordProblem(world, malformed);
    const found = new Map<string, KeyState>(page.records.map((record) => [record.key, record]));
    const last = page.records.at(-1)?.key ?? "";
    const shown = reads.flatMap(({ key, check, first }): readonly Shown[] => {
      if (page.more && key > last) return [];
      const seen = found.get(key) ?? { value: null, version: 0 };
      check(seen);
      const changes = model.tree.changesOf(key).slice(first);
      // A key may have been absent several times.
      const fits = changes.map((change) => isSameState(change, seen));
      return [{ key, has: changes.slice(0, fits.indexOf(true) + 1), lacks: changes.slice(fits.lastIndexOf(true) + 1) }];
    });
    // Skip these checks after a recovery, which may have undone writes.
    const problem = shardStats.recoveries === recoveries ? (halfOf(shown) ?? positionProblem(page, shown)) : undefined;
    if (problem !== undefined) recordProblem(world, problem);
  };
}

function formProblem({ records, more }: Listed, { after, limit }: Listing): string | undefined {
  if (records.length > limit || (more && records.length === 0))
    return `Pages: a page for ${limit} keys has ${records.length}, and more: ${more}`;
  const misplaced = records.find(({ key }, at) => key <= (records[at - 1]?.key ?? after));
  return misplaced && `Pages: ${misplaced.key} is not in order`;
}

function halfOf(shown: readonly Shown[]): string | undefined {
  const visible = new Map(shown.flatMap(({ key, has }) => has.map(({ write }) => [write, key] as const)));
  for (const { key, lacks } of shown)
    for (const { write } of lacks)
      if (write !== undefined && visible.has(write))
        return `NobodySeesHalf: a listing has ${write.name} at ${visible.get(write)}, but not at ${key}`;
  return undefined;
}

/** A watch from the position must miss no change. It may repeat only batches over several shards. */
function positionProblem({ position }: Listed, shown: readonly Shown[]): string | undefined {
  if (position === "") return undefined;
  const indexes = new Map([...parsePosition(position)].map(([shard, index]) => [shardName(shard), index]));
  const beyond = ({ entry }: KeyChange): number =>
    entry === undefined ? NaN : entry.index - (indexes.get(groupName(entry.group)) ?? NaN);
  for (const { key, has, lacks } of shown) {
    if (lacks.some((change) => beyond(change) <= 0)) return `Pages: a watch from ${position} misses a change of ${key}`;
    if (has.some((change) => beyond(change) > 0)) return `Pages: a watch from ${position} repeats a change of ${key}`;
  }
  return undefined;
}
