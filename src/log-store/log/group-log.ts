/**
 * The durable log of one group. The same function applies a part before it is written and after it was read, so a
 * restart gets the same result.
 */

import { assert, present } from "../../base/assert.ts";
import { packEntries, unpackEntries, type Entry } from "../../base/entry.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { LogPart, LogRecord, LogPosition } from "./log-record.ts";
import type { AppliedState, GroupWrite, HardState } from "../storage.ts";

/** Where a record of the log begins. */
export interface RecordPosition {
  readonly segment: number;
  readonly at: number;
}

/** A record from disk, and the position after it. */
export interface ReadRecord {
  readonly record: LogRecord;
  readonly end: number;
}

/**
 * A run of consecutive entries, and the record that contains it. Its bytes stay in memory until that record is durable.
 * Then it is joined with the run before it in the same segment: a single client causes a record for each entry, and a
 * hundred thousand runs would take 10 MB.
 */
interface PlacedRun extends RecordPosition {
  readonly first: number;
  last: number;
  /** Term of the last entry. */
  term: number;
  packed: Uint8Array | undefined;
  /** Entries after this run were truncated, so no run may be joined to it. */
  isCut: boolean;
}

/**
 * Largest distance between the first and the last record of a joined run. Reading one of its entries may require
 * reading all of these records.
 */
const joinedBytes = 256 * 1024;

export class GroupLog {
  readonly group: GroupId;
  hardState: HardState = { currentTerm: 0, votedFor: null };
  /** The entry before the first one that is kept. */
  start: LogPosition = { index: 0, term: 0 };
  #runs: PlacedRun[] = [];
  #isNew = true;
  readonly #read: (position: RecordPosition) => ReadRecord;

  /** `read` returns a durable record. */
  constructor(group: GroupId, read: (position: RecordPosition) => ReadRecord) {
    this.group = group;
    this.#read = read;
  }

  /** The last entry. */
  get end(): LogPosition {
    const last = this.#runs.at(-1);
    return last === undefined ? this.start : { index: last.last, term: last.term };
  }

  /** The oldest segment with entries of this log; undefined if there is none. */
  get oldestSegment(): number | undefined {
    return this.#runs[0]?.segment;
  }

  /** Applies a part that the record at `position` contains. Throws `InvariantViolation` if it violates an invariant. */
  apply(part: LogPart, position: RecordPosition): void {
    if (part.at !== undefined) this.#checkContinues(part.at);
    this.#isNew = false;
    if (part.base !== undefined) {
      this.start = part.base;
      this.#runs = [];
    }
    if (part.truncateFrom !== undefined) this.#truncate(part.truncateFrom, part.left);
    if (part.run !== undefined) {
      assert(
        part.run.first === this.end.index + 1 && part.run.last >= part.run.first,
        "appended entries follow the log's end without a gap",
      );
      const { first, last, term, packed } = part.run;
      this.#runs.push({ first, last, term, packed, segment: position.segment, at: position.at, isCut: false });
    }
    if (part.hardState !== undefined) this.hardState = part.hardState;
    if (part.trimTo !== undefined) this.trim(part.trimTo);
  }

