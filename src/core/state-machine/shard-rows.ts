/** The rows with which a shard is founded: from its parent, or from what is left of it. */

import { parentOf, shardOf, type Layout } from "./model/kv/shard-layout.ts";
import { shareKey, type ShareRecord } from "./model/kv/shard-record.ts";
import { sessionRows } from "./state/session.ts";
import { layoutOf, listShards, shareOf } from "./state/shards.ts";
import type { ReplicatedState, Store } from "./state/state.ts";
import { kvCodec } from "./tables/kv-row.ts";
import type { RowText } from "./tables/row-change.ts";

const inheritedScalars = ["aheadMs", "displacedIndex", "displacedOnceIndex", "level", "timeMs", "treeLimitMib"];

/** Returns the share of the new shard number `count`. `parent` must have given the keys away. */
export function shareOfChild(parent: ReplicatedState, { count, depth }: Layout): ShareRecord {
  const { batchesUpTo = 0, pending = [], gave = [] } = shareOf(parent) ?? {};
  const parted = gave.find(({ shard }) => shard === count)?.index ?? 0;
  return { shard: count, count, depth, parted, gave: [], dropped: count, batchesUpTo, pending };
}

/** Returns the `ShareRecord` of a recovered shard. The splits come from `meta`, because `remains` may lack some. */
export function shareOfRecovered(meta: ReplicatedState, shard: number, remains: ReplicatedState | null): ShareRecord {
  const layout = layoutOf(meta);
  const gave = listShards(meta).flatMap(({ shard: child, indexes }) =>
    parentOf(child) === shard && indexes !== undefined ? [{ shard: child, index: indexes.parted }] : [],
  );
  const { batchesUpTo = 0, pending = [] } = (remains && shareOf(remains)) ?? {};
  return { shard, ...layout, parted: 0, gave, dropped: layout.count, batchesUpTo, pending };
}

/**
 * Returns the rows of a shard in order, in portions that take some milliseconds each. Sessions and scalars are read at
 * once. `source` may apply entries between two portions, as long as they do not change the keys of `share`.
 */
export function foundingRows(source: ReplicatedState, share: ShareRecord): Iterable<readonly RowText[]> {
  const store = source as Store;
  // A shard that is recovered from `meta` gets only settings: the sessions there have replies to `batch-begin`.
  const isEmpty = share.parted === 0 && shareOf(source)?.shard === 0;
  const isOwn = (key: string): boolean => !isEmpty && shardOf(key, share) === share.shard;
  const sessions = isEmpty ? [] : [...sessionRows(store)];
  const first = [...store.cluster.stored()];
  const last = [
    ...[...store.locks.stored()].filter(({ key }) => isOwn(key)),
    ...[...store.scalars.stored()].filter(({ key }) => inheritedScalars.includes(key)),
    ...sessions.sort((one, other) => (one.key < other.key ? -1 : 1)),
    { table: "share", key: shareKey, value: JSON.stringify(share) },
  ];
  return (function* () {
    yield first;
    for (let keys = store.kvKeys.behind(""); keys.length > 0; keys = store.kvKeys.behind(keys.at(-1) ?? "")) {
      yield keys.filter(isOwn).flatMap((key) => {
        const record = store.kv.peek(key);
        return record === undefined ? [] : [{ table: "kv", key, value: kvCodec.encode(record) }];
      });
    }
    yield last;
  })();
}
