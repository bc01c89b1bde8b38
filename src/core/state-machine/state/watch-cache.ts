/**
 * The latest changes of keys, entry by entry, for watchers. The watch cache exists only in memory: after a start or a
 * snapshot, a node has no earlier changes. It is limited in entries and bytes. The oldest changes are dropped first,
 * and a reader who asks for them gets an error. Readers store only an index, so they cannot make the cache grow.
 */

import { assert } from "../../../base/assert.ts";
import { IntervalMap } from "../../../base/interval-map.ts";
import type { Write } from "../model/decision.ts";
import type { KvRecord } from "../model/records.ts";
import { Ring } from "../tables/ring.ts";
import { recordOf, UnreadRecord, valueSize } from "../tables/unread-value.ts";

export interface WatchCacheLimits {
  /** Maximum number of entries that changed keys. */
  readonly entries: number;
  /** Approximate limit of the memory for them, in bytes. */
  readonly bytes: number;
}

/**
 * For values of all sizes, this is more than the log keeps for a follower that is away. So when a node must take a
 * snapshot, its watchers can continue at another node.
 */
export const defaultWatchCacheLimits: WatchCacheLimits = { entries: 65_536, bytes: 14 * 1024 * 1024 };

/** The change that one entry made to one key. */
export interface KeyChange {
  readonly key: string;
  /** Null if the key was deleted. */
  readonly record: KvRecord | null;
  /** Version of the record, or the last version of a deleted one. */
  readonly version: number;
}

/** All changes that one entry made. They are never separated. */
export interface EntryChanges {
  readonly index: number;
  readonly changes: readonly KeyChange[];
}

export interface WatchCachePage {
  readonly entries: readonly EntryChanges[];
  /** The page covers all changes up to this index. */
  readonly reached: number;
  readonly more: boolean;
}

/** The writes of an entry that changed several keys or deleted one. */
interface Several {
  readonly writes: readonly Write[];
}

/** Memory of a change in addition to its texts, as measured on the heap. */
const changeBytes = 160;

export class WatchCache {
  #limits: WatchCacheLimits;
  /**
   * There is a queue for each field instead of one queue of objects, because otherwise each put would leave an object
   * that lives long. For a value that is in a log run, this queue has `""` and `#runs` has the run.
   */
  #sources = new Ring<string | Several>("");
  #runs = new IntervalMap<Buffer>();
  #indexes = new Ring(0);
  /**
   * For an entry that put one key, which is the usual case, the following queues and the source contain the fields of
   * the record.
   */
  #keys = new Ring("");
  #versions = new Ring(0);
  #createdIndexes = new Ring(0);
  /** Position of a value in its run, or 0 and 0 for a value that is a string. */
  #starts = new Ring(0);
  #ends = new Ring(0);
  #bytes = 0;
  #floor: number;
  #reached: number;

  constructor(limits: WatchCacheLimits, appliedIndex: number) {
    this.#limits = limits;
    this.#floor = appliedIndex;
    this.#reached = appliedIndex;
  }

  /** Changes of entries up to this index are not available. Readers must begin here or later. It only grows. */
  get floor(): number {
    return this.#floor;
  }

