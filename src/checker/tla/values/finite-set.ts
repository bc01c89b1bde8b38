import { compare, equal, hashOf } from "./equality.ts";
import { Entry, find, insert, remove, visitEntries, type TrieNode } from "./hash-trie.ts";
import { hashInteger, mix } from "./hashing.ts";
import { SetValue, type Value } from "./value-kinds.ts";

/** Sets up to this size are arrays with linear search. */
const smallSize = 8;
const seed = 0x6a09e667;

/**
 * A set that stores its elements. Adding or finding an element takes O(1) on average. The elements are sorted on first
 * demand.
 */
export class FiniteSet extends SetValue {
  override readonly finite = true;
  override readonly size: number;
  /** The sum of the hashes of the elements, so that adding or removing one updates it in O(1). */
  readonly #sum: number;
  readonly #items: readonly Value[] | undefined;
  readonly #trie: TrieNode | undefined;
  #sorted: readonly Value[] | undefined;

  private constructor(size: number, sum: number, items: readonly Value[] | undefined, trie: TrieNode | undefined) {
    super();
    this.size = size;
    this.#sum = sum;
    this.#items = items;
    this.#trie = trie;
  }

  static readonly empty = new FiniteSet(0, 0, [], undefined);

  /** Makes a set. Duplicates count once. */
  static of(values: Iterable<Value>): FiniteSet {
    const builder = new FiniteSetBuilder();
    for (const value of values) builder.add(value);
    return builder.finish();
  }

  /** Makes a set from strictly increasing elements. The set keeps the array. */
  static ofSorted(sorted: readonly Value[]): FiniteSet {
    const set = FiniteSet.of(sorted);
    set.#sorted = sorted;
    return set;
  }

  /** Makes a set from parts that the builder has checked. */
  static assemble(
    size: number,
    sum: number,
    items: readonly Value[] | undefined,
    trie: TrieNode | undefined,
  ): FiniteSet {
    return size === 0 ? FiniteSet.empty : new FiniteSet(size, sum, items, trie);
  }

