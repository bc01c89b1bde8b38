/** Streams of key changes. Every node serves them from its applied state (row S3). */

import { UserError } from "../../../base/errors.ts";
import type { KeyChange } from "../../../core/state-machine/state/watch-cache.ts";
import type { KvChange, KvWatchRequest, KvWatchResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { Feed } from "../../requests/followers.ts";
import { requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { firstCursors, isAhead, watchShards } from "../../shards/shard-watch.ts";
import { compactedChanges, notYet, pageBytes, pageEntries } from "../../../core/loops/shards/tree-questions.ts";

/** Time for the shards of a watch to answer, before it has begun. */
const firstAnswerMs = 10_000;

/** Streams the changes of keys with a prefix. */
export async function* watchKeys(
  parts: ServiceParts,
  request: KvWatchRequest,
  context: CallContext,
): AsyncIterable<Init<KvWatchResponse>> {
  const { groupMember, shards, followers } = parts;
  const { keys } = shards;
  const { prefix, follow, position } = request;
  const { signal } = context;
  const isInMeta = (): boolean => !keys.isSharded && position === "";
  await checkStart(parts, request.since ?? 0, request.epoch, context, isInMeta);
  if (isAhead(groupMember.state, request.since, position)) await parts.requests.linearize(timeoutOf(context));
  const identity = { epoch: parts.epoch(), nodeId: groupMember.raft.self };
  let cursors = isInMeta() ? undefined : firstCursors(groupMember.state, prefix, request.since, position);
  const feed: Feed<Init<KvWatchResponse>> = {
    page(after) {
      if (keys.isSharded) {
        cursors = new Map([[0, after]]);
        return { messages: [], reached: after, more: false, isOver: true };
      }
      if (after < groupMember.watchCache.floor) throw compactedChanges(groupMember, after);
      const { entries, ...rest } = groupMember.watchCache.after(after, prefix, pageEntries, pageBytes);
      return {
        ...rest,
        messages: entries.map(({ index, changes }) => ({ index, changes: changes.map(changeOf), ...identity })),
      };
    },
    marker: (index) => ({ index, ...identity }),
  };
  if (cursors === undefined)
    yield* followers.read(feed, { since: request.since ?? groupMember.appliedIndex, follow, signal });
  if (cursors === undefined) return;
  const timeoutMs = Math.min(timeoutOf(context), firstAnswerMs);
  const watch = { keys, meta: () => groupMember.state, clock: monotonicClock, prefix, follow, signal, timeoutMs };
  for await (const watched of followers.counted(watchShards(watch, cursors)))
    yield { ...watched, changes: watched.changes.map(changeOf), ...identity };
}

function changeOf({ key, record, version }: KeyChange): Init<KvChange> {
  return record === null ? { key, version } : { key, version, value: record.value, createdIndex: record.createdIndex };
}

/**
 * Checks the index from which a client wants to read. If this node has not applied the index yet, waits for it. Throws
 * if no node has it, because the entries that follow would not be those that the client expects. The same applies to an
 * index of another epoch. `isOfMeta`: whether the index is one of `meta`.
 */
export async function checkStart(
  parts: ServiceParts,
  since: number,
  epoch: number,
  context: CallContext,
  isOfMeta = (): boolean => true,
): Promise<void> {
  requireCluster(parts);
  const details = { node: parts.groupMember.raft.self, group: parts.groupMember.raft.group };
  if (epoch !== 0 && epoch !== parts.epoch()) {
    throw new UserError(
      "WRONG_EPOCH",
      `index ${since} is of epoch ${epoch}; the cluster was recovered and is in epoch ${parts.epoch()}`,
      {
        ...details,
        next: "What followed that index may be lost: read the present state, and follow from there.",
      },
    );
  }
  const isUnknown = (): boolean => isOfMeta() && since > parts.groupMember.appliedIndex;
  if (isUnknown()) await parts.requests.linearize(timeoutOf(context));
  if (isUnknown()) throw notYet(parts.groupMember, since);
}
