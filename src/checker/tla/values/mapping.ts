import { compare, equal, hashOf, sameImages } from "./equality.ts";
import { FiniteSet } from "./finite-set.ts";
import { Entry, find, insert, remove, sameEntries, visitEntries, type TrieNode } from "./hash-trie.ts";
import { hashPair, interned } from "./hashing.ts";
import { Sequence } from "./sequence.ts";
import { FunctionValue, SetValue, type Value } from "./value-kinds.ts";

/** Functions over up to this many keys are stored as a shape and an array of values. */
const smallSize = 16;
/**
 * The same limit if the domain exists and its shape is shared, as for the servers of a run in which many joined and
 * left.
 */
const sharedSize = 64;
/** With more keys than this, a map finds the index of a key faster than a linear search. */
const searchedSize = 8;
/** Records with up to this many fields share their shape. */
export const mostFields = sharedSize;

const fieldNumbers = new Map<string, number>();
/** `Shape.fieldIndex` caches the indexes of fields with numbers below this one, and searches for the others. */
const mostNumbered = 512;
const noIndexes = new Uint8Array(mostNumbered);

/** Returns the number of a field that the text of a specification names; see `Shape.fieldIndex`. */
export function fieldNumber(name: string): number {
  if (!fieldNumbers.has(name)) fieldNumbers.set(name, fieldNumbers.size);
  return fieldNumbers.get(name)!;
}

/**
 * The domain of small functions. All functions over the same domain share it, such as those of a record type or over
 * the set of servers.
 */
export class Shape {
  readonly keys: readonly Value[];
  #hashes: readonly number[] | undefined;
  readonly #simple: boolean;
  #indexes: Map<Value, number> | undefined;
  #set: SetValue | undefined;

  /** By the number of a field: its index plus 2, or 0 if it is not known yet. */
  readonly #fields: Uint8Array;

  /** `keys` must be sorted. `isShared` is true for the shape of many records. */
  constructor(keys: readonly Value[], isShared = false) {
    this.keys = keys;
    this.#fields = isShared ? new Uint8Array(mostNumbered) : noIndexes;
    this.#simple = keys.every((key) => typeof key !== "object");
  }

