/**
 * Makes a consistent listing over several shards show each batch whole or not at all (row G3). The shards answer at
 * different moments, so one page may have a batch that another lacks. Such pages are advanced, not read again, and no
 * writer waits for a listing.
 *
 *     meta     ───A─────────decide 1──────────────B───decide 2──────────────
 *     shard 1  ──────lock 1──────────finish 1──page
 *     shard 2  ─page──put──lock 1──────────lock 2──────────finish 2──finish 1
 *                     └── added ──┘                                  └ added ┘
 *
 * The listing shows the batches that `meta` has decided at B, where it knows every batch that a page has.
 *
 * - Those decided before A are in all pages, because a read waits for the locks that it finds.
 * - For those decided between A and B, a page gets all changes up to their last lock. These contain no later batch,
 *   because the lock was committed before B. Of the changes after that lock it gets only the finishes of these batches.
 *   Their keys are locked until then, so they depend on nothing that is left out.
 */

import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { changedKeysOf, getBatch } from "../../state-machine/batch-steps.ts";
import { mayHaveDroppedOutcomes } from "../../state-machine/decisions/kv/batch.ts";
import type { BatchRecord } from "../../state-machine/model/commands.ts";
import { shardName, shardOf } from "../../state-machine/model/kv/shard-layout.ts";
import { isOver, layoutOf, listShards, openGroupOf, pendingBatches } from "../../state-machine/state/shards.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { GroupMember } from "../../member/group-member.ts";
import { all, wait, type Task } from "../task.ts";
import type { Group } from "./local-groups.ts";
import type { ShardPage } from "./merged-listing.ts";
import type { ShardCalls } from "./shard-calls.ts";
import type { Listing } from "./tree-questions.ts";

/** The state of `meta` before the pages are read: point A. */
interface Start {
  readonly index: number;
  readonly pending: readonly number[];
  readonly undecided: readonly number[];
  readonly groups: string;
}

/** The entry that locked a key for a committed batch. The next change of the key is the finish of this batch. */
interface Lock {
  readonly shard: number;
  readonly index: number;
  readonly key: string;
}

export interface WholeListing {
  readonly meta: Group;
  readonly calls: Pick<ShardCalls, "attempt">;
  readonly listing: Listing;
  readonly deadline: number;
}

const changeWithinMs = 200;
/** A member that has no changes for so many questions may be cut off. */
const mostIdleAnswers = 10;

const again = (shard: number, why: string): UserError =>
  new UserError("CHANGE_PENDING", why, { group: shardName(shard) });

/** Runs `read`, and completes the batches in its pages. Throws `CHANGE_PENDING` if the pages must be read again. */
export function* wholePages(whole: WholeListing, read: Task<readonly ShardPage[]>): Task<readonly ShardPage[]> {
  const { groupMember, requests, clock } = whole.meta;
  const start = startOf(groupMember);
  const pages = yield* read;
  if (!pages.every((page) => knowsBatchesOf(groupMember, page)))
    yield* wait(requests.linearize(whole.deadline - clock()));
  const { state } = groupMember;
  if (groupsOf(state) !== start.groups) throw again(0, "the shards have changed during the listing");
  const locks = decidedSince(state, start).flatMap((batch) => locksOf(state, batch, whole.listing.prefix));
  const locksIn = ({ shard }: ShardPage): readonly Lock[] => locks.filter((lock) => lock.shard === shard);
  return yield* all(pages.map((page) => advanced(whole, page, locksIn(page))));
}

function startOf({ state, appliedIndex: index }: GroupMember): Start {
  const pending = pendingBatches(state);
  return { index, pending, undecided: pending.filter((id) => !isDecided(state, id)), groups: groupsOf(state) };
}

const isDecided = (meta: ReplicatedState, id: number): boolean => getBatch(meta, id)?.outcome !== undefined;

const groupsOf = (meta: ReplicatedState): string =>
  listShards(meta)
    .map(({ shard }) => openGroupOf(meta, shard))
    .join();

