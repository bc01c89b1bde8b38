/**
 * The operations that generated code calls. Where an expression has no value, they throw without saying why, because
 * the interpreter then repeats the evaluation.
 */

import { cells, type Registers } from "../compile/registers.ts";
import { isLongInterval } from "../compile/stretches.ts";
import { equal } from "../values/equality.ts";
import { Fault } from "../values/fault.ts";
import { FiniteSet, Interval } from "../values/finite-set.ts";
import { checkComparable } from "../values/kinds.ts";
import { settled } from "../values/lazy-function.ts";
import { boundOf, DescribedSet } from "../values/lazy-set.ts";
import { functionOver, type Shape, SmallFunction } from "../values/mapping.ts";
import { Sequence } from "../values/sequence.ts";
import { filterSet, isVast, SetBuilder, setOf } from "../values/set-algebra.ts";
import { FunctionValue, SetValue, type Value } from "../values/value-kinds.ts";
import { canonical } from "./canonical.ts";

/** One shared error object, because creating an error captures a stack trace. */
const givenUp = new Fault("generated code has no value for this expression");

export function giveUp(): never {
  throw givenUp;
}

export function truth(value: Value): boolean {
  return value === true || (value !== false && giveUp());
}

export function asSet(value: Value): SetValue {
  return value instanceof SetValue ? value : giveUp();
}

export function asFunction(value: Value): FunctionValue {
  return value instanceof FunctionValue ? value : giveUp();
}

export function isEqual(a: Value, b: Value): boolean {
  if (typeof a === "number" && typeof b === "number") return a === b;
  return typeof a === "string" && typeof b === "string" ? a === b : isEqualComposite(a, b);
}

function isEqualComposite(a: Value, b: Value): boolean {
  if (equal(a, b)) return true;
  checkComparable(a, b);
  return false;
}

export function isText(value: Value, text: string): boolean {
  return typeof value === "string" ? value === text : isEqualComposite(value, text);
}

export function isBetween(value: Value, low: Value, high: Value): boolean {
  if (typeof low !== "number" || typeof high !== "number") giveUp();
  return typeof value === "number" && value >= low && value <= high;
}

export function isIn(value: Value, set: Value): boolean {
  return asSet(set).contains(value);
}

/** A constant set. It finds a string by the hash that V8 keeps with the string, and computes none. */
export class Members {
  readonly #set: SetValue;
  readonly #elements: ReadonlySet<Value> | undefined;

  constructor(set: Value) {
    this.#set = asSet(set);
    this.#elements = set instanceof FiniteSet ? new Set(set.unordered()) : undefined;
  }

  has(value: Value): boolean {
    const elements = typeof value === "string" ? this.#elements : undefined;
    return elements === undefined ? this.#set.contains(value) : elements.has(value);
  }
}

export function isInDifference(value: Value, from: Value, without: Value): boolean {
  const others = asSet(without);
  return asSet(from).contains(value) && !others.contains(value);
}

/** Whether the set has fewer elements than `limit`, as far as that is known without its enumeration. */
export function isFew(set: SetValue, limit: number): boolean {
  return !(set instanceof DescribedSet) && set.size < limit;
}

/** Returns the index of the arm of a CASE whose tests compare one value with strings. */
export function armOf(numbers: ReadonlyMap<string, number>, value: Value): number {
  return typeof value === "string" ? (numbers.get(value) ?? -1) : giveUp();
}

export function isKey(key: Value, f: Value): boolean {
  return f instanceof SmallFunction ? f.shape.indexOf(key) >= 0 : asFunction(f).domain().contains(key);
}

export function image(f: Value, key: Value): Value {
  if (!(f instanceof SmallFunction)) return asFunction(f).get(key) ?? giveUp();
  const index = f.shape.indexOf(key);
  return index < 0 ? giveUp() : f.values[index]!;
}

export function length(value: Value, otherwise: (value: Value) => Value): Value {
  return value instanceof Sequence ? value.size : otherwise(value);
}

/** `number` is that of the field's name; see `Shape.fieldIndex`. */
export function field(record: Value, number: number, name: string): Value {
  if (!(record instanceof SmallFunction)) return image(record, name);
  const index = record.shape.fieldIndex(number, name);
  return index < 0 ? giveUp() : record.values[index]!;
}

