/** The stream of the events of the cluster. Every node serves it (row S3). */

import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { groupBy } from "../../../base/lists.ts";
import { waitingForVolumesOf } from "../../../core/state-machine/decisions/disks/local-volume.ts";
import { keyEventsOf } from "../../../core/state-machine/key-requests.ts";
import { eventFloor, eventsAfter, type ShownEvent, withPhrase } from "../../../core/state-machine/state/events.ts";
import { getShard, layoutOf } from "../../../core/state-machine/state/shards.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import type { ClusterEvent, EventsRequest, EventsResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import type { Feed } from "../../requests/followers.ts";
import { promiseOf } from "../../host/task-promise.ts";
import { mergedEvents, type EventLogs, type EventPage } from "../../shards/merged-events.ts";
import { parsePosition } from "../../../core/loops/shards/position.ts";
import { requestPage } from "../../../core/member/request-page.ts";
import { compacted } from "../../../core/loops/shards/tree-questions.ts";
import { type ServiceParts, timeoutOf } from "../service-parts.ts";
import { checkStart } from "../kv/watch-service.ts";
import { eventOf } from "./event-message.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";

const eventsPerPage = 256;
/** Time for a shard to answer. */
const pageWithinMs = 8_000;
/** A reader that has caught up asks the shards again after this time. */
const pauseMs = 250;

/** What a reader wants. */
interface Wanted {
  readonly kinds: ReadonlySet<string>;
  readonly by: string;
  readonly hasKeys: boolean;
}

export async function* readEvents(
  parts: ServiceParts,
  { since, position, follow, by, ...request }: EventsRequest,
  context: CallContext,
): AsyncIterable<Init<EventsResponse>> {
  const { groupMember, followers, shards } = parts;
  const cursors = position === "" ? new Map([[0, since]]) : parsePosition(position);
  await checkStart(parts, cursors.get(0) ?? 0, request.epoch, context);
  const kinds = new Set(request.kinds);
  // Only operators may read keys.
  const mayReadKeys = context.caller.kind !== "user" || context.caller.role !== "viewer";
  const wanted = { kinds, by, hasKeys: mayReadKeys && (kinds.has("key") || (by !== "" && kinds.size === 0)) };
  if (wanted.hasKeys) checkCursors(groupMember.state, cursors, position !== "");
  const epoch = parts.epoch();
  const shown = (event: ShownEvent): ClusterEvent => eventOf(event, context.caller);
  let needsShards = false;
  const feed: Feed<Init<EventsResponse>> = {
    page(after) {
      cursors.set(0, after);
      needsShards = wanted.hasKeys && shards.keys.isSharded;
      if (needsShards) return { messages: [], reached: after, more: false, isOver: true };
      const floor = eventFloor(groupMember.state);
      if (after < floor) throw compacted(groupMember, "events", after, floor, "Older ones were deleted.");
      const { entries, reached, more } = pageOfMeta(groupMember, after, wanted);
      const messages = entries.map((events) => ({ index: events[0]?.index ?? 0, epoch, events: events.map(shown) }));
      return { messages, reached, more };
    },
    marker: (index) => ({ index, epoch }),
  };
  yield* followers.read(feed, { since: cursors.get(0) ?? 0, follow, signal: context.signal });
  if (!needsShards) return;
  const logs = logsOf(parts, wanted, Math.min(timeoutOf(context), pageWithinMs));
  for await (const merged of followers.counted(mergedEvents(logs, cursors, follow, context.signal)))
    yield { ...merged, epoch, events: merged.events.map(shown) };
}

