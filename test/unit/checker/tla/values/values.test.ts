import { fc, test } from "@fast-check/vitest";
import { describe, expect, test as plainTest } from "vitest";
import { Sequence } from "../../../../../src/checker/tla/values/sequence.ts";
import { FiniteSet, Interval } from "../../../../../src/checker/tla/values/finite-set.ts";
import { FunctionSet, PowerSet } from "../../../../../src/checker/tla/values/lazy-set.ts";
import { difference, intersection, isSubset, union } from "../../../../../src/checker/tla/values/set-algebra.ts";
import { functionOver, merge } from "../../../../../src/checker/tla/values/mapping.ts";
import { hashOf } from "../../../../../src/checker/tla/values/equality.ts";
import {
  compare,
  equal,
  fromJson,
  functionFrom,
  ModelValue,
  printValue,
  record,
  sequenceOf,
  setOf,
  toJson,
  type Value,
} from "../../../../../src/checker/tla/values/values.ts";
import { valuesOf } from "../specify.ts";

const value: fc.Arbitrary<Value> = fc.letrec<{ value: Value }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3, depthSize: "small" },
    fc.integer({ min: -3, max: 20 }),
    fc.constantFrom("a", "b", "long text", 'with "quotes" \\ and\nlines'),
    fc.boolean(),
    fc.array(tie("value"), { maxLength: 12 }).map(setOf),
    fc.array(tie("value"), { maxLength: 24 }).map(sequenceOf),
    fc.dictionary(fc.constantFrom("x", "y", "z", "w"), tie("value")).map(record),
    fc.array(fc.tuple(tie("value"), tie("value")), { maxLength: 20 }).map(functionFrom),
  ),
})).value;

/** Applies one change to the sequence and to an equivalent array. */
function apply(
  edit: string,
  n: number,
  sequence: Sequence,
  array: readonly number[],
): readonly [Sequence, readonly number[]] {
  const index = array.length === 0 ? 0 : n % array.length;
  if (edit === "append") {
    const more = Array.from({ length: n / 4 }, (_, i) => n + i);
    return [more.reduce((all, item) => all.append(item), sequence), [...array, ...more]];
  }
  if (array.length === 0) return [sequence, array];
  if (edit === "cut") return [sequence.slice(1, index), array.slice(0, index)];
  if (edit === "tail") return [sequence.slice(index + 1, array.length), array.slice(index)];
  return [sequence.with(index + 1, n), array.with(index, n)];
}

