/** Streams of key changes and cluster events. Every node serves them from its applied state (row S3). */

import { UserError } from "../../errors.ts";
import { eventFloor, eventsAfter, type ShownEvent } from "../../machine/state/events.ts";
import { keyEventsOf } from "../../machine/key-requests.ts";
import type { KeyChange } from "../../machine/state/history.ts";
import { waitingForVolumesOf } from "../../machine/decisions/local-volume.ts";
import type { MachineState } from "../../machine/state/state.ts";
import type { Replica } from "../../replica/replica.ts";
import type {
  EventsRequest,
  EventsResponse,
  KvChange,
  KvWatchRequest,
  KvWatchResponse,
} from "../../transport/messages.generated.ts";
import type { CallContext } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import type { Feed } from "../requests/followers.ts";
import { requireCluster, timeoutOf } from "./service-parts.ts";
import type { ServiceParts } from "./service-parts.ts";
import { monotonicClock } from "../host/concrete.ts";
import { firstCursors, watchShards } from "../shards/shard-watch.ts";
import { compacted, compactedChanges, notYet, pageBytes, pageEntries } from "../shards/tree-questions.ts";

/** Time for the shards of a watch to answer, before it has begun. */
const firstAnswerMs = 10_000;
const eventsPerPage = 256;
/** Size of the entries that are decoded for one page of events. One entry may be a batch of a thousand keys. */
const keyEventBytes = 64 * 1024;

/** Streams the changes of keys with a prefix. */
export async function* watchKeys(
  parts: ServiceParts,
  request: KvWatchRequest,
  context: CallContext,
): AsyncIterable<Init<KvWatchResponse>> {
  const { replica, shards, followers } = parts;
  const { keys } = shards;
  const { prefix, follow, position } = request;
  const { signal } = context;
  const isInMeta = (): boolean => !keys.isSharded && position === "";
  await checkStart(parts, request.since ?? 0, request.epoch, context, isInMeta);
  const place = { epoch: parts.epoch(), nodeId: replica.raft.self };
  let cursors = isInMeta() ? undefined : firstCursors(replica.machine, prefix, request.since, position);
  const feed: Feed<Init<KvWatchResponse>> = {
    page(after) {
      if (keys.isSharded) {
        cursors = new Map([[0, after]]);
        return { messages: [], reached: after, more: false, isOver: true };
      }
      if (after < replica.history.floor) throw compactedChanges(replica, after);
      const { entries, ...rest } = replica.history.after(after, prefix, pageEntries, pageBytes);
      return {
        ...rest,
        messages: entries.map(({ index, changes }) => ({ index, changes: changes.map(changeOf), ...place })),
      };
    },
    marker: (index) => ({ index, ...place }),
  };
  if (cursors === undefined)
    yield* followers.read(feed, { since: request.since ?? replica.appliedIndex, follow, signal });
  if (cursors === undefined) return;
  const timeoutMs = Math.min(timeoutOf(context), firstAnswerMs);
  const watch = { keys, meta: () => replica.machine, clock: monotonicClock, prefix, follow, signal, timeoutMs };
  for await (const watched of followers.counted(watchShards(watch, cursors)))
    yield { ...watched, changes: watched.changes.map(changeOf), ...place };
}

function changeOf({ key, record, version }: KeyChange): Init<KvChange> {
  return record === null ? { key, version } : { key, version, value: record.value, createdIndex: record.createdIndex };
}

/** Streams the events of the cluster. */
export async function* readEvents(
  parts: ServiceParts,
  request: EventsRequest,
  context: CallContext,
): AsyncIterable<Init<EventsResponse>> {
  const { replica } = parts;
  await checkStart(parts, request.since, request.epoch, context);
  const { by } = request;
  const kinds = new Set(request.kinds);
  // Only operators may read keys.
  const mayReadKeys = context.caller.kind !== "user" || context.caller.role !== "viewer";
  const hasKeys = mayReadKeys && (kinds.has("key") || (by !== "" && kinds.size === 0));
  const epoch = parts.epoch();
  const feed: Feed<Init<EventsResponse>> = {
    page(after) {
      const floor = eventFloor(replica.machine);
      if (after < floor) throw compacted(replica, "events", after, floor, "Older ones were deleted.");
      const { events, reached, more } = eventsAfter(replica.machine, after, eventsPerPage);
      const end = more ? reached : Math.max(after, replica.appliedIndex);
      const keys = hasKeys ? keyEventsAfter(replica, after, end, by) : { events: [], reached: end };
      const wanted = events.filter(
        (event) =>
          (kinds.size === 0 || kinds.has(event.kind)) && (by === "" || event.by === by) && event.index <= keys.reached,
      );
      return {
        messages: byEntry([...wanted.map((event) => withWaiting(replica.machine, event)), ...keys.events], epoch),
        reached: keys.reached,
        more: more || keys.reached < end,
      };
    },
    marker: (index) => ({ index, epoch }),
  };
  yield* parts.followers.read(feed, { since: request.since, follow: request.follow, signal: context.signal });
}