/** Throws if the cursors do not say where each shard continues. */
function checkCursors(meta: ReplicatedState, cursors: ReadonlyMap<number, number>, isPosition: boolean): void {
  const next = withFlags`Continue with ${flag("position")}, which every message has.`;
  const unknown = [...cursors.keys()].find((shard) => shard > layoutOf(meta).count);
  if (unknown !== undefined)
    throw new UserError("INVALID_ARGUMENT", `the position names shard-${unknown}, which is not open`, { next });
  if (!isPosition && (cursors.get(0) ?? 0) > (getShard(meta, 1)?.indexes?.parted ?? Infinity))
    throw new UserError("INVALID_ARGUMENT", "requests about keys are in shards, and each has its own indexes", {
      next,
    });
}

function logsOf({ groupMember, shards: { keys } }: ServiceParts, wanted: Wanted, timeoutMs: number): EventLogs {
  const ask = (shard: number, cursor: number, mayOmit: boolean) =>
    promiseOf(
      keys.persist(timeoutMs, (leftMs) => {
        const { parted = 0, quiet = 0, opened = 0 } = getShard(groupMember.state, shard)?.indexes ?? {};
        // A shard gets no requests before it is open.
        const after = Math.max(cursor, parted) >= quiet ? Math.max(cursor, opened) : cursor;
        return keys.calls.attempt(shard, { kind: "requests", after, mayOmit }, leftMs);
      }),
    );
  return {
    shards: () => layoutOf(groupMember.state).count,
    pause: () => new Promise((resolve) => setTimeout(resolve, pauseMs)),
    async page(shard, after) {
      if (shard === 0) return pageOfMeta(groupMember, after, wanted);
      // The first question goes to all members, until one has the entries.
      const { requests, ...page } = await ask(shard, after, false).catch((error: unknown) =>
        error instanceof UserError && error.code === "COMPACTED" ? ask(shard, after, true) : Promise.reject(error),
      );
      const entries = requests.map((request) => keyEventsOf(groupMember.state, request, wanted.by));
      return { ...page, entries: entries.filter((events) => events.length > 0) };
    },
  };
}

function pageOfMeta(groupMember: GroupMember, after: number, { kinds, by, hasKeys }: Wanted): EventPage {
  const { state } = groupMember;
  const { events, reached, more } = eventsAfter(state, after, eventsPerPage);
  const end = more ? reached : Math.max(after, groupMember.appliedIndex);
  const keys = hasKeys ? requestPage(groupMember, after, end) : { requests: [], reached: end, missingUpTo: 0 };
  const shown = events.filter(
    (event) =>
      (kinds.size === 0 || kinds.has(event.kind)) && (by === "" || event.by === by) && event.index <= keys.reached,
  );
  const ofKeys = keys.requests.flatMap((request) => keyEventsOf(state, request, by));
  const floor = kinds.size === 1 && kinds.has("key") ? 0 : eventFloor(state);
  return {
    entries: byEntry([...shown.map((event) => withWaiting(state, withPhrase(state, event))), ...ofKeys]),
    reached: keys.reached,
    more: more || keys.reached < end,
    missingUpTo: Math.max(keys.missingUpTo, after < floor ? floor : 0),
  };
}

/** Adds the VMs that wait for a failed worker to the event of its failure. */
function withWaiting(state: ReplicatedState, event: ShownEvent): ShownEvent {
  if (event.kind !== "worker" || event.what !== "failed" || event.node === null) return event;
  // The epoch of a lease is the index of its log entry, so an earlier event concerns an earlier lease.
  if (event.index < (state.leases.get(event.node)?.epoch ?? 0)) return event;
  const names = waitingForVolumesOf(state, event.node);
  if (names.length === 0) return event;
  const wait =
    names.length === 1
      ? `${names[0]} waits for it, since it holds its disk`
      : `${names.join(", ")} wait for it, since it holds their disks`;
  const said = phrase("clauses", event.phrase ?? event.text, wait);
  return { ...event, text: textOf(said), phrase: said };
}

/** Groups events by log entry, in order. */
function byEntry(events: readonly ShownEvent[]): EventPage["entries"] {
  const entries = groupBy(events, ({ index }) => index);
  return [...entries].sort(([one], [other]) => one - other).map(([, ofEntry]) => ofEntry);
}
