import { ChunkedList } from "./chunked-list.ts";
import { Interval } from "./finite-set.ts";
import { equal, hashOf, sameImages } from "./equality.ts";
import { hashInteger, hashPair, mix } from "./hashing.ts";
import { power, radix } from "./rolling-hash.ts";
import { addRun, longSize, type Run, sameRuns } from "./run-list.ts";
import { FunctionValue, type SetValue, type Value } from "./value-kinds.ts";

/** Sequences up to this size have their own array. */
const smallSize = 16;

/**
 * A sequence or tuple. A long one is a range of a list that it shares with the sequences from which it was made. Taking
 * a part and appending to the longest of them take O(1); appending to another one copies at most one chunk and the list
 * of chunks.
 */
export class Sequence extends FunctionValue {
  override readonly size: number;
  readonly #items: readonly Value[] | undefined;
  readonly #list: ChunkedList | undefined;
  readonly #start: number;
  #knownHash: number | undefined;

  private constructor(size: number, items: readonly Value[] | undefined, list: ChunkedList | undefined, start: number) {
    super();
    this.size = size;
    this.#items = items;
    this.#list = list;
    this.#start = start;
  }

  static readonly empty = new Sequence(0, [], undefined, 0);

  /** Makes a sequence that takes over the array `items`. The caller must not change it afterwards. */
  static of(items: readonly Value[]): Sequence {
    if (items.length === 0) return Sequence.empty;
    if (items.length <= smallSize) return new Sequence(items.length, items, undefined, 0);
    return new Sequence(items.length, undefined, ChunkedList.of(items), 0);
  }

  static ofRuns(runs: readonly Run[]): Sequence {
    const list = ChunkedList.ofRuns(runs);
    return list.length <= smallSize
      ? Sequence.of(list.slice(0, list.length))
      : new Sequence(list.length, undefined, list, 0);
  }

  /** Returns the longest runs of equal elements from `from` to `to`, counted from 1, both included. */
  runs(from = 1, to = this.size): readonly Run[] {
    if (this.#list !== undefined) return this.#list.runs(this.#start + from - 1, this.#start + to);
    const runs: Run[] = [];
    for (let at = from; at <= to; at++) addRun(runs, 1, this.at(at - 1));
    return runs;
  }

  override get hash(): number {
    this.#knownHash ??= hashPair(hashInteger(this.size), this.#rolling());
    return this.#knownHash;
  }

  #rolling(): number {
    const { size } = this;
    const items = this.#items;
    const list = this.#list;
    const start = this.#start;
    if (list !== undefined) {
      const whole = list.hashUpTo(start + size);
      return start === 0 ? whole : (whole - Math.imul(list.hashUpTo(start), power(size))) | 0;
    }
    let hash = 0;
    for (const item of items!) hash = (Math.imul(hash, radix) + mix(hashOf(item))) | 0;
    return hash;
  }

  /** Returns the element at `index`, which counts from 0 and must exist. */
  at(index: number): Value {
    return this.#items !== undefined ? this.#items[index]! : this.#list!.at(this.#start + index);
  }

  override get(key: Value): Value | undefined {
    if (typeof key !== "number" || key < 1 || key > this.size) return undefined;
    return this.at(key - 1);
  }

  append(value: Value): Sequence {
    const list = this.#list;
    const items = this.#items;
    if (list === undefined) return Sequence.of([...items!, value]);
    const end = this.#start + this.size;
    // If the same step is evaluated again, the element is already in the shared list.
    if (end < list.length && equal(list.at(end), value))
      return new Sequence(this.size + 1, undefined, list, this.#start);
    const own = end === list.length ? list : list.branch(end);
    own.push(value);
    return new Sequence(this.size + 1, undefined, own, this.#start);
  }

  /** Returns the elements `from` to `to`, counted from 1, both included. Both must be in the sequence. */
  slice(from: number, to: number): Sequence {
    const size = to - from + 1;
    if (size === this.size) return this;
    if (size <= 0) return Sequence.empty;
    if (this.#list === undefined) return Sequence.of(this.#items!.slice(from - 1, to));
    const start = this.#start + from - 1;
    // A short range, or one far into a long list, is copied. Otherwise it would keep elements in memory that nothing
    // uses.
    if (size <= smallSize || start > Math.max(1024, this.#list.length / 2))
      return size < longSize
        ? Sequence.of(this.#list.slice(start, start + size))
        : Sequence.ofRuns(this.runs(from, to));
    return new Sequence(size, undefined, this.#list, start);
  }

  concat(other: Sequence): Sequence {
    if (this.size === 0) return other;
    if (other.size >= longSize) return Sequence.ofRuns([...this.runs(), ...other.runs()]);
    if (this.#list === undefined) return Sequence.of([...this.#items!, ...other.toArray()]);
    return other.toArray().reduce((all: Sequence, item) => all.append(item), this);
  }

  override with(key: Value, value: Value): Sequence {
    const index = (key as number) - 1;
    if (this.at(index) === value) return this;
    if (this.#list !== undefined) {
      const end = this.#start + this.size;
      return new Sequence(this.size, undefined, this.#list.with(this.#start + index, value, end), this.#start);
    }
    const copy = [...this.#items!];
    copy[index] = value;
    return Sequence.of(copy);
  }

  /** Returns the elements in a new array that the caller may change. */
  toArray(): Value[] {
    return this.#items !== undefined ? [...this.#items] : this.#list!.slice(this.#start, this.#start + this.size);
  }

  override matches(other: FunctionValue): boolean {
    if (!(other instanceof Sequence)) return sameImages(this, other);
    if (this.#list !== undefined && this.#list === other.#list && this.#start === other.#start) return true;
    if (this.#list !== undefined && other.#list !== undefined && this.#start === 0 && other.#start === 0)
      return this.#list.agrees(other.#list, this.size);
    if (this.size >= longSize) return sameRuns(this.runs(), other.runs());
    for (let i = 0; i < this.size; i++) if (!equal(this.at(i), other.at(i))) return false;
    return true;
  }

  override domain(): SetValue {
    return Interval.of(1, this.size);
  }

  override keys(): readonly Value[] {
    return this.domain().elements();
  }
}