  /** Index of the last entry that was applied. */
  get reached(): number {
    return this.#reached;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Changes the limits. Drops the oldest changes that exceed them. */
  limitTo(limits: WatchCacheLimits): void {
    this.#limits = limits;
    while (this.#sources.length > limits.entries || this.#bytes > limits.bytes) this.#dropOldest();
  }

  /** Adds the writes of an entry. Call it in the order of the log. */
  append(index: number, writes: readonly Write[]): void {
    assert(index > this.#reached, "entries are applied in the order of the log, each once");
    this.#reached = index;
    const [only] = writes;
    if (writes.length === 1 && only?.table === "kv" && only.record?.changedIndex === index)
      return this.#keepPut(only.record);
    const bytes = bytesOf(writes);
    if (bytes > 0) this.#keep({ writes }, "", bytes, index, 0, 0, 0, 0);
  }

  #keepPut(record: KvRecord): void {
    const { key, version, createdIndex, changedIndex } = record;
    const bytes = changeBytes + key.length + valueSize(record);
    if (!(record instanceof UnreadRecord))
      return this.#keep(record.value, key, bytes, changedIndex, version, createdIndex, 0, 0);
    this.#runs.add(changedIndex, record.run);
    this.#keep("", key, bytes, changedIndex, version, createdIndex, record.start, record.end);
  }

  #keep(
    source: string | Several,
    key: string,
    bytes: number,
    index: number,
    version: number,
    createdIndex: number,
    start: number,
    end: number,
  ): void {
    // Drop the oldest entry first: a push to a full queue would double its size.
    if (this.#sources.length === this.#limits.entries) this.#dropOldest();
    this.#sources.push(source);
    this.#keys.push(key);
    this.#indexes.push(index);
    this.#versions.push(version);
    this.#createdIndexes.push(createdIndex);
    this.#starts.push(start);
    this.#ends.push(end);
    this.#bytes += bytes;
    while (this.#bytes > this.#limits.bytes) this.#dropOldest();
  }

  /** Clears the cache after a snapshot has replaced the state. */
  restart(appliedIndex: number): void {
    this.#sources = new Ring<string | Several>("");
    this.#runs = new IntervalMap();
    this.#keys = new Ring("");
    this.#indexes = new Ring(0);
    this.#versions = new Ring(0);
    this.#createdIndexes = new Ring(0);
    this.#starts = new Ring(0);
    this.#ends = new Ring(0);
    this.#bytes = 0;
    this.#floor = appliedIndex;
    this.#reached = appliedIndex;
  }

  /**
   * Returns the changes under `prefix` by entries after `since`, which must not be below the floor. Examines at most
   * `limit` entries, and stops after the entry with which the page reaches `bytes`.
   */
  after(since: number, prefix: string, limit: number, bytes: number): WatchCachePage {
    assert(since >= this.floor, "what is not known cannot be read");
    const entries: EntryChanges[] = [];
    const end = this.#sources.length;
    let at = this.#positionAfter(since);
    let remainingBytes = bytes;
    for (let looked = 0; at < end && looked < limit && remainingBytes > 0; at += 1, looked += 1) {
      const changes = this.#changesAt(at, prefix);
      if (changes.length === 0) continue;
      entries.push({ index: this.#indexes.at(at), changes });
      remainingBytes -= this.#bytesAt(at);
    }
    const more = at < end;
    return { entries, reached: more ? this.#indexes.at(at - 1) : Math.max(since, this.#reached), more };
  }

  #dropOldest(): void {
    this.#floor = this.#indexes.at(0);
    this.#runs.forgetBelow(this.#floor + 1);
    this.#bytes -= this.#bytesAt(0);
    this.#sources.shift();
    this.#keys.shift();
    this.#indexes.shift();
    this.#versions.shift();
    this.#createdIndexes.shift();
    this.#starts.shift();
    this.#ends.shift();
  }

  #bytesAt(position: number): number {
    const source = this.#sources.at(position);
    if (typeof source === "object") return bytesOf(source.writes);
    return (
      changeBytes + this.#keys.at(position).length + source.length + this.#ends.at(position) - this.#starts.at(position)
    );
  }

  #changesAt(position: number, prefix: string): readonly KeyChange[] {
    const source = this.#sources.at(position);
    if (typeof source === "object") return changesIn(source.writes, prefix);
    const key = this.#keys.at(position);
    if (!key.startsWith(prefix)) return [];
    const index = this.#indexes.at(position);
    const version = this.#versions.at(position);
    const end = this.#ends.at(position);
    const record = recordOf(
      key,
      version,
      this.#createdIndexes.at(position),
      index,
      end === 0 ? source : this.#runs.at(index),
      this.#starts.at(position),
      end,
    );
    return [{ key, record, version }];
  }

  /** Returns the position of the first entry after `since`. */
  #positionAfter(since: number): number {
    let low = 0;
    let high = this.#sources.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#indexes.at(middle) <= since) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function bytesOf(writes: readonly Write[]): number {
  let bytes = 0;
  for (const { table, key, record } of writes) {
    if (table === "kv") bytes += changeBytes + key.length + (record === null ? 0 : valueSize(record));
  }
  return bytes;
}

function changesIn(writes: readonly Write[], prefix: string): readonly KeyChange[] {
  const changes: KeyChange[] = [];
  for (const write of writes) {
    if (write.table !== "kv" || !write.key.startsWith(prefix)) continue;
    const { key, record, formerVersion } = write;
    changes.push({ key, record, version: record?.version ?? formerVersion });
  }
  return changes;
}
