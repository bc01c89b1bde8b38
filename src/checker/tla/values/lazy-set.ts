import { isStrict } from "./equality.ts";
import { Fault } from "./fault.ts";
import { FiniteSet, Interval } from "./finite-set.ts";
import { settled } from "./lazy-function.ts";
import { functionOf, functionOver } from "./mapping.ts";
import { Sequence } from "./sequence.ts";
import { FunctionValue, ModelValue, SetValue, type Value } from "./value-kinds.ts";

/** Returns a random number in 0 .. `below` - 1. */
export type Chance = (below: number) => number;

/** A set whose size needs more bits would exhaust the memory. */
const mostBits = 24;

/** A set that is defined by a rule. It tests membership directly and is enumerated only on demand. */
export abstract class DescribedSet extends SetValue {
  #built: FiniteSet | undefined;

  /** Generates the elements in the order of `compare`, each once, unless `iterate` is overridden, too. */
  protected abstract generate(): Iterable<Value>;

  /** An upper bound of the size of a finite set. It is computed without an enumeration. */
  abstract get bound(): number;

  /** Whether the set has been enumerated. */
  get isBuilt(): boolean {
    return this.#built !== undefined;
  }

  #build(): FiniteSet {
    if (!this.finite) throw new Fault(`${this.describe()} cannot be enumerated`);
    if (this.#built !== undefined) return this.#built;
    if (isDrawable(this) && this.size > 2 ** mostBits)
      throw new Fault(`a set that has more than 2^${mostBits} elements cannot be kept in memory`);
    return (this.#built = FiniteSet.of(this.generate()));
  }

  abstract describe(): string;

  /** Returns a random element. Sets have this method if they know their size and can do it without an enumeration. */
  draw?(chance: Chance): Value;

  override get size(): number {
    return this.#build().size;
  }

  override get hash(): number {
    return this.#build().hash;
  }

  override elements(): readonly Value[] {
    return this.#build().elements();
  }

  override iterate(): Iterable<Value> {
    if (!this.finite) throw new Fault(`${this.describe()} cannot be enumerated`);
    return this.#built === undefined ? this.generate() : this.#built.elements();
  }
}

/** A set that cannot be enumerated, such as `Nat`. It equals only itself. */
export class RuleSet extends DescribedSet {
  override readonly finite = false;
  readonly #text: string;
  readonly #rule: (value: Value) => boolean;
  readonly #kind: "number" | "string" | undefined;

  /** `kind` is that of the elements. For TLC it is an error to ask whether another kind of value is in the set. */
  constructor(text: string, rule: (value: Value) => boolean, kind?: "number" | "string") {
    super();
    this.#text = text;
    this.#rule = rule;
    this.#kind = kind;
  }

  override contains(value: Value): boolean {
    if (this.#rule(value)) return true;
    const isComparable = this.#kind === undefined || typeof value === this.#kind || value instanceof ModelValue;
    if (isComparable || !isStrict()) return false;
    throw new Fault(`a value of another kind cannot be compared with the elements of ${this.#text}`);
  }

  override get bound(): number {
    return Number.POSITIVE_INFINITY;
  }

  override describe(): string {
    return this.#text;
  }

  protected override generate(): Iterable<Value> {
    return [];
  }
}

/** Returns an upper bound of the size of `set`, which must be finite, without an enumeration. */
export function boundOf(set: SetValue): number {
  return set instanceof DescribedSet ? set.bound : set.size;
}

/** Whether `drawFrom` needs no enumeration of `set`. */
export function isDrawable(set: SetValue): boolean {
  return set instanceof Interval || (set instanceof DescribedSet && set.finite && set.draw !== undefined);
}

/** Returns a random element of `set`, which must not be empty. */
export function drawFrom(set: SetValue, chance: Chance): Value {
  if (set instanceof Interval) return set.low + chance(set.size);
  return (set instanceof DescribedSet ? set.draw?.(chance) : undefined) ?? set.elements()[chance(set.size)]!;
}

/** The power set `SUBSET base`. Smaller subsets come first. */
export class PowerSet extends DescribedSet {
  readonly base: SetValue;

  constructor(base: SetValue) {
    super();
    this.base = base;
  }

  override get finite(): boolean {
    return this.base.finite;
  }

  override get size(): number {
    return 2 ** this.base.size;
  }

  override get bound(): number {
    return 2 ** boundOf(this.base);
  }

  override contains(value: Value): boolean {
    if (!(value instanceof SetValue)) return false;
    for (const element of value.iterate()) if (!this.base.contains(element)) return false;
    return true;
  }

  override draw(chance: Chance): Value {
    return FiniteSet.of(this.base.elements().filter(() => chance(2) === 0));
  }

  override describe(): string {
    return "the set of all subsets of a set without enumeration";
  }

