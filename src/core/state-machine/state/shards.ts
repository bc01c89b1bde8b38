/** Queries about shards. The first ones are for `meta`, the others for any group. */

import type { KvOperation } from "../model/commands.ts";
import type { NodeId } from "../model/records.ts";
import { shardName, shardOf, type Layout } from "../model/kv/shard-layout.ts";
import {
  layoutKey,
  shareKey,
  type LayoutRecord,
  type ShardRecord,
  type ShareRecord,
} from "../model/kv/shard-record.ts";
import type { ReplicatedState } from "./state.ts";

const noLayout: LayoutRecord = { count: 0, depth: 1, voters: 0, retiring: [] };

/** Returns what the operator has asked for. */
export function wantedLayout(meta: ReplicatedState): LayoutRecord {
  return meta.layout.get(layoutKey) ?? noLayout;
}

export function getShard(meta: ReplicatedState, shard: number): ShardRecord | undefined {
  return meta.shards.get(shardName(shard));
}

/** Returns all shards by number, also one that is being founded. */
export function listShards(meta: ReplicatedState): readonly ShardRecord[] {
  return Array.from({ length: meta.shards.size }, (_, at) => getShard(meta, at + 1) ?? []).flat();
}

/** Returns the layout by which requests find their shard. A new shard counts when it has been open. */
export function layoutOf(meta: ReplicatedState): Layout {
  const { size } = meta.shards;
  const count = size === 0 || getShard(meta, size)?.indexes !== undefined ? size : size - 1;
  return { count, depth: wantedLayout(meta).depth };
}

/** Returns the id of the group that takes requests for this shard; null while it is being founded. */
export function openGroupOf(meta: ReplicatedState, shard: number): string | null {
  if (shard === 0) return shardName(0);
  const record = getShard(meta, shard);
  return record?.founder === null ? record.group : null;
}

/** Returns the nodes that run the group of this shard. */
export function holdersOf({ voters, leaving, learners }: ShardRecord): readonly NodeId[] {
  return [...voters, ...leaving, ...learners];
}

/** The operations of a batch that concern one shard, with their positions in the batch. */
export interface BatchPart {
  readonly shard: number;
  readonly group: string | null;
  readonly operations: KvOperation[];
  readonly indexes: number[];
}

/** Divides a batch by the shards that have its keys now. */
export function partsOf(meta: ReplicatedState, operations: readonly KvOperation[]): readonly BatchPart[] {
  const layout = layoutOf(meta);
  const parts = new Map<number, BatchPart>();
  for (const [index, operation] of operations.entries()) {
    const shard = shardOf(operation.key, layout);
    const part = parts.get(shard) ?? { shard, group: openGroupOf(meta, shard), operations: [], indexes: [] };
    part.operations.push(operation);
    part.indexes.push(index);
    parts.set(shard, part);
  }
  return [...parts.values()];
}

/** Returns the ids of the batches that have not ended, in order. */
export function pendingBatches(meta: ReplicatedState): readonly number[] {
  return meta.batches.keys().map(Number);
}

/** Returns which keys this group has. Undefined: it is a `meta` that has all. */
export function shareOf(state: ReplicatedState): ShareRecord | undefined {
  return state.share.get(shareKey);
}

/** Returns whether this group has given the keys of that shard away, so that the shard may be founded from it. */
export function hasGiven(state: ReplicatedState, shard: number): boolean {
  return shareOf(state)?.gave.some((child) => child.shard === shard) === true;
}

/** Returns whether this group may read and write the key. */
export function ownsKey(state: ReplicatedState, key: string): boolean {
  const share = shareOf(state);
  return share === undefined || shardOf(key, share) === share.shard;
}

export type FinishedBatches = Pick<ShareRecord, "batchesUpTo" | "pending">;

/** Returns whether the group has finished this batch, or has nothing to do with it any more. */
export function isOver({ batchesUpTo, pending }: FinishedBatches, id: number): boolean {
  return id <= batchesUpTo && !pending.includes(id);
}
