/**
 * Merges the events of `meta` and the requests about keys in the shards into one stream. Each group keeps its order.
 * Between groups the time of their leaders decides, among the entries that exist when they are read.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import { shardName } from "../../core/state-machine/model/kv/shard-layout.ts";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { positionText } from "../../core/loops/shards/position.ts";

export interface EventPage {
  /** The events of each entry that has some. */
  readonly entries: readonly (readonly ShownEvent[])[];
  readonly reached: number;
  readonly more: boolean;
  /** Not 0: events up to this index were asked for, and are not kept. */
  readonly missingUpTo: number;
}

export interface EventLogs {
  /** Returns how many shards have been open. */
  readonly shards: () => number;
  /** Shard 0 is `meta`. */
  readonly page: (shard: number, after: number) => Promise<EventPage>;
  readonly pause: () => Promise<void>;
}

/** The events of one entry; or what is missing; or, with neither, a marker of progress. */
export interface MergedEvents {
  /** The cursor in `meta`. */
  readonly index: number;
  readonly position: string;
  readonly group: string;
  readonly events: readonly ShownEvent[];
  readonly missingUpTo: number;
}

/** A page, and how many of its entries were sent. */
type Reading = EventPage & { sent: number };

const timeOf = ({ entries, sent }: Reading): number => entries[sent]?.[0]?.timeMs ?? Infinity;
const isUsedUp = ({ entries, sent }: Reading): boolean => sent === entries.length;

/** `cursors`: for each group, the index after which events are wanted. A group without one is read from its start. */
export async function* mergedEvents(
  logs: EventLogs,
  cursors: Map<number, number>,
  follow: boolean,
  signal: AbortSignal,
): AsyncGenerator<MergedEvents> {
  const pages = new Map<number, Reading>();
  /** For each shard, the index up to which missing events have been reported to the reader. */
  const missing = new Map<number, number>();
  const here = () => ({ index: cursors.get(0) ?? 0, position: positionText(cursors), events: [], missingUpTo: 0 });
  let marked = "";
  while (!signal.aborted) {
    const due = Array.from({ length: logs.shards() + 1 }, (_, shard) => shard).filter((shard) => !pages.has(shard));
    const read = due.map(async (shard) => [shard, await logs.page(shard, cursors.get(shard) ?? 0)] as const);
    for (const [shard, page] of await Promise.all(read)) {
      pages.set(shard, { ...page, sent: 0 });
      if (page.missingUpTo <= (missing.get(shard) ?? 0)) continue;
      missing.set(shard, page.missingUpTo);
      yield { ...here(), group: shardName(shard), missingUpTo: page.missingUpTo };
    }
    for (let next = advance(pages, cursors); next !== null; next = advance(pages, cursors))
      yield { ...here(), ...next };
    if (pages.size <= logs.shards()) {
      await nextTurn();
      continue;
    }
    if (here().position !== marked) yield { ...here(), group: "" };
    if (!follow) return;
    marked = here().position;
    pages.clear();
    await logs.pause();
  }
}

/** Takes the earliest entry. Returns null if none is left, or after removing a used-up page that must be refilled. */
function advance(
  pages: Map<number, Reading>,
  cursors: Map<number, number>,
): Pick<MergedEvents, "group" | "events"> | null {
  const count = pages.size;
  for (const [shard, page] of pages) {
    if (!isUsedUp(page)) continue;
    cursors.set(shard, page.reached);
    if (page.more) pages.delete(shard);
  }
  if (pages.size < count) return null;
  const [shard, page] = [...pages].reduce((one, other) => (timeOf(other[1]) < timeOf(one[1]) ? other : one));
  const events = page.entries[page.sent];
  if (events?.[0] === undefined) return null;
  page.sent += 1;
  cursors.set(shard, events[0].index);
  return { group: shardName(shard), events };
}
