/** Decisions about batches over several shards; see `batch-record.ts` and `spec/Shards.tla`. */

import { present } from "../../../../base/assert.ts";
import { batchKey, mostBatches, type BatchBegun } from "../../model/kv/batch-record.ts";
import type { BatchItem, BatchRecord, BatchVote, Command, KvOperation, SpanningCommand } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import { shardName, shardOf } from "../../model/kv/shard-layout.ts";
import type { ShareRecord } from "../../model/kv/shard-record.ts";
import { findReply } from "../../state/session.ts";
import { isOver, layoutOf, partsOf, shareOf, type BatchPart } from "../../state/shards.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { writeBlocker, keysBlocker, shareWrite } from "./share.ts";
import { decideBatch, writesWithoutConditions } from "./tree.ts";

type Step<K extends SpanningCommand["kind"]> = Extract<SpanningCommand, { kind: K }>;
type Outcome = NonNullable<BatchRecord["outcome"]>;

const mebibyte = 2 ** 20;
/** Each later entry of the batch has to fit into a message, too. */
const largestBatch = 2 * mebibyte - 32 * 1024;
const mostPendingBytes = 32 * mebibyte;
const mostKeptBytes = 16 * mebibyte;
/** The limit applies per set of shards, so that batches that wait for a lost shard do not block the others. */
const mostPendingOfShards = 64;

/**
 * Returns why a client's request must wait, or null. Such a refusal is not stored in the session: the daemon sends the
 * request again with the same id, perhaps to another group.
 */
export function reasonToWait(state: ReplicatedState, command: Command): Refused | null {
  switch (command.kind) {
    case "kv-put":
    case "kv-put-if-absent":
    case "kv-cas":
    case "kv-delete":
      return writeBlocker(state, command.key);
    case "kv-batch":
      return keysBlocker(state, command.operations);
    case "batch-begin":
      return reasonToDelayBegin(state, command.operations);
    default:
      return null;
  }
}

function reasonToDelayBegin(meta: ReplicatedState, operations: readonly KvOperation[]): Refused | null {
  // Locked keys cannot move to a new shard, so new batches on such keys wait until the split is done.
  const { count, depth } = layoutOf(meta);
  const next = { count: count + 1, depth };
  const leaving = meta.shards.size > count && operations.find(({ key }) => shardOf(key, next) === next.count);
  if (leaving) return refuse("CHANGE_PENDING", "key-moved", leaving.key);
  const { batches } = meta;
  const shards = bitsOf(partsOf(meta, operations));
  const alike = batches.keys().filter((key) => ((batches.get(key)?.shards ?? 0) & ~shards) === 0);
  const isFull = alike.length >= mostPendingOfShards || batches.size >= mostBatches || batches.bytes > mostPendingBytes;
  return isFull ? refuse("CHANGE_PENDING", "batches-busy") : null;
}

const bitsOf = (parts: readonly BatchPart[]): number => parts.reduce((bits, { shard }) => bits | (1 << shard), 0);

export function decideSpanning(state: ReplicatedState, command: SpanningCommand, index: number): Decision {
  const share = shareOf(state);
  const isForShard = command.kind === "batch-lock" || command.kind === "batch-finish";
  if (share === undefined || isForShard !== share.shard > 0)
    return refuse("INVALID_ARGUMENT", "shard-wrong-group", command.kind);
  switch (command.kind) {
    case "batch-begin":
      return decideBegin(state, command, index);
    case "batch-lock":
      return decideLock(state, share, command, index);
    case "batch-decide":
      return decideOutcome(state, command, index);
    case "batch-finish":
      return decideFinish(state, share, command, index);
    case "batch-end":
      return decideEnd(state, command);
  }
}

const changed = (id: number): Refused => refuse("CONFLICT", "batch-changed", id);

function decideBegin(meta: ReplicatedState, { asked, operations }: Step<"batch-begin">, id: number): Decision {
  const bytes = Buffer.byteLength(JSON.stringify(operations));
  if (bytes > largestBatch) return refuse("MESSAGE_TOO_LARGE", "batch-too-large", bytes, largestBatch);
  const record = { id, asked, operations, bytes, shards: bitsOf(partsOf(meta, operations)) };
  return accept({ id } satisfies BatchBegun, { table: "batch", key: batchKey(id), record });
}

/** A repeated command gets the same answer, because the keys are locked. A late one is refused. */
function decideLock(state: ReplicatedState, share: ShareRecord, command: Step<"batch-lock">, index: number): Decision {
  const { id, asked, operations } = command;
  if (isOver(share, id)) return changed(id);
  const refused = keysBlocker(state, operations, id);
  if (refused !== null) return refused;
  const batch = { kind: "kv-batch", operations } as const;
  if (findReply(state, { ...asked, acknowledged: 1, command: batch }, index) !== undefined) return accept({});
  const tried = decideBatch(state, batch, index);
  if (!tried.accepted)
    return accept({ items: tried.items, ...(tried.code === "NO_CAPACITY" ? { full: tried.message } : {}) });
  const keys = new Set(operations.map(({ key }) => key));
  return accept(tried.value, ...[...keys].map((key): Write => ({ table: "lock", key, record: id })));
}

