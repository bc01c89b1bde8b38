/**
 * Form of the steps of `spec/Shards.tla` in a trace. They contain no keys: a key appears as its slot, the number of the
 * shard that would have it if there were 16.
 */

/** The initial state of a shard. */
export interface TracedShare {
  /** The shard count from which this shard computes which keys it owns. */
  readonly count: number;
  /** Index of the entry in which the parent gave this shard its keys; 0 after a recovery. */
  readonly parted: number;
  /** Number of sessions of clients. */
  readonly sessions: number;
  /** The shard has finished the batches up to this id, except those that are `pending`. */
  readonly batchesUpTo: number;
  readonly pending: readonly number[];
  readonly locks: readonly { readonly batch: number; readonly slots: readonly number[] }[];
}

/** What the entry at `index` has done. Each member writes the line before the `Apply` that includes this entry. */
export type TracedShardStep = { readonly index: number } & (
  | { readonly event: "ClaimShard"; readonly shard: number; readonly child: string }
  | { readonly event: "OpenShard"; readonly child: string; readonly opened: number }
  | { readonly event: "PartKeys"; readonly shard: number; readonly sessions: number }
  /** `DropKeys` deletes keys of the shards up to this number. */
  | { readonly event: "DropKeys" | "RecoverShard"; readonly shard: number }
  /** `WriteKeys` is written only for the first write to a slot, and again after keys have left the group. */
  | { readonly event: "WriteKeys" | "BeginBatch"; readonly slots: readonly number[] }
  /** `FinishBatch` has the slots that it writes: none if the batch is aborted. */
  | { readonly event: "LockKeys" | "FinishBatch"; readonly batch: number; readonly slots: readonly number[] }
  | { readonly event: "CommitBatch" | "AbortBatch" | "EndBatch"; readonly batch: number }
);

export const shardEvents: ReadonlySet<string> = new Set<TracedShardStep["event"]>([
  "ClaimShard",
  "PartKeys",
  "OpenShard",
  "DropKeys",
  "RecoverShard",
  "WriteKeys",
  "BeginBatch",
  "LockKeys",
  "CommitBatch",
  "AbortBatch",
  "FinishBatch",
  "EndBatch",
]);
