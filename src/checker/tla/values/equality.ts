import { hashInteger, hashString } from "./hashing.ts";
import { FunctionValue, ModelValue, SetValue, type Value } from "./value-kinds.ts";

/** Returns a 32-bit hash that is equal for equal values. Composite values cache it. */
export function hashOf(value: Value): number {
  switch (typeof value) {
    case "number":
      return hashInteger(value);
    case "string":
      return hashString(value);
    case "boolean":
      return value ? 0x3c6ef372 : 0x1b873593;
    default:
      return value.hash;
  }
}

/** Whether `a` and `b` are equal. Values of different kinds are never equal. */
export function equal(a: Value, b: Value): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object") return false;
  if (a instanceof FunctionValue) return b instanceof FunctionValue && sameFunction(a, b);
  if (a instanceof SetValue) return b instanceof SetValue && sameSet(a, b);
  return false;
}

function sameSet(a: SetValue, b: SetValue): boolean {
  if (a.finite !== b.finite) return false;
  if (a.size !== b.size || a.hash !== b.hash) return false;
  for (const element of a.iterate()) if (!b.contains(element)) return false;
  return true;
}

function sameFunction(a: FunctionValue, b: FunctionValue): boolean {
  return a.size === b.size && a.hash === b.hash && a.matches(b);
}

/** Whether `b` has the same value as `a` at every key of `a`. */
export function sameImages(a: FunctionValue, b: FunctionValue): boolean {
  for (const key of a.keys()) {
    const left = a.get(key);
    const right = b.get(key);
    if (left === undefined || right === undefined || !equal(left, right)) return false;
  }
  return true;
}

function rank(value: Value): number {
  switch (typeof value) {
    case "boolean":
      return 1;
    case "number":
      return 2;
    case "string":
      return 3;
    default:
      return value instanceof ModelValue ? 0 : value instanceof SetValue ? 4 : 5;
  }
}

/**
 * Compares values in a total order similar to TLC's: integers by value, strings and model values by `useTextOrder`,
 * sets and functions by size and then by element. Different kinds have a fixed order.
 */
export function compare(a: Value, b: Value): number {
  if (a === b) return 0;
  const kind = rank(a);
  const difference = kind - rank(b);
  if (difference !== 0) return difference;
  switch (kind) {
    case 0:
      return compareText((a as ModelValue).name, (b as ModelValue).name);
    case 3:
      return compareText(a as string, b as string);
    case 4:
      return compareSets(a as SetValue, b as SetValue);
    case 5:
      return compareFunctions(a as FunctionValue, b as FunctionValue);
    default:
      return a < b ? -1 : a > b ? 1 : 0;
  }
}

let textOrder: ReadonlyMap<string, number> | undefined;

/**
 * Compares values as TLC does: strings and model values have the order of these numbers, those without a number come
 * last, and some comparisons are errors; see `kinds.ts`. With undefined, texts are compared by their letters.
 */
export function useTextOrder(order: ReadonlyMap<string, number> | undefined): void {
  textOrder = order;
}

/** Whether comparisons are errors if they are for TLC. */
export function isStrict(): boolean {
  return textOrder !== undefined;
}

function compareText(a: string, b: string): number {
  const difference = textOrder === undefined ? 0 : numberOf(a, textOrder) - numberOf(b, textOrder);
  return difference === 0 ? (a < b ? -1 : a > b ? 1 : 0) : difference;
}

function numberOf(text: string, order: ReadonlyMap<string, number>): number {
  return order.get(text) ?? order.size;
}

function compareSets(a: SetValue, b: SetValue): number {
  if (a.size !== b.size) return a.size - b.size;
  const left = a.elements();
  const right = b.elements();
  for (let i = 0; i < left.length; i++) {
    const order = compare(left[i]!, right[i]!);
    if (order !== 0) return order;
  }
  return 0;
}

function compareFunctions(a: FunctionValue, b: FunctionValue): number {
  if (a.size !== b.size) return a.size - b.size;
  const left = a.keys();
  const right = b.keys();
  for (let i = 0; i < left.length; i++) {
    const order = compare(left[i]!, right[i]!) || compare(a.get(left[i]!)!, b.get(right[i]!)!);
    if (order !== 0) return order;
  }
  return 0;
}