/** Returns the requests about keys in a part of the log that begins after `after`, and the end of this part. */
function keyEventsAfter(
  { raft, machine }: Replica,
  after: number,
  end: number,
  by: string,
): { readonly events: readonly ShownEvent[]; readonly reached: number } {
  const first = Math.max(after, raft.log.startIndex) + 1;
  const last = Math.min(end, first + pageEntries - 1);
  const events: ShownEvent[] = [];
  let bytes = 0;
  for (const entry of last < first ? [] : raft.log.slice(first, last)) {
    events.push(...keyEventsOf(machine, entry, by));
    bytes += entry.end - entry.start;
    if (bytes >= keyEventBytes) return { events, reached: entry.index };
  }
  return { events, reached: Math.max(after, last) };
}

/** Adds the VMs that wait for a failed worker to the event of its failure. */
function withWaiting(machine: MachineState, event: ShownEvent): ShownEvent {
  if (event.kind !== "worker" || event.what !== "failed" || event.node === null) return event;
  // The epoch of a lease is the index of its log entry, so an earlier event concerns an earlier lease.
  if (event.index < (machine.leases.get(event.node)?.epoch ?? 0)) return event;
  const names = waitingForVolumesOf(machine, event.node);
  if (names.length === 0) return event;
  const wait =
    names.length === 1
      ? `${names[0]} waits for it, since it holds its disk`
      : `${names.join(", ")} wait for it, since it holds their disks`;
  return { ...event, text: `${event.text}; ${wait}` };
}

/** Groups events by log entry: one message for each entry, in order. */
function byEntry(events: readonly ShownEvent[], epoch: number): readonly Init<EventsResponse>[] {
  const messages = new Map<number, ShownEvent[]>();
  for (const event of events) {
    const others = messages.get(event.index);
    if (others === undefined) messages.set(event.index, [event]);
    else others.push(event);
  }
  const inOrder = [...messages].sort(([one], [other]) => one - other);
  return inOrder.map(([index, ofEntry]) => ({
    index,
    epoch,
    events: ofEntry.map(({ place, timeMs, kind, what, subject, node, text, by, request }) => {
      return {
        index,
        place,
        timeMs,
        kind,
        what,
        subject,
        text,
        nodeId: node ?? "",
        by: by ?? "",
        request: request ?? "",
      };
    }),
  }));
}

/**
 * Checks the index from which a client wants to read. If this node has not applied the index yet, waits for it. Throws
 * if no node has it, because the entries that follow would not be those that the client expects. The same applies to an
 * index of another epoch. `isOfMeta`: whether the index is one of `meta`.
 */
async function checkStart(
  parts: ServiceParts,
  since: number,
  epoch: number,
  context: CallContext,
  isOfMeta = (): boolean => true,
): Promise<void> {
  requireCluster(parts);
  const place = { node: parts.replica.raft.self, group: parts.replica.raft.group };
  if (epoch !== 0 && epoch !== parts.epoch()) {
    throw new UserError(
      "WRONG_EPOCH",
      `index ${since} is of epoch ${epoch}; the cluster was recovered and is in epoch ${parts.epoch()}`,
      {
        ...place,
        next: "What followed that index may be lost: read the present state, and follow from there.",
      },
    );
  }
  const isAhead = (): boolean => isOfMeta() && since > parts.replica.appliedIndex;
  if (isAhead()) await parts.requests.linearize(timeoutOf(context));
  if (isAhead()) throw notYet(parts.replica, since);
}