/** Returns whether this node has the outcome of each batch that the shard had finished. It then needs no quorum. */
function knowsBatchesOf({ state, appliedIndex }: GroupMember, { finished }: ShardPage): boolean {
  if (finished === undefined || finished.batchesUpTo > appliedIndex) return false;
  return pendingBatches(state).every((id) => isDecided(state, id) || !isOver(finished, id));
}

function decidedSince(meta: ReplicatedState, { index, pending, undecided }: Start): readonly BatchRecord[] {
  const ended = meta.outcomes.keys().map(Number);
  const ids = [...undecided, ...[...pendingBatches(meta), ...ended].filter((id) => id > index)];
  const batches = ids.flatMap((id) => getBatch(meta, id) ?? []);
  // The lowest id is dropped first. So while an outcome from before the start is kept, all later ones are.
  const hasLater = !mayHaveDroppedOutcomes(meta) || ended.some((id) => id <= index && !pending.includes(id));
  if (!hasLater || batches.length < ids.length) throw again(0, "too many batches have ended during the listing");
  return batches;
}

/** Returns a lock for each shard in which the batch changes keys of the listing, if there are several. */
function locksOf(meta: ReplicatedState, batch: BatchRecord, prefix: string): readonly Lock[] {
  const { outcome } = batch;
  if (outcome?.is !== "committed") return [];
  const layout = layoutOf(meta);
  const listed = changedKeysOf(batch).filter((key) => key.startsWith(prefix));
  const keys = new Map(listed.map((key) => [shardOf(key, layout), key]));
  if (keys.size < 2) return [];
  return [...keys].map(([shard, key]) => {
    const index = present(outcome.locks[openGroupOf(meta, shard) ?? ""], "each shard of a committed batch has voted");
    return { shard, index, key };
  });
}

/** Returns the page with the batches of these locks. Its index stays before the first change that it lacks. */
function* advanced(whole: WholeListing, page: ShardPage, locks: readonly Lock[]): Task<ShardPage> {
  if (locks.length === 0) return page;
  const readAt = page.freshness.appliedIndex ?? 0;
  const lastLock = Math.max(...locks.map(({ index }) => index));
  const end = page.more ? page.records.at(-1)?.key : undefined;
  const records = new Map(page.records.map((record) => [record.key, record]));
  let open = locks;
  let appliedIndex = readAt;
  let hasGap = false;
  for (let after = Math.min(readAt, ...locks.map(({ index }) => index)); open.length > 0;) {
    const { entries, reached } = yield* nextChanges(whole, page.shard, after);
    for (const { index, changes } of entries) {
      const { length } = open;
      open = open.filter((lock) => index <= lock.index || changes.every(({ key }) => key !== lock.key));
      if (index <= readAt) continue;
      const isWanted = index <= lastLock || open.length < length;
      hasGap ||= !isWanted;
      if (!hasGap) appliedIndex = index;
      for (const { key, record } of isWanted ? changes : []) {
        if (record === null) records.delete(key);
        else if (key > whole.listing.after) records.set(key, record);
      }
    }
    after = reached;
  }
  return { ...page, records: [...records.values()], end, freshness: { ...page.freshness, appliedIndex } };
}

function* nextChanges({ meta, calls, listing, deadline }: WholeListing, shard: number, after: number) {
  const question = { kind: "changes", prefix: listing.prefix, after, waitMs: changeWithinMs, isFirst: false } as const;
  try {
    for (let idle = 0; idle < mostIdleAnswers && meta.clock() < deadline; idle += 1) {
      const page = yield* calls.attempt(shard, question, deadline - meta.clock());
      if (page.reached > after) return page;
    }
  } catch (error) {
    if (!(error instanceof UserError) || error.code !== "COMPACTED") throw error;
    throw again(shard, "the changes during the listing are not kept any more");
  }
  throw again(shard, "a batch over several shards is not finished yet");
}