  protected override *generate(): Iterable<Value> {
    const items = this.base.elements();
    for (let size = 0; size <= items.length; size++) yield* subsetsOfSize(items, size);
  }
}

/** Generates the subsets of `items` with `size` elements. `items` must be sorted; the subsets come in order. */
export function* subsetsOfSize(items: readonly Value[], size: number): Iterable<FiniteSet> {
  const chosen = Array.from({ length: size }, (_, index) => index);
  if (size > items.length) return;
  for (;;) {
    yield FiniteSet.ofSorted(chosen.map((index) => items[index]!));
    let index = size - 1;
    while (index >= 0 && chosen[index] === items.length - size + index) index -= 1;
    if (index < 0) return;
    chosen[index] = chosen[index]! + 1;
    for (let next = index + 1; next < size; next++) chosen[next] = chosen[next - 1]! + 1;
  }
}

/** Generates all ways to take one value from each of `sets`. The last position changes fastest. */
export function* combinations(sets: readonly SetValue[]): Iterable<Value[]> {
  const columns = sets.map((set) => set.elements());
  if (columns.some((column) => column.length === 0)) return;
  const indexes = columns.map(() => 0);
  for (;;) {
    yield indexes.map((position, index) => columns[index]![position]!);
    let digit = indexes.length - 1;
    while (digit >= 0 && indexes[digit] === columns[digit]!.length - 1) indexes[digit--] = 0;
    if (digit < 0) return;
    indexes[digit] = indexes[digit]! + 1;
  }
}

/** The set of functions `[domain -> range]`. */
export class FunctionSet extends DescribedSet {
  readonly from: SetValue;
  readonly to: SetValue;

  constructor(from: SetValue, to: SetValue) {
    super();
    this.from = from;
    this.to = to;
  }

  override get finite(): boolean {
    return this.from.finite && this.to.finite;
  }

  override get size(): number {
    return this.to.size ** this.from.size;
  }

  override get bound(): number {
    return Math.max(1, boundOf(this.to)) ** boundOf(this.from);
  }

  override contains(value: Value): boolean {
    if (!(value instanceof FunctionValue) || value.size !== this.from.size) return false;
    for (const key of this.from.iterate()) {
      const image = value.get(key);
      if (image === undefined || !this.to.contains(image)) return false;
    }
    return true;
  }

  override draw(chance: Chance): Value {
    const { from, to } = this;
    return functionOver(
      from,
      from.elements().map(() => drawFrom(to, chance)),
    );
  }

  override describe(): string {
    return "the set of functions between sets without enumeration";
  }

  protected override *generate(): Iterable<Value> {
    const { from, to } = this;
    for (const values of combinations(from.elements().map(() => to))) yield functionOver(from, values);
  }
}

/** A set whose elements combine one element of each of `sets`. */
abstract class CombinationSet extends DescribedSet {
  protected readonly sets: readonly SetValue[];

  constructor(sets: readonly SetValue[]) {
    super();
    this.sets = sets;
  }

  override get finite(): boolean {
    return this.sets.every((set) => set.finite);
  }

  override get size(): number {
    return this.sets.reduce((product, set) => product * set.size, 1);
  }

  override get bound(): number {
    return this.sets.reduce((product, set) => product * boundOf(set), 1);
  }
}

/** The set of records `[a : S, b : T]`. */
export class RecordSet extends CombinationSet {
  readonly #names: readonly string[];

  /** `names` must be sorted. */
  constructor(names: readonly string[], sets: readonly SetValue[]) {
    super(sets);
    this.#names = names;
  }

  override contains(value: Value): boolean {
    if (!(value instanceof FunctionValue) || value.size !== this.#names.length) return false;
    return this.#names.every((name, index) => {
      const field = value.get(name);
      return field !== undefined && this.sets[index]!.contains(field);
    });
  }

  override draw(chance: Chance): Value {
    return functionOf(
      this.#names,
      this.sets.map((set) => drawFrom(set, chance)),
    );
  }

  override describe(): string {
    return "a set of records with a field from a set without enumeration";
  }

  protected override *generate(): Iterable<Value> {
    for (const values of combinations(this.sets)) yield functionOf(this.#names, values);
  }
}

/** The Cartesian product `S \X T \X U`. */
export class ProductSet extends CombinationSet {
  override contains(value: Value): boolean {
    const whole = settled(value);
    if (!(whole instanceof Sequence) || whole.size !== this.sets.length) return false;
    return this.sets.every((set, index) => set.contains(whole.at(index)));
  }

  override draw(chance: Chance): Value {
    return Sequence.of(this.sets.map((set) => drawFrom(set, chance)));
  }

  override describe(): string {
    return "a product with a set without enumeration";
  }

  protected override *generate(): Iterable<Value> {
    for (const values of combinations(this.sets)) yield Sequence.of(values);
  }
}
