/** The shortcuts for large sets and functions have the results of the plain evaluation. */

import { fc, test } from "@fast-check/vitest";
import { expect } from "vitest";
import { hashOf } from "../../../../../src/checker/tla/values/equality.ts";
import { Entry, insert, sameEntries, type TrieNode } from "../../../../../src/checker/tla/values/hash-trie.ts";
import { valuesOf } from "../specify.ts";

const fold = (name: string, step: string, { base = "0", next = "S \\ {x}", weight = "w", choice = "TRUE" } = {}) => `
RECURSIVE ${name}(_, _)
${name}(S, w) == IF S = {} THEN ${base}
    ELSE LET x == CHOOSE y \\in S : ${choice}
             rest == ${name}(${next}, ${weight})
             own == x * w
         IN ${step}`;

test("a recursion over 30,000 elements needs no stack", () => {
  expect(valuesOf(["Sum(1..30000, 2)"], fold("Sum", "own + rest"))).toEqual([String(30_000 * 30_001)]);
});

test("a recursion over a set keeps its order, its laziness and its errors", () => {
  const units = [
    fold("List", "<<own>> \\o rest", { base: "<<>>" }),
    fold("Early", "IF x = 5 THEN x ELSE IF x = 40 THEN 1 \\div 0 ELSE rest"),
    fold("Sizes", "Cardinality(S) + rest"),
    fold("Base", "rest", { base: "Cardinality(S)" }),
    fold("Growing", "w + rest", { weight: "w + 1" }),
    fold("Odd", "1 + rest", { next: "S \\ {x, x + 1}" }),
    fold("Down", "<<x>> \\o rest", { base: "<<>>", choice: "\\A z \\in S : z <= y" }),
  ].join("\n");
  const calls = ["Early(1..50, 1)", "Sizes(1..50, 1)", "Base(1..50, 1)", "Growing(1..50, 1)", "Odd(1..50, 1)"];
  expect(valuesOf(calls, units)).toEqual(["5", "1275", "0", "1275", "25"]);
  const others = ["List(1..50, 1) = [k \\in 1..50 |-> k]", "Down(1..50, 1)[1]", "Early(6..50, 1)"];
  expect(valuesOf(others, units)).toEqual(["TRUE", "50", expect.stringMatching(/^error: /)]);
});

test("CHOOSE finds the first record with a text, the largest number, or nothing", () => {
  const units = `
Rows == [k \\in 1..60 |-> [name |-> ToString(k % 50)]]
Find(s, text) == CHOOSE k \\in 1..Len(s) : s[k].name = text
Later(s, text) == CHOOSE k \\in 11..Len(s) : s[k].name = text
Early(s, text) == CHOOSE k \\in 1..40 : s[k].name = text
Many == {(k * 37) % 101 : k \\in 1..100}
Largest(S) == CHOOSE x \\in S : \\A y \\in S : y <= x
Greatest(S) == CHOOSE x \\in S : \\A y \\in S : x >= y
Least(S) == CHOOSE x \\in S : \\A y \\in S : x <= y
Above(S, T) == CHOOSE x \\in S : \\A y \\in T : y <= x`;
  const found = ['Find(Rows, "7")', 'Later(Rows, "7")', 'Find(Tail(Rows), "7")', "Largest(Many)", "Greatest(Many)"];
  expect(valuesOf([...found, "Least(Many)", "Above(Many, {9})"], units).join()).toBe("7,57,6,100,100,1,9");
  // A search would not end.
  expect(valuesOf(["Largest(5..1000000000)"], units)).toEqual(["1000000000"]);
  const errors = [
    "Largest(2..1)",
    'Find(Rows, "x")',
    'Early(Rows, "45")',
    'Find(<<1>> \\o Rows, "7")',
    'Largest(Many \\cup {"a"})',
  ];
  expect(valuesOf(errors, units)).toEqual(errors.map(() => expect.stringMatching(/^error: /)));
});

const pairs = fc.array(fc.tuple(fc.nat(200), fc.nat(1)), { maxLength: 300, size: "max" });

test.prop([pairs, fc.array(fc.tuple(fc.boolean(), fc.nat(200), fc.nat(1))), fc.constantFrom(-1, 0x421)])(
  "two maps are the same exactly if their entries are, also after comparisons and with equal hashes",
  (first, changes, mask) => {
    const put = (trie: TrieNode | undefined, [key, value]: readonly [number, number]) =>
      insert(trie, 0, new Entry(hashOf(key) & mask, key, value));
    const plain = [new Map(first), new Map(first)] as const;
    const tries = [first.reduce(put, undefined), [...plain[1]].reduceRight(put, undefined)];
    const textOf = (map: Map<number, number>): string => [...map].sort(([a], [b]) => a - b).join(" ");
    for (const [isRightFirst, key, value] of changes) {
      for (const side of isRightFirst ? ([1, 0] as const) : ([0, 1] as const)) {
        tries[side] = put(tries[side], [key, value]);
        plain[side].set(key, value);
        expect(sameEntries(tries[0], tries[1])).toBe(textOf(plain[0]) === textOf(plain[1]));
      }
    }
  },
);