function decideOutcome(meta: ReplicatedState, { id, votes, isLate }: Step<"batch-decide">, index: number): Decision {
  const batch = meta.batches.get(batchKey(id));
  if (batch === undefined || batch.outcome !== undefined) return changed(id);
  // Ignore the vote of a group that has been replaced, or that voted on keys which have moved since.
  const voted = partsOf(meta, batch.operations).map((part) => {
    const fits = ({ group, items = part.indexes }: BatchVote | { group: string; items?: number[] }): boolean =>
      group === part.group && items.length === part.indexes.length;
    return { part, vote: votes.findLast(fits) };
  });
  if (!isLate && voted.some(({ vote }) => vote === undefined)) return changed(id);
  const record = { ...batch, outcome: outcomeOf(voted, batch.operations.length, index) };
  return accept({}, { table: "batch", key: batchKey(id), record });
}

function outcomeOf(
  voted: readonly { readonly part: BatchPart; readonly vote: BatchVote | undefined }[],
  length: number,
  index: number,
): Outcome {
  const items = Array.from({ length }, (): BatchItem<Phrase> => ({ outcome: "withheld" }));
  for (const { part, vote } of voted) {
    if (vote !== undefined && vote.items === undefined) return { index, is: "answered", shard: part.shard };
    for (const [at, item] of (vote?.items ?? []).entries()) items[present(part.indexes[at], "the vote fits")] = item;
  }
  const withheld = items.map((item): BatchItem<Phrase> =>
    item.outcome === "refused" ? item : { outcome: "withheld" },
  );
  const refusal = { index, is: "refused", items: withheld } as const;
  const silent = voted.find(({ vote }) => vote === undefined);
  if (silent !== undefined)
    return { ...refusal, code: "NO_QUORUM", message: phrase("batch-late", shardName(silent.part.shard)) };
  for (const [at, item] of items.entries())
    if (item.outcome === "refused")
      return { ...refusal, code: item.code, message: phrase("batch-refused", at + 1, length, item.message) };
  const full = voted.find(({ vote }) => vote?.full !== undefined)?.vote?.full;
  if (full !== undefined) return { ...refusal, code: "NO_CAPACITY", message: full };
  const locks = Object.fromEntries(voted.flatMap(({ vote }) => (vote === undefined ? [] : [[vote.group, vote.index]])));
  return { index, is: "committed", items, locks };
}

/** Applies the outcome of a batch. It requires no locks, so that a recovered shard can replay lost batches. */
function decideFinish(
  state: ReplicatedState,
  share: ShareRecord,
  command: Step<"batch-finish">,
  index: number,
): Decision {
  const { id, operations } = command;
  if (isOver(share, id)) return accept({});
  const { batchesUpTo } = share;
  const isPending = (other: number): boolean => other < id && !isOver(share, other);
  const pending = id <= batchesUpTo ? share.pending.filter((other) => other !== id) : command.pending.filter(isPending);
  const keys = operations === undefined ? state.locks.keys() : new Set(operations.map(({ key }) => key));
  const locked = [...keys].filter((key) => state.locks.get(key) === id);
  return accept(
    {},
    ...writesWithoutConditions(state, operations ?? [], index),
    ...locked.map((key): Write => ({ table: "lock", key, record: null })),
    shareWrite({ ...share, batchesUpTo: Math.max(id, batchesUpTo), pending }),
  );
}

/** Returns false if `batch-end` has never evicted an outcome. */
export function mayHaveDroppedOutcomes({ outcomes }: ReplicatedState): boolean {
  return outcomes.size >= mostBatches || outcomes.bytes > mostKeptBytes - largestBatch;
}

/** The batch is kept for a while: for its client, and for a shard that is recovered. */
function decideEnd(meta: ReplicatedState, { id, groups }: Step<"batch-end">): Decision {
  const key = batchKey(id);
  const record = meta.batches.get(key);
  if (record?.outcome === undefined) return changed(id);
  if (partsOf(meta, record.operations).some(({ group }) => group === null || !groups.includes(group)))
    return changed(id);
  const { outcomes } = meta;
  const writes: Write[] = [];
  let size = outcomes.size + 1;
  let bytes = outcomes.bytes + record.bytes;
  // Evicting one row is nearly always enough, and sorting all keys would cost more than the rest of the batch.
  const first = size > mostBatches ? [present(outcomes.firstKey(), "the table is full")] : [];
  for (const oldest of bytes > mostKeptBytes ? outcomes.keys() : first) {
    if (size <= mostBatches && bytes <= mostKeptBytes) break;
    writes.push({ table: "outcome", key: oldest, record: null });
    size = size - 1;
    bytes = bytes - (outcomes.get(oldest)?.bytes ?? 0);
  }
  return accept({}, { table: "batch", key, record: null }, { table: "outcome", key, record }, ...writes);
}
