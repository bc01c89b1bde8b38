/**
 * The Raft log in memory. Its beginning may have been trimmed: `startIndex` and `startTerm` describe the last entry
 * that was removed. Invariant: entries are consecutive, and their terms never decrease.
 *
 * The log stores the position of each entry in arrays of numbers, and creates `Entry` objects on demand. Entries stay
 * here for seconds; as objects they were a third of the garbage collector's work.
 */

import { assert, present } from "../../base/assert.ts";
import { Entry, kindOf } from "../../base/entry.ts";
import { IntervalMap } from "../../base/interval-map.ts";

export class RaftLog {
  #startIndex: number;
  #startTerm: number;
  #lastTerm: number;
  readonly #terms = new IntervalMap<number>();
  readonly #runs = new IntervalMap<Buffer>();
  /** Position of each entry in its buffer. */
  #offsets: number[] = [];
  /** Total size of all entries since the log was created, up to and including each entry. */
  #ends: number[] = [];
  /** The same total up to the last trimmed entry. */
  #startEnd = 0;
  /** The entries that were sent last. Most followers get the same ones. */
  #latest: readonly Entry[] = [];

  constructor(startIndex: number, startTerm: number, entries: readonly Entry[]) {
    this.#startIndex = startIndex;
    this.#startTerm = startTerm;
    this.#lastTerm = startTerm;
    this.append(entries);
  }

  /** Index of the last entry that was trimmed; 0 if none was. */
  get startIndex(): number {
    return this.#startIndex;
  }

  get lastIndex(): number {
    return this.#startIndex + this.#offsets.length;
  }

  /** Size of the entries in memory. */
  get bytes(): number {
    return this.#endOf(this.lastIndex) - this.#startEnd;
  }

  get lastTerm(): number {
    return this.#lastTerm;
  }

  /** Term of the entry at `index`; undefined if it was trimmed or does not exist. */
  termAt(index: number): number | undefined {
    if (index === this.#startIndex) return this.#startTerm;
    return index < this.#startIndex || index > this.lastIndex ? undefined : this.#terms.at(index);
  }

  entryAt(index: number): Entry | undefined {
    return index > this.#startIndex && index <= this.lastIndex ? this.#entry(index) : undefined;
  }

  /** Returns the entries from `from` to `to`, both included. */
  slice(from: number, to: number): readonly Entry[] {
    assert(from > this.#startIndex && to <= this.lastIndex, "a slice lies within the log");
    const entries: Entry[] = [];
    for (let index = from; index <= to; index += 1) entries.push(this.#entry(index));
    return entries;
  }

  /** Returns entries from `from` on: at least one if it exists, and as many as fit in `maxBytes` and `maxEntries`. */
  sliceBytes(from: number, maxBytes: number, maxEntries: number): readonly Entry[] {
    const before = this.#endOf(from - 1);
    let to = from - 1;
    while (to < this.lastIndex && to - from + 1 < maxEntries) {
      if (to >= from && this.#endOf(to + 1) - before > maxBytes) break;
      to += 1;
    }
    if (to < from) return [];
    if (this.#latest[0]?.index !== from || this.#latest.at(-1)?.index !== to) this.#latest = this.slice(from, to);
    return this.#latest;
  }

  /** Returns the lowest index after which the log contains at most `maxBytes`. */
  indexBefore(maxBytes: number): number {
    const enough = this.#endOf(this.lastIndex) - maxBytes;
    let low = this.#startIndex;
    let high = this.lastIndex;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#endOf(middle) >= enough) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { index, term } = entry;
      assert(index === this.lastIndex + 1, "an entry is appended at the end of the log");
      assert(term >= this.#lastTerm, "terms in the log never fall");
      this.#lastTerm = term;
      this.#terms.add(index, term);
      this.#runs.add(index, entry.run);
      this.#ends.push(this.#endOf(index - 1) + entry.size);
      this.#offsets.push(entry.offset);
    }
  }

  /** Removes the entry at `index` and all after it. */
  truncateFrom(index: number): void {
    assert(index > this.#startIndex, "what was trimmed is committed and cannot be truncated");
    const left = Math.min(index - this.#startIndex - 1, this.#offsets.length);
    this.#offsets.length = left;
    this.#ends.length = left;
    this.#cutBehind(this.lastIndex);
  }

  /** Removes the entries up to and including `index` from memory. */
  trimTo(index: number): void {
    if (index <= this.#startIndex) return;
    const term = present(this.termAt(index), "only entries that are there can be trimmed");
    this.#startEnd = this.#endOf(index);
    this.#offsets.splice(0, index - this.#startIndex);
    this.#ends.splice(0, index - this.#startIndex);
    this.#startIndex = index;
    this.#startTerm = term;
    this.#terms.forgetBelow(index + 1);
    this.#runs.forgetBelow(index + 1);
  }

  /** Resets the log after a snapshot: it is empty and continues after (index, term). */
  reset(index: number, term: number): void {
    this.#startIndex = index;
    this.#startTerm = term;
    this.#offsets = [];
    this.#ends = [];
    this.#startEnd = 0;
    this.#cutBehind(0);
  }

  /** True when a log that ends with (index, term) is at least as up to date as this one (5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  #cutBehind(index: number): void {
    this.#latest = [];
    this.#terms.cutFrom(index + 1);
    this.#runs.cutFrom(index + 1);
    this.#lastTerm = this.termAt(this.lastIndex) as number;
  }

  #entry(index: number): Entry {
    const run = this.#runs.at(index);
    const offset = this.#offsets[index - this.#startIndex - 1] as number;
    return new Entry(
      index,
      this.#terms.at(index),
      kindOf(run, offset),
      run,
      offset,
      this.#endOf(index) - this.#endOf(index - 1),
    );
  }

  #endOf(index: number): number {
    return index <= this.#startIndex ? this.#startEnd : (this.#ends[index - this.#startIndex - 1] as number);
  }
}