  /** Notes that the applied parts are durable. Their entries are read from disk from here on. */
  written(): void {
    const fresh: PlacedRun[] = [];
    while (this.#runs.at(-1)?.packed !== undefined)
      fresh.push(present(this.#runs.pop(), "a list whose last item was seen has one"));
    for (const run of fresh.reverse()) {
      run.packed = undefined;
      this.#join(run);
    }
  }

  #join(run: PlacedRun): void {
    const before = this.#runs.at(-1);
    const distance = before?.segment === run.segment ? run.at - before.at : 0;
    if (before === undefined || before.isCut || distance === 0 || distance > joinedBytes) {
      this.#runs.push(run);
      return;
    }
    before.last = run.last;
    before.term = run.term;
    before.isCut = run.isCut;
  }

  #entriesOf({ packed, first, last, segment, at }: PlacedRun): readonly Entry[] {
    const entries: Entry[] = [];
    if (packed !== undefined) addEntries(entries, packed, first);
    for (let next = at; (entries.at(-1)?.index ?? 0) < last;) {
      const { record, end } = this.#read({ segment, at: next });
      const wanted = first + entries.length;
      // If several runs in a record begin with the same index, the last one counts: it replaced the others.
      const part = record.parts.findLast(({ group, run }) => group === this.group && run?.first === wanted);
      if (part?.run !== undefined) addEntries(entries, part.run.packed, wanted);
      next = end;
    }
    // The end of the run may have been truncated after it was written.
    return entries.slice(0, last - first + 1);
  }

  /**
   * Completes a part before it is written. A truncation includes the entry before it, because the segments with that
   * entry may be deleted before this one.
   */
  toWrite(part: LogPart): LogPart {
    const { truncateFrom } = part;
    if (part.base !== undefined || truncateFrom === undefined || truncateFrom > this.end.index) return part;
    assert(truncateFrom > this.start.index, "what is behind the log's start is never truncated");
    return { ...part, left: this.#positionAt(truncateFrom - 1) };
  }

  #positionAt(index: number): LogPosition {
    const run = this.#runs.find(({ first, last }) => first <= index && index <= last);
    if (run === undefined) return this.start;
    return {
      index,
      term: present(this.#entriesOf(run)[index - run.first], "a run has the entries that it tells of").term,
    };
  }

  #checkContinues(at: LogPosition): void {
    if (this.#isNew) this.start = at;
    assert(this.end.index === at.index && this.end.term === at.term, "a segment goes on where the one before it ends");
  }

  #truncate(from: number, left: LogPosition | undefined): void {
    if (left !== undefined && left.index < this.start.index) {
      // The log is read without its oldest segments: the entries before the truncation have been trimmed since.
      this.start = left;
      this.#runs = [];
      return;
    }
    while ((this.#runs.at(-1)?.first ?? 0) >= from) this.#runs.pop();
    const rest = this.#runs.at(-1);
    if (rest === undefined) return;
    rest.isCut = true;
    if (rest.last < from) return;
    rest.term = present(this.#entriesOf(rest)[from - 1 - rest.first], "a run that is cut has a rest").term;
    rest.last = from - 1;
  }

  /** Removes runs that end at `index` or before. */
  trim(index: number): void {
    let count = 0;
    while ((this.#runs[count]?.last ?? Infinity) <= index) count += 1;
    const last = this.#runs.splice(0, count).at(-1);
    if (last !== undefined) this.start = { index: last.last, term: last.term };
  }

  /** Returns all entries. Throws `InvariantViolation` if the stored bytes are invalid. */
  entries(): readonly Entry[] {
    return this.#runs.flatMap((run) => this.#entriesOf(run));
  }

  /** Returns the part for the beginning of a new segment: data that must survive the deletion of older segments. */
  head(): LogPart {
    return { group: this.group, at: this.end, hardState: this.hardState };
  }

  /** Returns the whole log as parts, so that the segments that contain it can be deleted. */
  copy(): readonly LogPart[] {
    const { group, start: base } = this;
    return [
      { group, base },
      ...this.#runs.map((run) => ({
        group,
        run: { first: run.first, last: run.last, term: run.term, packed: packEntries(this.#entriesOf(run)) },
      })),
    ];
  }
}

/**
 * Returns what `write` changes in the log; undefined if nothing. `stored` describes the rows on disk: only entries that
 * they include are trimmed.
 */
export function partOf(
  { group, replace, applied, truncateFrom, entries = [], hardState, trimTo }: GroupWrite,
  stored: AppliedState,
): LogPart | undefined {
  const first = entries[0];
  const last = entries.at(-1);
  if (replace !== true && truncateFrom === undefined && first === undefined && hardState === undefined)
    return undefined;
  entries.forEach((entry, at) => assert(entry.index === (first?.index ?? 0) + at, "appended entries are consecutive"));
  const part: { -readonly [Field in keyof LogPart]: LogPart[Field] } = { group };
  if (replace === true) {
    const { index, term } = present(applied, "a snapshot says what it has applied");
    part.base = { index, term };
    part.installs = true;
  }
  if (truncateFrom !== undefined) part.truncateFrom = truncateFrom;
  if (first !== undefined && last !== undefined)
    part.run = { first: first.index, last: last.index, term: last.term, packed: packEntries(entries) };
  if (hardState !== undefined) part.hardState = hardState;
  if (trimTo !== undefined && trimTo <= stored.index) part.trimTo = trimTo;
  return part;
}

function addEntries(entries: Entry[], packed: Uint8Array, first: number): void {
  const found = unpackEntries(packed, first);
  assert(found !== undefined && found.length > 0, "a run has the entries that it tells of");
  for (const entry of found) entries.push(entry);
}
