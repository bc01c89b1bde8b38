/** Answers one query of the event log. Only a few segments are in memory at a time, however long the period is. */

import { setImmediate } from "node:timers/promises";
import { formerNameIn, isNaming } from "../../core/state-machine/model/vms/life-index.ts";
import { workloadOf } from "../../core/state-machine/state/event-subject.ts";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { EventLog, KeptSegment } from "./event-log.ts";
import { type Gap, gap, gapsOfHole, gapsOfRecoveries } from "./gaps.ts";
import { epochAt } from "./notes.ts";
import { eventKey, namingKey, type SearchKey } from "./search-keys.ts";
import { type LoadedSegment, positionAfter, type Segment } from "./segment.ts";
import { isOfLife, type Life, livesOf, type PresentVm } from "./vm-lives.ts";

export interface EventLogQuery {
  readonly fromMs: number;
  /** Exclusive, as is `beforeIndex`. Both may be infinite. */
  readonly toMs: number;
  readonly beforeIndex: number;
  /** Empty: all. */
  readonly kinds: ReadonlySet<string>;
  readonly by: string;
  readonly life: Life | null;
  /** Chooses among the events. Default: all. */
  readonly isVisible?: (event: ShownEvent) => boolean;
  /** Limits the result to the entries that contain the last `latest` events. It may be infinite. */
  readonly latest: number;
}

export type EventLogItem = { readonly gap: Gap } | { readonly epoch: number; readonly events: readonly ShownEvent[] };

export interface ReaderPorts {
  /** Asks the other voters for what this one lacks. It resolves when they have answered, or after a short time. */
  readonly repair: () => Promise<void>;
  readonly isCopying: () => boolean;
  /** The leader has confirmed that the event log has the latest events. */
  readonly isConfirmed: boolean;
  readonly nowMs: number;
  readonly signal: AbortSignal;
}

/** Limits the search for naming events, because a script may reuse one name for years. */
const mostNamings = 1_000;
/** Number of files to read ahead. Writes of the Raft log need the other threads of the pool. */
const filesAhead = 2;
/** Keeps a message far below the limit of gRPC. */
const mostEventsInItem = 256;

export class EventLogReader {
  readonly #eventLog: EventLog;
  readonly #ports: ReaderPorts;
  /** The answer ends with the events that were known when the question came. */
  readonly #tail: LoadedSegment;
  /** The starts of damaged segments. Each is repaired once, so a disk that damages every file cannot cause a loop. */
  readonly #repaired = new Set<number>();

  constructor(eventLog: EventLog, ports: ReaderPorts) {
    this.#eventLog = eventLog;
    this.#ports = ports;
    this.#tail = eventLog.tail;
  }

