/** What follows from the rows of batches over several shards: the next commands, and the reply to the client. */

import { batchKey } from "./model/kv/batch-record.ts";
import type { BatchRecord, Reply, SpanningCommand } from "./model/commands.ts";
import { levelOf } from "./model/level.ts";
import { refusalOf } from "./state/session.ts";
import { isOver, partsOf, pendingBatches, shareOf, type BatchPart } from "./state/shards.ts";
import type { ReplicatedState } from "./state/state.ts";

type Finish = Extract<SpanningCommand, { kind: "batch-finish" }>;

/** Returns undefined for a batch that ended so long ago that it is forgotten. */
export function getBatch(meta: ReplicatedState, id: number): BatchRecord | undefined {
  return meta.batches.get(batchKey(id)) ?? meta.outcomes.get(batchKey(id));
}

/**
 * Returns the undecided batches that began earlier and share a key with this one. It locks nothing until they are
 * decided. So no two batches wait for each other, and the ids are the order in which each key is written.
 */
export function batchesBefore(meta: ReplicatedState, { id, operations }: BatchRecord): readonly number[] {
  const keys = new Set(operations.map(({ key }) => key));
  return pendingBatches(meta).filter((other) => {
    const batch = other < id ? getBatch(meta, other) : undefined;
    return batch !== undefined && batch.outcome === undefined && batch.operations.some(({ key }) => keys.has(key));
  });
}

/** Returns the keys that a committed batch changes: all but those that are absent both before and after it. */
export function changedKeysOf({ operations, outcome }: BatchRecord): readonly string[] {
  if (outcome?.is !== "committed") return [];
  const existed = new Map<string, boolean>();
  const exists = new Map<string, boolean>();
  for (const [at, { key, kind }] of operations.entries()) {
    const item = outcome.items[at];
    const version = item !== undefined && "version" in item ? item.version : 0;
    if (!existed.has(key)) existed.set(key, version > (kind === "kv-delete" ? 0 : 1));
    exists.set(key, kind !== "kv-delete");
  }
  return [...exists].flatMap(([key, isThere]) => (isThere || existed.get(key) === true ? [key] : []));
}

/** Returns the command that tells one shard the outcome of a decided batch. */
export function finishOf(meta: ReplicatedState, { id, outcome }: BatchRecord, { operations }: BatchPart): Finish {
  const pending = pendingBatches(meta).filter((other) => other < id);
  return { kind: "batch-finish", id, pending, ...(outcome?.is === "committed" ? { operations } : {}) };
}

/**
 * Returns, in order, the commands that bring an older state of a shard up to the decisions of `meta`. A lock whose
 * batch is forgotten is only released.
 */
export function missedFinishes(meta: ReplicatedState, state: ReplicatedState): readonly Finish[] {
  const share = shareOf(state);
  if (share === undefined) return [];
  // The shard may be open already, and have locks of batches that this copy of `meta` does not know yet.
  const holders = state.locks
    .keys()
    .map((key) => state.locks.get(key) ?? 0)
    .filter((id) => id <= meta.lastIndex);
  const ids = new Set([...pendingBatches(meta), ...meta.outcomes.keys().map(Number), ...holders]);
  const missed = [...ids].filter((id) => !isOver(share, id)).sort((one, other) => one - other);
  return missed.flatMap((id): readonly Finish[] => {
    const batch = getBatch(meta, id);
    if (batch === undefined) return [{ kind: "batch-finish", id, pending: pendingBatches(meta) }];
    const part = partsOf(meta, batch.operations).find(({ shard }) => shard === share.shard);
    return batch.outcome === undefined || part === undefined ? [] : [finishOf(meta, batch, part)];
  });
}

/**
 * Returns whether the batch was aborted for lack of a vote. If no shard has voted, the request may repeat one that was
 * answered before its keys were split. So the abort may be reported to the client only if one of the shards has no
 * stored reply in the client's session.
 */
export function isUnvoted(outcome: BatchRecord["outcome"]): boolean {
  return outcome?.is === "refused" && outcome.code === "NO_QUORUM";
}

/** Returns the reply to the client for an outcome that `meta` has. */
export function replyOfOutcome(
  meta: ReplicatedState,
  outcome: Exclude<NonNullable<BatchRecord["outcome"]>, { is: "answered" }>,
): Reply {
  const { index, items } = outcome;
  return outcome.is === "committed" ? { ok: true, index, value: { items } } : refusalOf(outcome, index, levelOf(meta));
}