  override get hash(): number {
    return mix((this.#sum ^ seed) | 0);
  }

  override contains(value: Value): boolean {
    if (this.#items !== undefined) return contains(this.#items, value);
    return find(this.#trie, hashOf(value), value) !== undefined;
  }

  /** Returns the set with `value`, or this set if it contains `value`. */
  add(value: Value): FiniteSet {
    if (this.contains(value)) return this;
    const hash = hashOf(value);
    const sum = (this.#sum + mix(hash)) | 0;
    if (this.size === 0) return new FiniteSet(1, sum, [value], undefined);
    if (this.#items !== undefined && this.size < smallSize)
      return new FiniteSet(this.size + 1, sum, [...this.#items, value], undefined);
    return new FiniteSet(this.size + 1, sum, undefined, insert(this.#asTrie(), 0, new Entry(hash, value, value)));
  }

  /** Returns the set without `value`, or this set if it does not contain `value`. */
  without(value: Value): FiniteSet {
    if (!this.contains(value)) return this;
    if (this.size === 1) return FiniteSet.empty;
    const hash = hashOf(value);
    const sum = (this.#sum - mix(hash)) | 0;
    if (this.#items !== undefined)
      return new FiniteSet(
        this.size - 1,
        sum,
        this.#items.filter((item) => !equal(item, value)),
        undefined,
      );
    return new FiniteSet(this.size - 1, sum, undefined, remove(this.#trie, 0, hash, value));
  }

  /** Undefined for a small set. */
  get trie(): TrieNode | undefined {
    return this.#trie;
  }

  #asTrie(): TrieNode | undefined {
    if (this.#items === undefined) return this.#trie;
    let trie: TrieNode | undefined;
    const owner = {};
    for (const item of this.#items) trie = insert(trie, 0, new Entry(hashOf(item), item, item), owner);
    return trie;
  }

  /** Returns the elements in any order, without sorting. */
  override unordered(): readonly Value[] {
    if (this.#items !== undefined) return this.#items;
    if (this.#sorted !== undefined) return this.#sorted;
    const result: Value[] = [];
    visitEntries(this.#trie, (entry) => result.push(entry.key));
    return result;
  }

  /** Returns some elements without any work: all of a small set, and none of a large one. */
  examples(): readonly Value[] {
    return this.#items ?? [];
  }

  override elements(): readonly Value[] {
    this.#sorted ??= this.size <= 1 ? this.unordered() : [...this.unordered()].sort(compare);
    return this.#sorted;
  }
}

function contains(items: readonly Value[], value: Value): boolean {
  if (typeof value !== "object") return items.includes(value);
  for (let i = 0; i < items.length; i++) if (equal(items[i]!, value)) return true;
  return false;
}

/** Builds a new set element by element. */
export class FiniteSetBuilder {
  #size = 0;
  #sum = 0;
  #items: Value[] | undefined = [];
  #trie: TrieNode | undefined;
  readonly #owner = {};

  add(value: Value): void {
    if (this.#items !== undefined) {
      if (contains(this.#items, value)) return;
      this.#items.push(value);
      this.#sum = (this.#sum + mix(hashOf(value))) | 0;
      this.#size += 1;
      if (this.#size > smallSize) this.#grow(this.#items);
      return;
    }
    const hash = hashOf(value);
    if (find(this.#trie, hash, value) !== undefined) return;
    this.#trie = insert(this.#trie, 0, new Entry(hash, value, value), this.#owner);
    this.#sum = (this.#sum + mix(hash)) | 0;
    this.#size += 1;
  }

  #grow(items: readonly Value[]): void {
    for (const item of items) this.#trie = insert(this.#trie, 0, new Entry(hashOf(item), item, item), this.#owner);
    this.#items = undefined;
  }

  finish(): FiniteSet {
    return FiniteSet.assemble(this.#size, this.#sum, this.#items, this.#trie);
  }
}

/** Intervals of natural numbers below this limit are interned, together with their lists of elements. */
const sharedEnd = 64;
const sharedIntervals = Array.from<Interval | undefined>({ length: sharedEnd * sharedEnd });

/** The interval `low .. high`, not empty. The list of its elements is built on demand. */
export class Interval extends SetValue {
  override readonly finite = true;
  readonly low: number;
  readonly high: number;
  #all: readonly number[] | undefined;
  #sum: number | undefined;

  private constructor(low: number, high: number) {
    super();
    this.low = low;
    this.high = high;
  }

  /** Returns the integers from `low` to `high`, or the empty set if `low` is greater. */
  static of(low: number, high: number): SetValue {
    if (low > high) return FiniteSet.empty;
    if (low < 0 || high >= sharedEnd) return new Interval(low, high);
    return (sharedIntervals[low * sharedEnd + high] ??= new Interval(low, high));
  }

  override get size(): number {
    return this.high - this.low + 1;
  }

  override get hash(): number {
    if (this.#sum === undefined) {
      let sum = 0;
      for (let n = this.low; n <= this.high; n++) sum = (sum + mix(hashInteger(n))) | 0;
      this.#sum = sum;
    }
    return mix((this.#sum ^ seed) | 0);
  }

  override contains(value: Value): boolean {
    return typeof value === "number" && value >= this.low && value <= this.high;
  }

  override elements(): readonly Value[] {
    if (this.#all === undefined) {
      const all: number[] = [];
      for (let n = this.low; n <= this.high; n++) all.push(n);
      this.#all = all;
    }
    return this.#all;
  }

  /** A loop over an array is faster than one over a generator. */
  override iterate(): Iterable<Value> {
    return this.size <= sharedEnd ? this.elements() : this.#count();
  }

  *#count(): Iterable<Value> {
    for (let n = this.low; n <= this.high; n++) yield n;
  }
}

/** Returns `set` as a `FiniteSet`. */
export function enumerated(set: SetValue): FiniteSet {
  return set instanceof FiniteSet ? set : FiniteSet.ofSorted(set.elements());
}