  /** Returns the VMs that have or had `id` as their uuid or full name, the latest first. */
  async lives(id: string, presentVm: (id: string) => PresentVm | undefined): Promise<readonly Life[]> {
    const searched = new Set<string>();
    const namings = new Map<number, ShownEvent>();
    for (let ids = [id]; ;) {
      for (const one of ids) searched.add(one);
      for (const event of await this.#namings(ids)) namings.set(event.index * 1_000 + event.place, event);
      const ordered = [...namings.values()].sort((one, other) => one.index - other.index || one.place - other.place);
      const lives = livesOf(
        id,
        ordered,
        [...searched].flatMap((one) => presentVm(one) ?? []),
      );
      // Also search the other names of these VMs, to find further renames.
      ids = [...new Set(lives.flatMap(({ spans }) => spans.map(({ name }) => name)))].filter(
        (one) => !searched.has(one),
      );
      if (ids.length === 0 || namings.size >= mostNamings) return lives;
    }
  }

  /** Yields the events and the gaps in the order of the log. */
  async *read(query: EventLogQuery): AsyncGenerator<EventLogItem> {
    const born = (query.life?.created?.index ?? 1) - 1;
    const start = Math.max(born, query.latest === Infinity ? 0 : await this.#startOfLatest(query));
    const isShown = (one: Gap): boolean => isInPeriod(one, query) && one.after < query.beforeIndex;
    const waiting = gapsOfRecoveries(this.#eventLog.notes).filter((one) => one.after > start && isShown(one));
    for await (const found of this.#forward(start, query)) {
      if ("reason" in found) {
        while ((waiting[0]?.after ?? Infinity) <= found.after) yield { gap: waiting.shift() as Gap };
        if (isShown(found)) yield { gap: found };
        continue;
      }
      for (const item of this.#byEpoch(found.filter((event) => event.index > start && matches(event, query)))) {
        while ((waiting[0]?.after ?? Infinity) < (item.events[0]?.index ?? 0)) yield { gap: waiting.shift() as Gap };
        yield item;
      }
    }
    for (const one of [...waiting, ...this.#unconfirmed().filter(isShown)]) yield { gap: one };
  }

  #unconfirmed(): readonly Gap[] {
    if (this.#ports.isConfirmed) return [];
    const { upTo, toMs } = this.#tail;
    const lastMs = toMs || (this.#eventLog.segments.at(-1)?.toMs ?? 0);
    return [gap("unconfirmed", { after: upTo, upTo }, lastMs, this.#ports.nowMs)];
  }

  #byEpoch(events: readonly ShownEvent[]): readonly { readonly epoch: number; readonly events: ShownEvent[] }[] {
    const items: { readonly epoch: number; readonly events: ShownEvent[] }[] = [];
    for (const event of events) {
      const epoch = epochAt(this.#eventLog.notes, event.index);
      const last = items.at(-1);
      if (last?.epoch === epoch && last.events.length < mostEventsInItem) last.events.push(event);
      else items.push({ epoch, events: [event] });
    }
    return items;
  }

  async #namings(ids: readonly string[]): Promise<readonly ShownEvent[]> {
    const isWanted = (event: ShownEvent): boolean =>
      isNaming(event) && [event.vmUuid, workloadOf(event), formerNameIn(event)].some((id) => ids.includes(id ?? ""));
    const found: ShownEvent[] = [];
    for await (const events of this.#backward(Infinity, () => true, ids.map(namingKey))) {
      found.push(...events.filter(isWanted));
      if (found.length >= mostNamings) break;
    }
    return found;
  }

  /** Returns the index after which the latest events begin. */
  async #startOfLatest(query: EventLogQuery): Promise<number> {
    let left = query.latest;
    const mayMatch = (segment: Segment): boolean => isInPeriod(segment, query);
    for await (const events of this.#backward(query.beforeIndex - 1, mayMatch, keysOf(query))) {
      const found = events.filter((event) => matches(event, query));
      const first = found.at(-left);
      if (first !== undefined) return first.index - 1;
      left -= found.length;
    }
    return 0;
  }

  /** Files are added and deleted meanwhile, so each step finds its segment by the index that it has reached. */
  async *#forward(start: number, query: EventLogQuery): AsyncGenerator<Gap | readonly ShownEvent[]> {
    const tail = this.#tail;
    const reads = new Reads(this.#eventLog, keysOf(query));
    const mayMatch = (segment: Segment): boolean => isInPeriod(segment, query);
    for (let reached = start; reached < Math.min(tail.after, query.beforeIndex - 1);) {
      const { segments, notes, damaged } = this.#eventLog;
      const position = positionAfter(segments, reached);
      const segment = segments[position] ?? tail;
      if (segment.after > reached) {
        const hole = { after: reached, upTo: Math.min(segment.after, tail.after) };
        const { isCopying, nowMs } = this.#ports;
        const around = position < segments.length ? segments : [...segments, tail];
        yield* gapsOfHole(hole, around, { notes, damaged, isCopying: isCopying(), nowMs });
        reached = hole.upTo;
        continue;
      }
      const ahead = segments.slice(position + 1, position + 1 + filesAhead).filter(mayMatch);
      const events = mayMatch(segment) ? await this.#eventsOf(segment, reads, ahead) : [];
      if (events === null) continue;
      const after = reached;
      yield events.filter(({ index }) => index > after && index <= tail.after);
      reached = segment.upTo;
    }
    yield tail.events;
  }

  async *#backward(
    last: number,
    mayMatch: (segment: Segment) => boolean,
    keys: readonly SearchKey[] | undefined,
  ): AsyncGenerator<readonly ShownEvent[]> {
    const reads = new Reads(this.#eventLog, keys);
    yield this.#tail.events;
    for (let upTo = Math.min(last, this.#tail.after); upTo > 0;) {
      const { segments } = this.#eventLog;
      const next = positionAfter(segments, upTo - 1);
      const position = (segments[next]?.after ?? Infinity) < upTo ? next : next - 1;
      const segment = segments[position];
      if (segment === undefined) return;
      const ahead = segments.slice(Math.max(0, position - filesAhead), position).filter(mayMatch);
      const events = mayMatch(segment) ? await this.#eventsOf(segment, reads, ahead) : [];
      if (events === null) continue;
      const end = upTo;
      yield events.filter(({ index }) => index <= end);
      upTo = segment.after;
    }
  }

  /** Returns null if the segment is gone. */
  async #eventsOf(
    segment: KeptSegment,
    reads: Reads,
    ahead: readonly KeptSegment[],
  ): Promise<readonly ShownEvent[] | null> {
    // Yield to the event loop, because a segment in memory or a cached filter needs no I/O.
    await setImmediate();
    this.#ports.signal.throwIfAborted();
    const events = await reads.take(segment, ahead);
    if (events !== null || this.#repaired.has(segment.after)) return events;
    this.#repaired.add(segment.after);
    await this.#ports.repair();
    return null;
  }
}

/** Reads the next files while the caller works on one. */
class Reads {
  readonly #eventLog: EventLog;
  readonly #keys: readonly SearchKey[] | undefined;
  #begun = new Map<KeptSegment, Promise<readonly ShownEvent[] | null>>();

  constructor(eventLog: EventLog, keys: readonly SearchKey[] | undefined) {
    this.#eventLog = eventLog;
    this.#keys = keys;
  }

  take(segment: KeptSegment, ahead: readonly KeptSegment[]): Promise<readonly ShownEvent[] | null> {
    const read = this.#begin(segment);
    this.#begun = new Map(ahead.map((next) => [next, this.#begin(next)]));
    // Prevent an unhandled rejection. The caller gets the error when it calls `take` for that segment.
    for (const next of this.#begun.values()) next.catch(reportedElsewhere);
    return read;
  }

  #begin(segment: KeptSegment): Promise<readonly ShownEvent[] | null> {
    return this.#begun.get(segment) ?? this.#eventLog.eventsOf(segment, this.#keys);
  }
}

function keysOf({ life }: EventLogQuery): readonly SearchKey[] | undefined {
  if (life === null) return undefined;
  return [...new Set([life.uuid ?? [], life.spans.map(({ name }) => name)].flat())].map(eventKey);
}

function isInPeriod({ fromMs, toMs }: Pick<Segment, "fromMs" | "toMs">, query: EventLogQuery): boolean {
  return fromMs < query.toMs && toMs >= Math.floor(query.fromMs);
}

function matches(event: ShownEvent, { fromMs, toMs, beforeIndex, kinds, by, life, isVisible }: EventLogQuery): boolean {
  if (event.timeMs < fromMs || event.timeMs >= toMs || event.index >= beforeIndex) return false;
  if ((kinds.size > 0 && !kinds.has(event.kind)) || (by !== "" && event.by !== by)) return false;
  return (life === null || isOfLife(event, life)) && isVisible?.(event) !== false;
}
