import { FiniteSet, FiniteSetBuilder } from "../../../../src/checker/tla/values/finite-set.ts";
import { LargeFunction, Shape } from "../../../../src/checker/tla/values/mapping.ts";

/** An evaluation calls one of these for each element of a set that it visits. */
const accesses = [
  [Shape.prototype, "fieldIndex"],
  [Shape.prototype, "indexOf"],
  [Shape.prototype, "entryHash"],
  [LargeFunction.prototype, "get"],
  [FiniteSet.prototype, "contains"],
  [FiniteSetBuilder.prototype, "add"],
] as unknown as readonly (readonly [Record<string, (...args: unknown[]) => unknown>, string])[];

/** Returns for each item how often `evaluate` accesses a value. Unlike a time, it is the same on a busy machine. */
export function workOf<T>(items: readonly T[], evaluate: (item: T) => void): number[] {
  let count = 0;
  const originals = accesses.map(([prototype, name]) => {
    const original = prototype[name]!;
    prototype[name] = function (this: unknown, ...args) {
      count += 1;
      return original.apply(this, args);
    };
    return original;
  });
  try {
    return items.map((item) => {
      count = 0;
      evaluate(item);
      return count;
    });
  } finally {
    accesses.forEach(([prototype, name], at) => (prototype[name] = originals[at]!));
  }
}