  indexOf(key: Value): number {
    const { keys } = this;
    if (keys.length > searchedSize && this.#simple) return (this.#indexes ??= indexesOf(keys)).get(key) ?? -1;
    for (let i = 0; i < keys.length; i++) if (keys[i] === key) return i;
    if (this.#simple || typeof key !== "object") return -1;
    for (let i = 0; i < keys.length; i++) if (equal(keys[i]!, key)) return i;
    return -1;
  }

  /** Does the same as `indexOf` for a field. It needs no search, whichever shapes an expression meets. */
  fieldIndex(number: number, name: string): number {
    const known = this.#fields[number]!;
    return known > 0 ? known - 2 : this.#searchField(number, name);
  }

  #searchField(number: number, name: string): number {
    const index = this.indexOf(name);
    if (this.#fields !== noIndexes) this.#fields[number] = index + 2;
    return index;
  }

  entryHash(index: number, value: Value): number {
    this.#hashes ??= this.keys.map(hashOf);
    return hashPair(this.#hashes[index]!, hashOf(value));
  }

  domain(): SetValue {
    this.#set ??= FiniteSet.ofSorted(this.keys);
    return this.#set;
  }
}

const recordShapes = new Map<string, Shape>();

/** Returns the common shape of records with these fields, which must be sorted. Such records are compared faster. */
export function recordShape(names: readonly string[]): Shape {
  const key = JSON.stringify(names);
  let shape = recordShapes.get(key);
  if (shape === undefined) {
    // JSON objects that are used as tables have new keys each time, so the number of shapes is limited.
    if (recordShapes.size > 4096) recordShapes.clear();
    recordShapes.set(key, (shape = new Shape(names.map(interned), true)));
  }
  return shape;
}

function indexesOf(keys: readonly Value[]): Map<Value, number> {
  return new Map(keys.map((key, index) => [key, index]));
}

/** A function over a small domain. */
export class SmallFunction extends FunctionValue {
  readonly shape: Shape;
  readonly values: readonly Value[];
  #sum: number | undefined;

  constructor(shape: Shape, values: readonly Value[]) {
    super();
    this.shape = shape;
    this.values = values;
  }

  override get size(): number {
    return this.values.length;
  }

  override get hash(): number {
    if (this.#sum === undefined) {
      let sum = this.values.length;
      for (let i = 0; i < this.values.length; i++) sum = (sum + this.shape.entryHash(i, this.values[i]!)) | 0;
      this.#sum = sum;
    }
    return this.#sum;
  }

  override get(key: Value): Value | undefined {
    const index = this.shape.indexOf(key);
    return index < 0 ? undefined : this.values[index];
  }

  override with(key: Value, value: Value): FunctionValue {
    const index = this.shape.indexOf(key);
    if (this.values[index] === value) return this;
    const values = this.values.slice();
    values[index] = value;
    return new SmallFunction(this.shape, values);
  }

  override matches(other: FunctionValue): boolean {
    if (!(other instanceof SmallFunction) || other.shape !== this.shape) return sameImages(this, other);
    for (let i = 0; i < this.values.length; i++) if (!equal(this.values[i]!, other.values[i]!)) return false;
    return true;
  }

  override domain(): SetValue {
    return this.shape.domain();
  }

  override keys(): readonly Value[] {
    return this.shape.keys;
  }
}

/** A function over a large domain: a persistent map, so that changing or adding one key takes O(1) on average. */
export class LargeFunction extends FunctionValue {
  static readonly empty = new LargeFunction(0, 0, undefined, 0);
  override readonly size: number;
  override readonly hash: number;
  readonly trie: TrieNode | undefined;
  /** The number of keys that are integers in 1 .. size. If all are, the function is a sequence. */
  readonly within: number;
  #sorted: readonly Value[] | undefined;
  #set: SetValue | undefined;
  /** Caches the last lookup, because an expression often reads several fields of one entry. */
  #last: Entry | undefined;

  constructor(size: number, hash: number, trie: TrieNode | undefined, within: number) {
    super();
    this.size = size;
    this.hash = hash;
    this.trie = trie;
    this.within = within;
  }

  override get(key: Value): Value | undefined {
    if (this.#last?.key !== key) this.#last = find(this.trie, hashOf(key), key);
    return this.#last?.value;
  }

  /** `key` may be outside the domain, unless the result would be a sequence. */
  override with(key: Value, value: Value): LargeFunction {
    const keyHash = hashOf(key);
    const old = find(this.trie, keyHash, key);
    if (old?.value === value) return this;
    const entry = new Entry(keyHash, key, value);
    const trie = insert(this.trie, 0, entry);
    const added = hashPair(keyHash, hashOf(value));
    if (old === undefined)
      return new LargeFunction(this.size + 1, (this.hash + added + 1) | 0, trie, this.#withinAfter(key));
    const result = new LargeFunction(
      this.size,
      (this.hash + added - hashPair(keyHash, hashOf(old.value))) | 0,
      trie,
      this.within,
    );
    result.#sorted = this.#sorted;
    result.#set = this.#set;
    return result;
  }

  /** Returns the function without `key`. No key may be a number in 1 .. size. */
  without(key: Value): LargeFunction {
    const keyHash = hashOf(key);
    const old = find(this.trie, keyHash, key);
    if (old === undefined) return this;
    const hash = (this.hash - hashPair(keyHash, hashOf(old.value)) - 1) | 0;
    return new LargeFunction(this.size - 1, hash, remove(this.trie, 0, keyHash, key), 0);
  }

  #withinAfter(key: Value): number {
    const size = this.size + 1;
    const reached = key !== size && this.get(size) !== undefined ? 1 : 0;
    return this.within + reached + (isIn(key, size) ? 1 : 0);
  }

  override matches(other: FunctionValue): boolean {
    return other instanceof LargeFunction ? sameEntries(this.trie, other.trie) : sameImages(this, other);
  }

  override domain(): SetValue {
    this.#set ??= new DomainSet(this);
    return this.#set;
  }

  override keys(): readonly Value[] {
    if (this.#sorted === undefined) {
      const keys: Value[] = [];
      visitEntries(this.trie, (entry) => keys.push(entry.key));
      this.#sorted = keys.sort(compare);
    }
    return this.#sorted;
  }
}

/** The domain of a large function. Membership is tested in the function; the set of elements is built on demand. */
class DomainSet extends SetValue {
  override readonly finite = true;
  readonly #of: LargeFunction;
  #built: FiniteSet | undefined;

  constructor(of: LargeFunction) {
    super();
    this.#of = of;
  }

  get trie(): TrieNode | undefined {
    return this.#of.trie;
  }

  override get size(): number {
    return this.#of.size;
  }

  override get hash(): number {
    this.#built ??= FiniteSet.ofSorted(this.#of.keys());
    return this.#built.hash;
  }

  override contains(value: Value): boolean {
    return this.#of.get(value) !== undefined;
  }

  override elements(): readonly Value[] {
    return this.#of.keys();
  }
}

/** Returns the trie with the elements of a large set, or with the entries of a large function. */
export function trieOf(value: Value): TrieNode | undefined {
  const hasTrie = value instanceof FiniteSet || value instanceof DomainSet || value instanceof LargeFunction;
  return hasTrie ? value.trie : undefined;
}

function isIn(key: Value, size: number): boolean {
  return typeof key === "number" && key >= 1 && key <= size;
}

/** Returns the shape of functions over `domain`. It is cached in the set object. */
function shapeOf(domain: SetValue): Shape {
  domain.shape ??= new Shape(domain.elements());
  return domain.shape as Shape;
}

/** Several invariants ask for the images of the same function, before and after a step. */
const knownImages = new WeakMap<
  FunctionValue,
  { readonly keys: readonly Value[]; readonly images: readonly Value[] }
>();

/**
 * Returns the values of `f` at `keys`, in that order, or undefined if `f` is not a function or lacks a key. The caller
 * must not change the array.
 */
export function imagesAt(f: Value, keys: readonly Value[]): readonly Value[] | undefined {
  if (f instanceof SmallFunction && f.shape.keys === keys) return f.values;
  if (!(f instanceof FunctionValue)) return undefined;
  const known = knownImages.get(f);
  if (known?.keys === keys) return known.images;
  const images: Value[] = [];
  for (const key of keys) {
    const image = f.get(key);
    if (image === undefined) return undefined;
    images.push(image);
  }
  knownImages.set(f, { keys, images });
  return images;
}

function isUpTo(keys: readonly Value[]): boolean {
  for (let i = 0; i < keys.length; i++) if (keys[i] !== i + 1) return false;
  return true;
}

/** Makes a function over `domain`. `values` are in the order of the elements of the domain. */
export function functionOver(domain: SetValue, values: Value[]): FunctionValue {
  const keys = domain.elements();
  if (isUpTo(keys)) return Sequence.of(values);
  if (keys.length <= sharedSize) return new SmallFunction(shapeOf(domain), values);
  return largeFunction(keys, values);
}

/** Makes a function from strictly increasing `keys` to `values`. */
export function functionOf(keys: readonly Value[], values: Value[]): FunctionValue {
  if (isUpTo(keys)) return Sequence.of(values);
  return keys.length <= smallSize ? new SmallFunction(new Shape(keys), values) : largeFunction(keys, values);
}

function largeFunction(keys: readonly Value[], values: readonly Value[]): LargeFunction {
  let trie: TrieNode | undefined;
  let hash = keys.length;
  const owner = {};
  for (let i = 0; i < keys.length; i++) {
    const keyHash = hashOf(keys[i]!);
    trie = insert(trie, 0, new Entry(keyHash, keys[i]!, values[i]!), owner);
    hash = (hash + hashPair(keyHash, hashOf(values[i]!))) | 0;
  }
  const within = keys.reduce((count: number, key) => count + (isIn(key, keys.length) ? 1 : 0), 0);
  return new LargeFunction(keys.length, hash, trie, within);
}

/** Returns `f @@ g`. If both have a key, the value of f counts. */
export function merge(f: FunctionValue, g: FunctionValue): FunctionValue {
  if (f.size === 0) return g;
  if (g.size === 0) return f;
  if (g instanceof Sequence && f.size <= smallSize) {
    const grown = extended(g, f);
    if (grown !== undefined) return grown;
  }
  if (
    f instanceof Sequence &&
    f.size > smallSize &&
    g.size <= smallSize &&
    g.keys().every((key) => f.get(key) !== undefined)
  )
    return f;
  if (g instanceof LargeFunction && f.size <= smallSize) return addAll(g, f, true);
  if (f instanceof LargeFunction && g.size <= smallSize) return addAll(f, g, false);
  const builder = FiniteSet.of([...f.keys(), ...g.keys()]);
  return functionOver(
    builder,
    builder.elements().map((key) => f.get(key) ?? g.get(key)!),
  );
}

function addAll(large: LargeFunction, small: FunctionValue, overwrite: boolean): FunctionValue {
  let result = large;
  for (const key of small.keys())
    if (overwrite || result.get(key) === undefined) result = result.with(key, small.get(key)!);
  return result.within < result.size ? result : Sequence.of(result.keys().map((key) => result.get(key)!));
}

/**
 * Returns `small @@ s` if the result is a sequence, that is, if s has the keys or they directly follow it. Otherwise
 * undefined.
 */
function extended(s: Sequence, small: FunctionValue): Sequence | undefined {
  let result = s;
  for (const key of small.keys()) {
    if (key === result.size + 1) result = result.append(small.get(key)!);
    else if (result.get(key) !== undefined) result = result.with(key, small.get(key)!);
    else return undefined;
  }
  return result;
}

/** Returns the function restricted to the keys that `keep` accepts. */
export function restrict(f: FunctionValue, keep: (key: Value) => boolean): FunctionValue {
  const keys = f.keys().filter(keep);
  return keys.length === f.size
    ? f
    : functionOf(
        keys,
        keys.map((key) => f.get(key)!),
      );
}

/** Makes a record with these fields. */
export function recordOf(fields: Readonly<Record<string, Value>>): FunctionValue {
  const keys = Object.keys(fields).sort();
  return functionOf(
    keys,
    keys.map((key) => fields[key]!),
  );
}

/** Whether `f` is a record: a function over strings that is not empty. */
export function isRecord(f: FunctionValue): boolean {
  return f.size > 0 && !(f instanceof Sequence) && f.keys().every((key) => typeof key === "string");
}
