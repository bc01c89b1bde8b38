/**
 * The event log on one node: segments in the order of the log, which never overlap.
 *
 *     deleted │ file │ file │  hole  │ file │ not saved yet │ tail
 *                                                  └─────────────┴── also in the replicated state
 *
 * The replicated state keeps the latest 4,096 events, and is durable. So the tail stays in memory until it is a quarter
 * of that, and after a crash it is read from the state again. No write of Raft waits for the event log.
 */

import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import {
  eventFloor,
  eventLimit,
  eventsAfter,
  type ShownEvent,
  withPhrase,
} from "../../core/state-machine/state/events.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { ignore, logUnexpected } from "../../base/os/expected-errors.ts";
import { EventLogDirectory, type Listing, type SegmentFile } from "./event-log-directory.ts";
import { mayHave } from "./key-filter.ts";
import { epochBegunBy, type Notes, withEpoch, withEvent, withNotesOf } from "./notes.ts";
import { dueDeletion, isStillDue, type Retention } from "./retention.ts";
import type { SearchKey } from "./search-keys.ts";
import { DamagedSegment, decodeSegment, encodeSegment } from "./segment-format.ts";
import { clipped, holesIn, overlaps, positionAfter, segmentOf } from "./segment.ts";
import type { IndexRange, LoadedSegment, SegmentContent } from "./segment.ts";
import { namesOthers } from "../../core/state-machine/texts/wording.ts";

export type KeptSegment = SegmentFile | LoadedSegment;

export interface EventLogOptions {
  readonly path: string;
  readonly epoch: () => number;
  /** Called when a file turns out to be unreadable. */
  readonly onDamage: (file: string, reason: string) => void;
}

const segmentEvents = eventLimit / 4;
/** Maximum number of segments kept in memory while writes fail. Other voters have the ones that are dropped. */
const mostUnsaved = 64;
/** Errors that mean a damaged or missing file. Others, such as a lack of file descriptors, do not. */
const damageCodes: ReadonlySet<unknown> = new Set(["ENOENT", "EIO", "EISDIR", "EBADMSG", "EUCLEAN"]);

export class EventLog {
  readonly #options: EventLogOptions;
  readonly #directory: EventLogDirectory;
  readonly #writes = new SerialQueue();
  readonly #damaged: IndexRange[];
  #segments: readonly KeptSegment[];
  #tail: { readonly after: number; upTo: number; readonly events: ShownEvent[] };
  /** The time of the last event that was recorded, or 0. */
  #lastMs: number;
  #skips = 0;
  #notes: Notes;
  #savedNotes: Notes;

  /** `state` is the replicated state at the start of the daemon. */
  static async open(options: EventLogOptions, state: ReplicatedState): Promise<EventLog> {
    const directory = new EventLogDirectory(options.path);
    const listing = await directory.list();
    const recoveries = eventsAfter(state, 0, Infinity).events.filter((event) => epochBegunBy(event) !== null);
    const files: SegmentFile[] = [];
    for (const file of listing.files) {
      // A node can apply an entry before its own log has it on disk. A recovery from that log reuses the index.
      if (recoveries.some((event) => file.epoch < (epochBegunBy(event) ?? 0) && file.upTo >= event.index))
        await directory.setAside(file, "lost");
      else if (file.after >= (files.at(-1)?.upTo ?? 0) && file.upTo > file.after) files.push(file);
    }
    return new EventLog(options, directory, { ...listing, files });
  }

  private constructor(options: EventLogOptions, directory: EventLogDirectory, { files, damaged, notes }: Listing) {
    this.#options = options;
    this.#directory = directory;
    this.#segments = files;
    this.#damaged = [...damaged];
    this.#notes = notes;
    this.#savedNotes = notes;
    const upTo = files.at(-1)?.upTo ?? notes.deleted?.upTo ?? 0;
    this.#tail = { after: upTo, upTo, events: [] };
    this.#lastMs = files.at(-1)?.toMs ?? 0;
  }

  get notes(): Notes {
    return this.#notes;
  }

  get damaged(): readonly IndexRange[] {
    return this.#damaged;
  }

  /** Counts how often the state had deleted events before they were recorded. */
  get skips(): number {
    return this.#skips;
  }

  /** All segments but the tail. The list is replaced when they change. */
  get segments(): readonly KeptSegment[] {
    return this.#segments;
  }

