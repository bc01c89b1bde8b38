/**
 * Checks whether two different values may be compared. TLA+ does not define whether values of different kinds are
 * equal, such as a number and a string, so a comparison is an error. The parts of values are checked only for models,
 * as by TLC. The specification of traces does not need this, and there it would take time.
 */

import { equal, isStrict } from "./equality.ts";
import { Fault } from "./fault.ts";
import { FiniteSet, Interval } from "./finite-set.ts";
import { FunctionValue, ModelValue, SetValue, type Value } from "./value-kinds.ts";
import { printShort } from "./value-print.ts";

/** Sets and functions with more elements are not searched for the first difference, which would take too long. */
const mostSearched = 64;

/** The largest integer of TLC. */
export const tlcInteger = 2 ** 31 - 1;

/** Throws a `Fault` if TLC cannot read this number. */
export function checkLiteral(value: Value): void {
  if (isStrict() && typeof value === "number" && value > tlcInteger)
    throw new Fault(`the number ${value} is beyond 2^31 - 1, the largest one of TLC`);
}

/**
 * Throws a `Fault` if the first difference between `a` and `b`, which are not equal, is one of kind. A model value
 * differs from everything else.
 */
export function checkComparable(a: Value, b: Value): void {
  if (a instanceof ModelValue || b instanceof ModelValue) return;
  if (typeof a !== "object" || typeof b !== "object") {
    if (typeof a !== typeof b) throw mixed(a, b);
  } else if (a instanceof SetValue) {
    if (!(b instanceof SetValue)) throw mixed(a, b);
    if (isStrict() && a.finite && b.finite) checkSets(a, b);
  } else {
    if (b instanceof SetValue) throw mixed(a, b);
    if (isStrict()) checkFunctions(a, b);
  }
}

/** Throws a `Fault` if the items of a set are of different kinds, because TLC cannot sort them. */
export function checkItems(items: readonly Value[]): void {
  if (!isStrict()) return;
  const first = items.find((item) => !(item instanceof ModelValue));
  for (const item of items) if (first !== undefined && !equal(first, item)) checkComparable(first, item);
}

/** Throws a `Fault` if the elements of the sets are of different kinds. */
export function checkElements(a: SetValue, b: SetValue): void {
  if (!isStrict()) return;
  const left = exampleOf(a);
  const right = exampleOf(b);
  if (left !== undefined && right !== undefined && !equal(left, right)) checkComparable(left, right);
}

function exampleOf(set: SetValue): Value | undefined {
  if (set instanceof Interval) return set.low;
  return set instanceof FiniteSet ? set.examples()[0] : undefined;
}

/** Throws a `Fault` if `value`, which is not in the set, cannot be compared with its elements. */
export function checkElement(value: Value, set: SetValue): void {
  if (!isStrict()) return;
  if (set instanceof FiniteSet) for (const element of set.examples()) checkComparable(value, element);
  if (set instanceof Interval) checkComparable(value, set.low);
}

function mixed(a: Value, b: Value): Fault {
  return new Fault(`${printShort(a)} and ${printShort(b)} are of different kinds and cannot be compared`);
}

function checkSets(a: SetValue, b: SetValue): void {
  if (a.size !== b.size || a.size > mostSearched) return;
  const others = b.elements();
  const elements = a.elements();
  for (let at = 0; at < elements.length; at++)
    if (!equal(elements[at]!, others[at]!)) return checkComparable(elements[at]!, others[at]!);
}

function checkFunctions(a: FunctionValue, b: FunctionValue): void {
  if (a.size !== b.size || a.size > mostSearched) return;
  const others = b.keys();
  const keys = a.keys();
  // Functions with different domains differ, whatever their values are.
  const at = keys.findIndex((key, index) => !equal(key, others[index]!));
  if (at >= 0) return checkComparable(keys[at]!, others[at]!);
  for (const key of keys) {
    const left = a.get(key)!;
    const right = b.get(key)!;
    if (!equal(left, right)) return checkComparable(left, right);
  }
}
