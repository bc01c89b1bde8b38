/** Sequences with billions of elements, most of them equal, behave like short ones. */

import { fc, test } from "@fast-check/vitest";
import { expect } from "vitest";
import { equal } from "../../../../../src/checker/tla/values/equality.ts";
import { longSize, type Run } from "../../../../../src/checker/tla/values/run-list.ts";
import { Sequence } from "../../../../../src/checker/tla/values/sequence.ts";
import { readValues, ValueWriter } from "../../../../../src/checker/tla/values/value-records.ts";
import type { Value } from "../../../../../src/checker/tla/values/values.ts";
import { valuesOf } from "../specify.ts";

const counts = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: longSize - 200, max: 3 * longSize }));
const share = fc.double({ min: 0, max: 1, noNaN: true });
const steps = fc.record({
  kind: fc.constantFrom("append", "concat", "prepend", "prefix", "suffix", "with"),
  count: counts,
  value: fc.nat(2),
  share,
});

const repeated = (count: number, value: Value): Value[] => new Array<Value>(count).fill(value);

test.prop([fc.array(steps, { minLength: 1, maxLength: 6 })], { numRuns: 25 })(
  "any series of operations gives the elements and the hash that an array has",
  (series) => {
    let sequence = Sequence.of([0]);
    let array: Value[] = [0];
    for (const { kind, count, value, share: part } of series) {
      const former = { sequence, last: array.at(-1), size: array.length };
      const at = Math.max(1, Math.ceil(part * array.length));
      if (kind === "append") for (let n = 0; n < count; n++) sequence = sequence.append(value);
      if (kind === "concat") sequence = sequence.concat(Sequence.ofRuns([[count, value]]));
      if (kind === "append" || kind === "concat") array = array.concat(repeated(count, value));
      if (kind === "prepend") {
        sequence = Sequence.ofRuns([[count, value]]).concat(sequence);
        array = repeated(count, value).concat(array);
      }
      if (kind === "prefix" || kind === "suffix") {
        const [from, to] = kind === "prefix" ? [1, at] : [at, array.length];
        sequence = sequence.slice(from, to);
        array = array.slice(from - 1, to);
      }
      if (kind === "with") {
        sequence = sequence.with(at, value + 3);
        array = array.with(at - 1, value + 3);
      }
      const plain = Sequence.of([...array]);
      expect([sequence.size, sequence.hash]).toEqual([plain.size, plain.hash]);
      expect([equal(sequence, plain), equal(plain, sequence)]).toEqual([true, true]);
      expect(array.every((element, index) => sequence.at(index) === element && plain.at(index) === element)).toBe(true);
      expect(sequence.runs()).toEqual(plain.runs());
      expect(sequence.matches(plain.with(Math.min(at, array.length), 9))).toBe(false);
      expect([former.sequence.size, former.sequence.get(former.size)]).toEqual([former.size, former.last]);
    }
  },
);

test("a list that grows by single elements keeps them all when its older part becomes runs", () => {
  const valueAt = (index: number): number => Math.floor(index / 1000);
  const array = Array.from({ length: 9 * longSize }, (_, index) => valueAt(index));
  const sequence = array.reduce((all: Sequence, value) => all.append(value), Sequence.empty);
  expect(array.every((value, index) => sequence.at(index) === value)).toBe(true);
  expect([sequence.hash, sequence.slice(1, 777).append(5).hash]).toEqual([
    Sequence.of([...array]).hash,
    Sequence.of([...array.slice(0, 777), 5]).hash,
  ]);
});

const runs: readonly Run[] = [
  [3e9, "a"],
  [1, "b"],
  [2e9, "c"],
];

test("a sequence beyond 2^32 elements is stored in a checkpoint and read back", () => {
  const writer = new ValueWriter();
  const long = Sequence.ofRuns(runs).append("d");
  const reference = writer.add(long);
  const read = readValues(JSON.parse(JSON.stringify(writer.records)))(reference) as Sequence;
  expect([read.size, read.get(3e9), read.get(3e9 + 1), read.get(5e9 + 2)]).toEqual([5e9 + 2, "a", "b", "d"]);
  expect([equal(read, long), equal(read.with(2 ** 32, "x"), long)]).toEqual([true, false]);
});

const log = `Log == [k \\in 1..1000000000 |-> "a"] \\o <<"b">> \\o [k \\in 1..1000000000 |-> "c"]`;

test("such a sequence is made, searched, changed and printed without a visit of each element", () => {
  const expressions = [
    '{k \\in 1..Len(Log) : Log[k] = "b"}',
    '\\A k \\in 1..Len(Log) : Log[k] \\in {"a", "b", "c"}',
    '\\E k \\in 1000000002..Len(Log) : Log[k] # "c"',
    'Len([k \\in 1..Len(Log) |-> IF Log[k] = "b" THEN 1 ELSE 0])',
    "SubSeq(Log, 1000000000, 1000000002)",
    "Log",
  ];
  expect(valuesOf(expressions, log)).toEqual([
    "{1000000001}",
    "TRUE",
    "FALSE",
    "2000000001",
    '<<"a", "b", "c">>',
    '([i \\in 1..1000000000 |-> "a"] \\o <<"b">> \\o [i \\in 1..1000000000 |-> "c"])',
  ]);
});

test("a body that uses its index otherwise, draws random values or has no value is evaluated for each element", () => {
  const expressions = [
    "{k \\in 1..70000 : S[k] = 0 /\\ k = 7}",
    "{k \\in 1..70000 : \\E s \\in {S, T} : s[k] = 1}",
    "Cardinality({k \\in 1..70000 : S[k] = 0})",
    "Range([k \\in 1..70000 |-> RandomElement({1, 2})])",
    "\\E k \\in 1..80000 : T[k] = 1",
    "\\A k \\in 1..80000 : S[k] = 0",
    "[k \\in 2..70001 |-> 5][70001]",
  ];
  const units = "S == [k \\in 1..70000 |-> 0]\nT == [S EXCEPT ![9] = 1]";
  expect(valuesOf(expressions, units)).toEqual([
    "{7}",
    "{9}",
    "70000",
    "{1, 2}",
    "TRUE",
    expect.stringMatching(/^error: /),
    "5",
  ]);
});
