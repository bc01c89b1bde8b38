/** One state without shards from the states of all groups, for a restore or a recovery of the cluster (row O7). */

import { getBatch, missedFinishes } from "./batch-steps.ts";
import { treeLimitOf } from "./decisions/kv/tree-limit.ts";
import { writesWithoutConditions } from "./decisions/kv/tree.ts";
import { MergedSessions } from "./merged-sessions.ts";
import { shardOf, type Layout } from "./model/kv/shard-layout.ts";
import type { ShareRecord } from "./model/kv/shard-record.ts";
import { isOver, layoutOf, openGroupOf, partsOf, pendingBatches, shareOf } from "./state/shards.ts";
import { rowsOf, StateLoader, type ReplicatedState, type Store } from "./state/state.ts";
import { carryOut } from "./state/write.ts";
import type { RowText } from "./tables/row-change.ts";

/** The state of a group after its entry `lastIndex`. */
export interface GroupState {
  readonly state: ReplicatedState;
  readonly lastIndex: number;
}

export interface GroupStates {
  /** The source of all rows except the KV keys. */
  readonly meta: GroupState;
  /** The latest state of `meta` that is known. It has the outcomes of the batches. */
  readonly latest: GroupState;
  readonly layout: Layout;
  /** The keys of a shard of `layout` that is not among these are left out. */
  readonly shards: readonly GroupState[];
}

export interface MergedState extends GroupState {
  /** The new limit of the tree. Null: it has not changed. */
  readonly raisedLimitMib: number | null;
}

const replacedTables = new Set(["kv", "session", "layout", "shard", "share", "lock", "batch", "outcome"]);
const displacedScalars = ["displacedIndex", "displacedOnceIndex"];

/** Merges all groups into one state. Mutates `shards`: it applies the committed batches that they still lack. */
export function mergedShards({ meta, latest, layout, shards }: GroupStates): MergedState {
  const loader = new StateLoader();
  for (const row of rowsOf(meta.state))
    if (!replacedTables.has(row.table) || (row.table === "kv" && layout.count === 0)) loader.add([row]);
  const sessions = new MergedSessions();
  sessions.addBatches(latest.state);
  sessions.addReplies(meta.state);
  let lastIndex = Math.max(meta.lastIndex, latest.lastIndex);
  for (const shard of shards) {
    lastIndex = Math.max(lastIndex, finishBatches(latest.state, shard));
    loader.add(ownKeys(shard.state, layout));
    sessions.addReplies(shard.state);
  }
  loader.add(sessions.rows(lastIndex));
  const machine = loader.finish() as Store;
  for (const scalar of displacedScalars) {
    const index = Math.max(...[meta, ...shards].map((group) => group.state.scalars.get(scalar) ?? 0));
    if (index > 0) machine.scalars.set(scalar, index);
  }
  return { state: machine, lastIndex: lastIndex + sessions.size, raisedLimitMib: raiseLimit(machine, layout) };
}

/** Returns the last index afterwards. */
function finishBatches(meta: ReplicatedState, { state, lastIndex }: GroupState): number {
  let index = lastIndex;
  for (const { operations = [] } of missedFinishes(meta, state))
    for (const write of writesWithoutConditions(state, operations, ++index)) carryOut(state as Store, write, []);
  return index;
}

/** A shard may still have keys that it has given away. */
function* ownKeys(state: ReplicatedState, layout: Layout): Generator<RowText> {
  const shard = shareOf(state)?.shard;
  for (const row of (state as Store).kv.stored()) if (shardOf(row.key, layout) === shard) yield row;
}

/**
 * Multiplies the KV size limit, which applied per shard, by the number of shards if the merged keys exceed it.
 * Otherwise the limit stays, because it protects the memory of each machine.
 */
function raiseLimit(store: Store, { count }: Layout): number | null {
  const limit = treeLimitOf(store);
  if (limit === 0 || count <= 1 || store.kv.bytes <= limit) return null;
  const limitMib = (limit * count) / 2 ** 20;
  store.scalars.set("treeLimitMib", limitMib);
  return limitMib;
}

/** Returns how many shards this group knows to have opened. It deletes a shard's keys only after that shard is open. */
export function openShardsIn({ dropped, dropping }: ShareRecord): number {
  return Math.max(dropped, dropping?.count ?? 0);
}

/** Returns whether the shard has finished a batch whose outcome this state of `meta` lacks. */
export function hasLaterBatch({ state: meta, lastIndex }: GroupState, share: ShareRecord): boolean {
  const isUndecidedHere = (id: number): boolean => {
    const { outcome, operations = [] } = getBatch(meta, id) ?? {};
    return outcome === undefined && partsOf(meta, operations).some(({ shard }) => shard === share.shard);
  };
  return share.batchesUpTo > lastIndex || pendingBatches(meta).some((id) => isOver(share, id) && isUndecidedHere(id));
}

/** What `meta` knew before the snapshots of the shards were opened. */
export interface Before {
  /** The ids of the groups of shards 1, 2 and so on. Null: the shard is being recovered. */
  readonly groups: readonly (string | null)[];
  readonly pending: readonly number[];
  /** The latest batch that had ended. */
  readonly ended: string | undefined;
}

export function beforeSnapshots(meta: ReplicatedState): Before {
  return { groups: openGroups(meta), pending: pendingBatches(meta), ended: meta.outcomes.keys().at(-1) };
}

function openGroups(meta: ReplicatedState): Before["groups"] {
  return Array.from({ length: layoutOf(meta).count }, (_, at) => openGroupOf(meta, at + 1));
}

/**
 * Returns why the snapshots that were opened since `before` (that of `meta` last) cannot be merged, or null. The shards
 * must be unchanged, and `meta` must still have every batch that had not ended then. `meta` evicts the lowest ids
 * first, so if it has `ended`, it has all later batches.
 */
export function misfitSince({ groups, pending, ended }: Before, meta: ReplicatedState): string | null {
  if (String(groups) !== String(openGroups(meta))) return "the shards have changed meanwhile";
  const hasLater = ended === undefined ? meta.outcomes.size === 0 : meta.outcomes.has(ended);
  const hasAll = hasLater && pending.every((id) => getBatch(meta, id) !== undefined);
  return hasAll ? null : "too many batches over several shards have ended meanwhile";
}
