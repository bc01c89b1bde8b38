/**
 * Batches over several shards, from level 5 on (row G3). Such a batch is a two-phase commit whose coordinator is a row
 * of `meta`, so whoever leads `meta` continues it. Its id is the index of its `batch-begin`.
 */

import type { ErrorCode } from "../../../../base/errors.ts";
import type { Phrase } from "../../texts/phrase.ts";

/** The id of the client's request. Its keys may have been in one group when it was first sent. */
export interface BatchRequest {
  readonly client: string;
  readonly sequence: number;
  readonly opened?: number;
  readonly request?: number;
}

/** `value` of an accepted `batch-lock`. The keys are locked if it has `items` and nothing is refused. */
export interface LockAnswer<Item> {
  /** The result of each operation of this shard. Absent: the shard has answered the request of the client before. */
  readonly items?: readonly Item[];
  /** Why the keys do not fit. */
  readonly full?: Phrase;
}

/** An answer, with the group and the entry that gave it. */
export interface Vote<Item> extends LockAnswer<Item> {
  readonly group: string;
  readonly index: number;
}

export type BatchOutcome<Item> = { readonly index: number } & (
  | {
      readonly is: "committed";
      readonly items: readonly Item[];
      /** For each group, the entry that locked its keys. */
      readonly locks: Readonly<Record<string, number>>;
    }
  | { readonly is: "refused"; readonly code: ErrorCode; readonly message: Phrase; readonly items: readonly Item[] }
  /** The reply is in the session of this shard. */
  | { readonly is: "answered"; readonly shard: number }
);

/** A row of the table `batch` until all its shards know the outcome, and then of the table `outcome`. */
export interface BatchRow<Operation, Item> {
  readonly id: number;
  readonly asked: BatchRequest;
  readonly operations: readonly Operation[];
  /** Size of the operations as JSON text. */
  readonly bytes: number;
  /** One bit for each shard that had its keys when it began. */
  readonly shards: number;
  readonly outcome?: BatchOutcome<Item>;
}

export type BatchStep<Operation, Item> =
  /** In `meta`, with the request id of the client. */
  | { readonly kind: "batch-begin"; readonly asked: BatchRequest; readonly operations: readonly Operation[] }
  /** In a shard, with its operations: checks their conditions, and locks their keys. */
  | {
      readonly kind: "batch-lock";
      readonly id: number;
      readonly asked: BatchRequest;
      readonly operations: readonly Operation[];
    }
  /** In `meta`. With `isLate`, the batch is aborted if a shard has no vote. */
  | {
      readonly kind: "batch-decide";
      readonly id: number;
      readonly votes: readonly Vote<Item>[];
      readonly isLate: boolean;
    }
  /**
   * In each shard of the batch, also in one that has locked nothing: writes `operations`, which an aborted batch does
   * not have, and releases the keys. `pending`: the earlier batches that have not ended.
   */
  | {
      readonly kind: "batch-finish";
      readonly id: number;
      readonly pending: readonly number[];
      readonly operations?: readonly Operation[];
    }
  /** In `meta`: all these groups have finished it. */
  | { readonly kind: "batch-end"; readonly id: number; readonly groups: readonly string[] };

/** `value` of an accepted `batch-begin`. */
export interface BatchBegun {
  readonly id: number;
}

/** Maximum number of batches that have not ended, and of those that are kept afterwards. */
export const mostBatches = 1_024;

/** Returns the key of a batch's row. Keys sort like ids. */
export const batchKey = (id: number): string => String(id).padStart(16, "0");