export function hasField(record: Value, number: number, name: string): boolean {
  return record instanceof SmallFunction ? record.shape.fieldIndex(number, name) >= 0 : isKey(name, record);
}

/** The records that one expression makes. The same one is often made several times in a row, and is then reused. */
export class Records {
  readonly #shape: Shape;
  #last: SmallFunction | undefined;

  constructor(shape: Shape) {
    this.#shape = shape;
  }

  of(values: readonly Value[]): Value {
    const last = this.#last;
    let same = 0;
    if (last !== undefined) while (same < values.length && values[same] === last.values[same]) same++;
    return same === values.length ? last! : (this.#last = new SmallFunction(this.#shape, values));
  }
}

export function singleton(element: Value): Value {
  return element instanceof SetValue ? setOf([element]) : FiniteSet.empty.add(element);
}

/** Returns `f` with `value` in place of `old` at `key`. */
export function replaced(f: FunctionValue, key: Value, old: Value, value: Value): Value {
  return value === old ? f : f.with(key, canonical(value));
}

/** Falls back to the interpreter for a long interval, because only the interpreter has a fast path for it. */
function leaveLong(set: SetValue): void {
  if (isLongInterval(set)) giveUp();
}

/** Visits the elements in the same order as the interpreter, so that both meet the same errors. */
export function every(set: SetValue, test: (element: Value) => boolean): boolean {
  if (set instanceof FiniteSet) {
    const items = set.unordered();
    for (let i = 0; i < items.length; i++) if (!test(items[i]!)) return false;
  } else if (set instanceof Interval) {
    leaveLong(set);
    for (let n = set.low; n <= set.high; n++) if (!test(n)) return false;
  } else {
    for (const element of set.unordered()) if (!test(element)) return false;
  }
  return true;
}

export function chosen(set: SetValue, test: (element: Value) => boolean): Value {
  for (const element of set.iterate()) if (test(element)) return element;
  return giveUp();
}

export function filtered(set: SetValue, keep: (element: Value) => boolean): SetValue {
  if (isVast(set)) giveUp();
  leaveLong(set);
  return set === FiniteSet.empty ? set : filterSet(set, keep);
}

export function mapped(set: SetValue, valueOf: (element: Value) => Value): SetValue {
  if (set === FiniteSet.empty) return set;
  const builder = new SetBuilder();
  every(set, (element) => (builder.add(valueOf(element)), true));
  return builder.finish();
}

export function tabulated(domain: SetValue, valueOf: (element: Value) => Value): Value {
  leaveLong(domain);
  const keys = domain.finite ? domain.elements() : giveUp();
  const values = cells<Value>(keys.length);
  for (let i = 0; i < keys.length; i++) values[i] = valueOf(keys[i]!);
  return functionOver(domain, values);
}

/** `x' = value`: assigns the variable, or compares if it has a value. */
export function assign({ next }: Registers, index: number, value: Value): boolean {
  const known = next[index];
  if (known !== undefined) return isEqual(known, settled(value));
  next[index] = settled(value);
  return true;
}

/** `UNCHANGED` of these variables. */
export function keep({ now, next }: Registers, indexes: readonly number[]): boolean {
  for (let i = 0; i < indexes.length; i++) {
    const index = indexes[i]!;
    const known = next[index];
    if (known === undefined) next[index] = now[index];
    else if (!equal(known, now[index]!)) return false;
  }
  return true;
}

/** Of a larger set, the interpreter may have to try only the element that a line has logged. */
const mostBranches = 100_000;

export function branchesOf(value: Value): Iterable<Value> {
  const set = asSet(value);
  return set.finite && boundOf(set) <= mostBranches ? set.iterate() : giveUp();
}

/** Takes the only branch of an action that is possible. If there are several, the interpreter must search. */
export function onlyBranch<T>(registers: Registers, branches: Iterable<T>, take: (branch: T) => boolean): boolean {
  const before = registers.next;
  let taken: (Value | undefined)[] | undefined;
  for (const branch of branches) {
    registers.next = before.slice();
    if (take(branch)) taken = taken === undefined ? registers.next : giveUp();
  }
  registers.next = taken ?? before;
  return taken !== undefined;
}
