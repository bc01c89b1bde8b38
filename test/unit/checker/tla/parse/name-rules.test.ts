import { expect, test } from "vitest";
import { load } from "../specify.ts";

/** Returns the loader's error for a module M with these units after `EXTENDS`, or undefined if it is valid. */
function refusal(units: string, extended = "Naturals, Sequences, N"): string | undefined {
  const text = `---- MODULE M ----\nEXTENDS ${extended}\n${units}\n====\n`;
  const other = "---- MODULE N ----\nEXTENDS Naturals\nLOCAL own == 1\npick(a) == a + own\n====\n";
  const low = "---- MODULE Low ----\nlow == high\nhigh == 1\n====\n";
  try {
    load("M", { M: text, N: other, Low: low });
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

// The reference parser rejects each of these with an error in the same line.
test.each([
  ["a == b\nb == 0", "M:3:6: b is used before its definition in line 4"],
  ["a == N1\nCONSTANT N1", "M:3:6: N1 is used before its definition in line 4"],
  ["a == I!pick(1)\nI == INSTANCE N", "M:3:6: I is used before its definition in line 4"],
  ["a == LET b == c\n         c == 1\n     IN b", "M:3:15: c is used before its definition in line 4"],
  ["I == INSTANCE Low\na == I!low", "Low:2:8: high is used before its definition in line 3"],
  ["F(n) == IF n = 0 THEN 0 ELSE F(n - 1)", "M:3:30: F uses itself, but no RECURSIVE announces it"],
  ["pick(a, b) == 3", "M:3:1: pick is defined twice: first in N, line 4"],
  ["a == 1\na == 2", "M:4:1: a is defined twice: first in line 3"],
  ["VARIABLE x\nx == 2", "M:4:1: x is defined twice: first as a variable"],
  ["Len(s) == 1", "M:3:1: Len is defined twice: first in the standard module Sequences"],
  ["VARIABLE x\nF(x) == x", "M:4:1: x is defined twice: first as a variable"],
  ["a == 1\nb == \\A a \\in {2} : a = 2", "M:4:6: a is defined twice: first in line 3"],
  ["a == \\E b \\in {1} :\n       \\E b \\in {2} : b = 2", "M:4:8: b is defined twice: first in line 3"],
  ["a == LET b == 1\n         b == 2\n     IN b", "M:4:10: b is defined twice: first in line 3"],
  ["a == -1", "M:3:6: -1 needs the operator -. of Integers, which is not extended"],
])("%j is refused", (units, message) => {
  expect(refusal(units)).toBe(message);
});

// The reference parser accepts each of these.
test.each([
  "RECURSIVE F(_)\nF(n) == IF n = 0 THEN 0 ELSE F(n - 1)",
  "RECURSIVE F(_), G(_)\nG(n) == F(n)\nF(n) == IF n = 0 THEN 0 ELSE G(n - 1)",
  "f[n \\in 0..3] == IF n = 0 THEN 0 ELSE f[n - 1]",
  "a == LET RECURSIVE F(_)\n         F(n) == IF n = 0 THEN 0 ELSE F(n - 1)\n     IN F(2)",
  "F(b) == b\nG(b) == b\nb == 1",
  "a == LET b == 1 IN b\nb == a",
  "a == (\\A b \\in {1} : b = 1) /\\ \\E b \\in {2} : b = 2",
  "own == 2",
  "VARIABLE x\na == [x |-> 1].x",
  "INSTANCE N\na == pick(1)",
  "a == 1 - 1",
])("%j is accepted", (units) => {
  expect(refusal(units)).toBeUndefined();
});