describe("values", () => {
  test.prop([value, value])("equal values have the same hash, and different values have an order", (a, b) => {
    expect(compare(a, b) === 0).toBe(equal(a, b));
    expect(Math.sign(compare(a, b))).toBe(-Math.sign(compare(b, a)) + 0 || 0);
    if (equal(a, b)) expect(hashOf(a)).toBe(hashOf(b));
  });

  test.prop([fc.array(value, { maxLength: 30 }), fc.iterator(fc.nat(), { minLength: Infinity })])(
    "a set does not depend on the order in which its elements are added",
    (items, chance) => {
      const shuffled = [...items]
        .map((item) => ({ item, key: chance.next().value as number }))
        .sort((a, b) => a.key - b.key);
      let grown = FiniteSet.empty;
      for (const { item } of shuffled) grown = grown.add(item);
      const made = FiniteSet.of(items);
      expect(equal(made, grown)).toBe(true);
      expect(made.hash).toBe(grown.hash);
      expect(printValue(made)).toBe(printValue(grown));
      let emptied = grown;
      for (const item of items) emptied = emptied.without(item);
      expect(emptied.size).toBe(0);
    },
  );

  test.prop([fc.array(fc.nat(40)), fc.array(fc.nat(40)), fc.array(fc.nat(40))])(
    "set operations obey the rules of algebra",
    (x, y, z) => {
      const a = setOf(x);
      const b = setOf(y);
      const c = setOf(z);
      const same = (left: Value, right: Value): void => expect(printValue(left)).toBe(printValue(right));
      same(union(a, b), union(b, a));
      same(intersection(a, union(b, c)), union(intersection(a, b), intersection(a, c)));
      same(difference(a, union(b, c)), intersection(difference(a, b), difference(a, c)));
      same(union(difference(a, b), intersection(a, b)), a);
      expect(isSubset(intersection(a, b), a)).toBe(true);
      expect(isSubset(a, b)).toBe(equal(union(a, b), b));
      expect(new PowerSet(b).contains(a)).toBe(isSubset(a, b));
    },
  );

  test.prop([
    fc.array(fc.tuple(fc.constantFrom("append", "cut", "set", "tail", "back"), fc.nat(400)), { maxLength: 400 }),
  ])("sequences behave like arrays, also if several continue the same older sequence", (edits) => {
    let now: readonly [Sequence, readonly number[]] = [Sequence.empty, []];
    const older = [now];
    for (const [edit, n] of edits) {
      now = edit === "back" ? older[n % older.length]! : apply(edit, n, ...now);
      if (n % 7 === 0) older.push(now);
    }
    for (const [old, copy] of [...older, now]) {
      expect(old.toArray()).toEqual(copy);
      expect(old.hash).toBe(Sequence.of([...copy]).hash);
      expect(equal(old, Sequence.of([...copy]))).toBe(true);
    }
  });

  test.prop([fc.array(fc.tuple(fc.nat(60), fc.nat(5))), fc.array(fc.tuple(fc.nat(60), fc.nat(5)))])(
    "small and large functions behave like maps",
    (first, second) => {
      const f = functionFrom(first);
      const g = functionFrom(second);
      const table = new Map([...second, ...first]);
      const both = merge(f, g);
      expect(both.size).toBe(table.size);
      for (const [key, image] of table) expect(both.get(key)).toBe(image);
      expect(equal(both, functionFrom(table))).toBe(true);
      expect(hashOf(both)).toBe(hashOf(functionFrom(table)));
      const [one] = table.keys();
      if (one !== undefined) expect(equal(both.with(one, 99), functionFrom(new Map([...table, [one, 99]])))).toBe(true);
    },
  );

  test.prop([fc.array(value, { minLength: 1, maxLength: 20 })], { numRuns: 5 })(
    "a printed value is parsed as the same value",
    (values) => {
      expect(valuesOf(values.map(printValue))).toEqual(values.map(printValue));
    },
  );
});

plainTest(
  "a function over 1..n equals a sequence, a record equals a function over strings, and an interval equals a set",
  () => {
    const over = setOf([1, 2]);
    expect(equal(functionOver(over, ["a", "b"]), sequenceOf(["a", "b"]))).toBe(true);
    expect(equal(functionFrom([["a", 1]]), record({ a: 1 }))).toBe(true);
    expect(equal(Interval.of(1, 3), setOf([3, 2, 1]))).toBe(true);
    expect(hashOf(Interval.of(1, 30))).toBe(hashOf(setOf(Array.from({ length: 30 }, (_, i) => i + 1))));
    let large = functionFrom(Array.from({ length: 40 }, (_, i) => [i + 2, i] as const));
    large = merge(functionFrom([[1, -1]]), large);
    expect(equal(large, sequenceOf([-1, ...Array.from({ length: 40 }, (_, i) => i)]))).toBe(true);
    expect(new FunctionSet(setOf(["a", "b"]), setOf([0, 1, 2])).size).toBe(9);
  },
);

plainTest("model values equal only themselves", () => {
  expect(equal(ModelValue.of("n1"), ModelValue.of("n1"))).toBe(true);
  expect(equal(ModelValue.of("n1"), "n1")).toBe(false);
  expect(printValue(setOf([ModelValue.of("b"), ModelValue.of("a")]))).toBe("{a, b}");
});

plainTest("JSON is converted to values as by TLC, and back", () => {
  const json = { b: [1, "x", true], a: { c: [] }, n: -5 };
  expect(printValue(fromJson(json))).toBe('[a |-> [c |-> <<>>], b |-> <<1, "x", TRUE>>, n |-> -5]');
  expect(toJson(fromJson(json))).toEqual(json);
  expect(() => fromJson({ a: null })).toThrow("null has no counterpart in TLA+");
  expect(() => fromJson(1.5)).toThrow("1.5 is not an integer that TLA+ can hold");
  expect(toJson(setOf(["b", "a"]))).toEqual(["a", "b"]);
});
