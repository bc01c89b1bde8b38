/** Decisions of a group that gives keys to a new shard, and the requests that it blocks meanwhile. */

import { accept, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import { parentOf, shardOf } from "../../model/kv/shard-layout.ts";
import { shareKey, type ShardCommand, type ShardParted, type ShareRecord } from "../../model/kv/shard-record.ts";
import { ownsKey, shareOf } from "../../state/shards.ts";
import type { ReplicatedState } from "../../state/state.ts";

/** Number of keys that one `shard-drop` examines. It blocks each member for some milliseconds. */
const droppedAtOnce = 2_000;

const allKeys: ShareRecord = {
  shard: 0,
  count: 0,
  depth: 1,
  parted: 0,
  gave: [],
  dropped: 0,
  batchesUpTo: 0,
  pending: [],
};

export const shareWrite = (record: ShareRecord): Write => ({ table: "share", key: shareKey, record });

export function decidePart(
  state: ReplicatedState,
  { count, depth }: Extract<ShardCommand, { kind: "shard-part" }>,
  index: number,
): Decision {
  const now = shareOf(state) ?? allKeys;
  const given = now.gave.find(({ shard }) => shard === count);
  if (given !== undefined) return accept({ parted: given.index } satisfies ShardParted);
  if (parentOf(count) !== now.shard || count <= now.count)
    return refuse("INVALID_ARGUMENT", "shard-wrong-group", "shard-part");
  const locked = state.locks.keys().find((key) => shardOf(key, { count, depth }) === count);
  if (locked !== undefined) return refuse("CHANGE_PENDING", "key-locked", locked, state.locks.get(locked) ?? 0);
  const record = { ...now, count, depth, gave: [...now.gave, { shard: count, index }] };
  return accept({ parted: index } satisfies ShardParted, shareWrite(record));
}

export function decideDrop(state: ReplicatedState, { count }: Extract<ShardCommand, { kind: "shard-drop" }>): Decision {
  const now = shareOf(state);
  if (now === undefined || count > now.count) return refuse("INVALID_ARGUMENT", "shard-wrong-group", "shard-drop");
  if (count <= now.dropped) return accept({});
  const { dropping, ...share } = now;
  const layout = { count, depth: now.depth };
  const writes: Write[] = [];
  let examined = 0;
  for (const key of state.kvKeys.from(dropping?.count === count ? dropping.after : "")) {
    if (examined++ === droppedAtOnce)
      return accept({}, ...writes, shareWrite({ ...share, dropping: { count, after: key } }));
    if (shardOf(key, layout) !== now.shard) writes.push({ table: "kv", key, record: null, formerVersion: 0 });
  }
  return accept({}, ...writes, shareWrite({ ...share, dropped: count }));
}

/** Returns why the key cannot be written here now, or null. A lock of the batch `holder` is ignored. */
export function writeBlocker(state: ReplicatedState, key: string, holder?: number): Refused | null {
  if (!ownsKey(state, key)) return refuse("CHANGE_PENDING", "key-moved", key);
  const batch = state.locks.size === 0 ? undefined : state.locks.get(key);
  return batch === undefined || batch === holder ? null : refuse("CHANGE_PENDING", "key-locked", key, batch);
}

/**
 * Returns why the key cannot be read here now, or null. `holder` is the batch that had the lock when the read could
 * begin. A later lock does not matter, because its batch is decided after the read began.
 */
export function readBlocker(state: ReplicatedState, key: string, holder?: number): Refused | null {
  if (!ownsKey(state, key)) return refuse("CHANGE_PENDING", "key-moved", key);
  const isLocked = holder !== undefined && state.locks.get(key) === holder;
  return isLocked ? refuse("CHANGE_PENDING", "key-locked", key, holder) : null;
}

export function keysBlocker(
  state: ReplicatedState,
  operations: readonly { readonly key: string }[],
  holder?: number,
): Refused | null {
  for (const { key } of operations) {
    const refused = writeBlocker(state, key, holder);
    if (refused !== null) return refused;
  }
  return null;
}
