import { equal } from "./equality.ts";
import { enumerated, FiniteSet, FiniteSetBuilder } from "./finite-set.ts";
import { boundOf, DescribedSet, PowerSet } from "./lazy-set.ts";
import { SetValue, type Value } from "./value-kinds.ts";

/** A set with more elements than this is not enumerated for a union, an intersection, a difference or a filter. */
const mostEager = 1_000;

/** Whether `set` is infinite, or so large that it is better used as a membership test. */
export function isVast(value: Value): value is DescribedSet {
  return value instanceof DescribedSet && !value.isBuilt && (!value.finite || value.bound > mostEager);
}

/** Whether `value` is a set whose elements have not been enumerated so far. */
function isOpen(value: Value): value is DescribedSet {
  return value instanceof DescribedSet && !value.isBuilt;
}

/**
 * A set of which some elements are sets that are not enumerated. Its hash needs their enumeration, so it is a list as
 * long as nothing asks for the hash.
 */
class SetOfOpenSets extends DescribedSet {
  override readonly finite = true;
  readonly #items: readonly Value[];

  constructor(items: readonly Value[]) {
    super();
    this.#items = items;
  }

  override get bound(): number {
    return this.#items.length;
  }

  override contains(value: Value): boolean {
    return this.#items.some((item) => equal(item, value));
  }

  override describe(): string {
    return "a set of sets without enumeration";
  }

  protected override generate(): Iterable<Value> {
    return this.#items;
  }

  override iterate(): Iterable<Value> {
    return this.elements();
  }

  override unordered(): Iterable<Value> {
    return this.#items;
  }
}

/** Returns the set of these elements. */
export function setOf(elements: readonly Value[]): SetValue {
  return elements.some(isOpen) ? new SetOfOpenSets(elements) : FiniteSet.of(elements);
}

/** Collects the elements of a set. */
export class SetBuilder {
  readonly #elements = new FiniteSetBuilder();
  #open: DescribedSet[] | undefined;

  add(value: Value): void {
    if (isOpen(value)) (this.#open ??= []).push(value);
    else this.#elements.add(value);
  }

  finish(): SetValue {
    const elements = this.#elements.finish();
    return this.#open === undefined ? elements : new SetOfOpenSets([...elements.unordered(), ...this.#open]);
  }
}

/** The union of some sets, of which at least one is not enumerated. */
class LazyUnion extends DescribedSet {
  readonly #parts: readonly SetValue[];

  constructor(parts: readonly SetValue[]) {
    super();
    this.#parts = parts;
  }

  override get finite(): boolean {
    return this.#parts.every((part) => part.finite);
  }

  override get bound(): number {
    return this.#parts.reduce((sum, part) => sum + boundOf(part), 0);
  }

  override contains(value: Value): boolean {
    return this.#parts.some((part) => part.contains(value));
  }

  override describe(): string {
    return "a union with a set without enumeration";
  }

  protected override *generate(): Iterable<Value> {
    yield* this.unordered();
  }

  override iterate(): Iterable<Value> {
    return this.elements();
  }

  override *unordered(): Iterable<Value> {
    for (const part of this.#parts) yield* part.unordered();
  }

  override get isEmpty(): boolean {
    return this.#parts.every((part) => part.isEmpty);
  }
}

/** The elements of a vast set for which a test is true. */
export class LazyFilter extends DescribedSet {
  readonly #from: DescribedSet;
  readonly #keep: (value: Value) => boolean;
  readonly #text: string;

  constructor(from: DescribedSet, keep: (value: Value) => boolean, text: string) {
    super();
    this.#from = from;
    this.#keep = keep;
    this.#text = text;
  }

  override get finite(): boolean {
    return this.#from.finite;
  }

  override get bound(): number {
    return this.#from.bound;
  }

  override contains(value: Value): boolean {
    return this.#from.contains(value) && this.#keep(value);
  }

  override describe(): string {
    return this.#text;
  }

  protected override *generate(): Iterable<Value> {
    for (const value of this.#from.iterate()) if (this.#keep(value)) yield value;
  }

  override get isEmpty(): boolean {
    if (!this.finite) return false;
    const { done } = this.iterate()[Symbol.iterator]().next();
    return done === true;
  }
}

/** Returns `UNION sets`. It enumerates no set that is not enumerated already. */
export function unionOfAll(sets: Iterable<SetValue>): SetValue {
  const members = new FiniteSetBuilder();
  const open: SetValue[] = [];
  for (const set of sets) {
    if (isOpen(set)) open.push(set);
    else for (const member of set.unordered()) members.add(member);
  }
  const known = members.finish();
  if (open.length === 0) return known;
  if (known.size > 0) open.unshift(known);
  return open.length === 1 ? open[0]! : new LazyUnion(open);
}

/** Returns `S \cup T`. The result is a membership test if one of the sets is vast. */
export function union(a: SetValue, b: SetValue): SetValue {
  return isVast(a) || isVast(b) ? new LazyUnion([a, b]) : addAll(a, b);
}

function addAll(a: SetValue, b: SetValue): SetValue {
  if (b.size === 0) return a;
  if (a.size === 0) return b;
  const large = enumerated(a.size >= b.size ? a : b);
  const small = a.size >= b.size ? b : a;
  let result = large;
  if (small.size > 4 && small.size > large.size / 4)
    return FiniteSet.of([...large.unordered(), ...enumerated(small).unordered()]);
  for (const element of small.iterate()) result = result.add(element);
  return result === large && small === b && a instanceof FiniteSet ? a : result;
}

/** Returns the elements of `a` for which `keep` is true, or `a` itself if that is all of them. */
export function filterSet(a: SetValue, keep: (value: Value) => boolean): SetValue {
  const from = a instanceof FiniteSet ? a.unordered() : a.elements();
  const kept = from.filter(keep);
  return kept.length === from.length ? a : FiniteSet.of(kept);
}

/** Returns `S \cap T`. */
export function intersection(a: SetValue, b: SetValue): SetValue {
  if (!isVast(a)) return filterSet(a, (value) => b.contains(value));
  if (!isVast(b)) return filterSet(b, (value) => a.contains(value));
  const [from, other] = a.finite || !b.finite ? [a, b] : [b, a];
  return new LazyFilter(from, (value) => other.contains(value), "an intersection of sets without enumeration");
}

/** Returns `S \ T`. */
export function difference(a: SetValue, b: SetValue): SetValue {
  if (isVast(a)) return new LazyFilter(a, (value) => !b.contains(value), "a difference of sets without enumeration");
  if (a instanceof FiniteSet && !isVast(b) && b.size <= 4) {
    let result = a;
    for (const element of b.iterate()) result = result.without(element);
    return result;
  }
  return filterSet(a, (value) => !b.contains(value));
}

/** Whether `S \subseteq T`. */
export function isSubset(a: SetValue, b: SetValue): boolean {
  if (a === b) return true;
  if (a instanceof PowerSet && b instanceof PowerSet) return isSubset(a.base, b.base);
  for (const element of a.iterate()) if (!b.contains(element)) return false;
  return true;
}