  get tail(): LoadedSegment {
    return segmentOf({ ...this.#tail, events: [...this.#tail.events] });
  }

  get hasUnsaved(): boolean {
    return this.#notes !== this.#savedNotes || this.#segments.some(isLoaded);
  }

  /** Takes the new events from the state, which has applied all entries up to `appliedIndex`. */
  record(state: ReplicatedState, appliedIndex: number): void {
    if (appliedIndex <= this.#tail.upTo) return;
    const floor = eventFloor(state);
    if (floor > this.#tail.upTo) {
      this.#closeTail();
      this.#tail = { after: floor, upTo: floor, events: [] };
      this.#lastMs = 0;
      this.#skips += 1;
    }
    const first = this.#tail.upTo;
    for (let hasMore = true; hasMore;) {
      const tail = this.#tail;
      const { events, reached, more } = eventsAfter(state, tail.upTo, segmentEvents - tail.events.length);
      for (const event of events) {
        this.#notes = withEvent(this.#notes, event, this.#lastMs);
        this.#lastMs = event.timeMs;
        const phrased = withPhrase(state, event);
        tail.events.push(namesOthers(phrased.phrase) ? phrased : event);
      }
      tail.upTo = more ? reached : appliedIndex;
      if (tail.events.length >= segmentEvents) this.#closeTail();
      hasMore = more;
    }
    // Without a known recovery, all these events belong to the present epoch.
    if (first === 0) this.#notes = withEpoch(this.#notes, { epoch: 1, index: 0, recovery: null });
    else if (this.#notes.epochs.length === 0)
      this.#notes = withEpoch(this.#notes, { epoch: this.#options.epoch(), index: first + 1, recovery: null });
  }

  /** Closes the tail if its first event is from before `beforeMs`. So a quiet cluster gets files, too. */
  closeTailBefore(beforeMs: number): void {
    if ((this.#tail.events[0]?.timeMs ?? Infinity) < beforeMs) this.#closeTail();
  }

  /** Returns the ranges that this node lacks and would keep, in order. */
  wanted(retention: Retention): readonly IndexRange[] {
    const { deleted } = this.#notes;
    const after = deleted !== null && isStillDue(deleted, retention) ? deleted.upTo : 0;
    return holesIn(this.#segments, { after, upTo: this.#tail.after });
  }

  /** Fills gaps of this node's event log from another member's segment, within the retention. */
  addCopy(content: SegmentContent, retention: Retention): void {
    for (const hole of this.wanted(retention)) if (overlaps(hole, content)) this.#insert(clipped(content, hole));
  }

  addNotes(other: Notes): void {
    this.#notes = withNotesOf(this.#notes, other);
  }

  /** Deletes the files that are due, and writes the new ones. After a failure, the next call goes on. */
  save(retention: Retention): Promise<void> {
    return this.#writes.run(async () => {
      // The deletion comes first, because a full disk may need it.
      await this.#delete(retention);
      await this.#saveNotes();
      for (const segment of this.#segments.filter(isLoaded)) {
        const file = await this.#directory.write(segment, this.#options.epoch(), await encodeSegment(segment));
        if (this.#segments.includes(segment))
          this.#segments = this.#segments.map((one) => (one === segment ? file : one));
        else await this.#directory.remove(file);
      }
      await this.#delete(retention);
    });
  }

  /**
   * Returns the events of a segment. With `keys`, it may leave out events that have none of them. Returns null if the
   * segment is gone or damaged; then `segments` does not have it any more.
   */
  async eventsOf(segment: KeptSegment, keys?: readonly SearchKey[]): Promise<readonly ShownEvent[] | null> {
    if (isLoaded(segment)) return segment.events;
    const filter = keys === undefined ? null : await this.#directory.filterOf(segment);
    const possible = keys?.filter(({ key }) => filter === null || mayHave(filter, key));
    if (possible?.length === 0) return [];
    return (await this.#read(segment, possible))?.events ?? null;
  }

  /** Returns a segment as a file that was checked, for another member. Null: as for `eventsOf`. */
  async fileOf(segment: KeptSegment): Promise<Buffer | null> {
    return isLoaded(segment) ? encodeSegment(segment) : ((await this.#read(segment, []))?.bytes ?? null);
  }

  async #read(file: SegmentFile, keys?: readonly SearchKey[]): Promise<(SegmentContent & { bytes: Buffer }) | null> {
    try {
      const bytes = await this.#directory.read(file);
      const content = await decodeSegment(bytes, keys);
      if (content.after === file.after && content.upTo === file.upTo) return { ...content, bytes };
      throw new DamagedSegment("it has the events of another range");
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (!(error instanceof DamagedSegment) && !damageCodes.has(code))
        throw new UserError("DISK_FAILED", `the history of events cannot be read: ${message}`, {
          next: "Ask another voter, and check the data directory of this one.",
        });
      await this.#setAside(file, message);
      return null;
    }
  }

  async #setAside(file: SegmentFile, reason: string): Promise<void> {
    if (!this.#segments.includes(file)) return;
    this.#segments = this.#segments.filter((other) => other !== file);
    this.#damaged.push(file);
    // If this fails, the next start finds the damage again.
    const moved = this.#writes.run(() => this.#directory.setAside(file, "damaged")).catch(logUnexpected);
    this.#options.onDamage(file.name, reason);
    await moved;
  }

  async #delete(retention: Retention): Promise<void> {
    const files = this.#segments.filter((segment): segment is SegmentFile => !isLoaded(segment));
    const deleted = dueDeletion(files, retention);
    if (deleted === null) return;
    this.#notes = { ...this.#notes, deleted };
    this.#segments = this.#segments.filter(({ upTo }) => upTo > deleted.upTo);
    // Save the note first, so that the gap can be explained after a crash. On a full disk, delete the files anyway.
    await this.#saveNotes().catch(ignore("disk-full"));
    for (const file of files) if (file.upTo <= deleted.upTo) await this.#directory.remove(file);
  }

  async #saveNotes(): Promise<void> {
    const notes = this.#notes;
    if (notes === this.#savedNotes) return;
    await this.#directory.writeNotes(notes);
    this.#savedNotes = notes;
  }

  #closeTail(): void {
    const { after, upTo } = this.#tail;
    if (upTo > after) this.#insert(this.#tail);
    this.#tail = { after: upTo, upTo, events: [] };
  }

  #insert(content: SegmentContent): void {
    const position = positionAfter(this.#segments, content.after);
    assert(content.upTo <= (this.#segments[position]?.after ?? Infinity), "segments never overlap");
    const segments = this.#segments.toSpliced(position, 0, segmentOf(content));
    const unsaved = segments.filter(isLoaded);
    this.#segments = unsaved.length > mostUnsaved ? segments.filter((segment) => segment !== unsaved[0]) : segments;
  }
}

function isLoaded(segment: KeptSegment): segment is LoadedSegment {
  return "events" in segment;
}
