import { expect, test } from "vitest";
import { counter, run, useOutcome } from "./outcome.ts";

const outcome = useOutcome();
const extended = "EXTENDS Integers, FiniteSets, TLC, TLCExt";

test.each([
  "[[k \\in Nat |-> k] EXCEPT ![4] = @ + 1, ![-1] = 0][4] = 5 /\\ [[k \\in Nat |-> k] EXCEPT ![4] = 0][6] = 6",
  "SUBSET (1..40) \\subseteq SUBSET Nat /\\ ~(SUBSET (1..40) \\subseteq SUBSET (1..39))",
  "[a |-> 1, b |-> 1] # [a |-> TRUE, c |-> 1] /\\ [k \\in {1, 3} |-> FALSE] # <<1, 2>>",
  "LET r == RandomElement(1..1000) IN r = r",
  'TLCSet("s:mine", 4) /\\ TLCGet("s:mine") = 4 /\\ TLCGet("all:named") = ("s:mine" :> <<4>>)',
  'TLCSet(3, "a") /\\ TLCGet("all") = (3 :> <<"a">>)',
  "TLCSet(1, 0) /\\ (\\A k \\in 1..4 : TLCCache(TLCSet(1, TLCGet(1) + 1), k % 2)) /\\ TLCGet(1) = 2",
  "{TLCCache(k, {}) : k \\in 1..3} = 1..3",
  'TLCModelValue("a") # "a" /\\ ToString(TLCModelValue("a")) = "a"',
  "ToTrace([state |-> {<<2, [n |-> 7]>>, <<1, [n |-> 9]>>}, action |-> {}]) = <<[n |-> 9], [n |-> 7]>>",
])("%s", async (formula) => {
  expect(await outcome(`${extended}\nASSUME ${formula}`, "")).toBe("complete: 0");
});

test.each([
  ["{SUBSET (1..40)} = {{}}", "has more than 2\\^24 elements"],
  ["Cardinality([1..50 -> 1..3]) > 0", "beyond 2\\^53"],
])("%s is refused at once", async (formula, message) => {
  expect(await outcome(`${extended}\nASSUME ${formula}`, "")).toMatch(new RegExp(`^SPEC_INVALID: .*${message}`));
});

test("a subset relation gives a variable each subset", async () => {
  const units = "VARIABLE s\nInit == s \\subseteq {1}\nNext == s' \\subseteq {1, 2, 3} /\\ s' \\subseteq s \\cup {2}";
  expect(await outcome(units, run)).toBe("complete: 4");
});

test("a constant definition with a random element has one value", async () => {
  const units =
    "EXTENDS Naturals, TLC\nVARIABLE n\nLucky == RandomElement(1..1000)\nInit == n = Lucky\nNext == n' = Lucky";
  expect(await outcome(units, run)).toBe("complete: 1");
});

test("without a violation, the counterexample of a postcondition is empty", async () => {
  const units = `${counter.replace("TLC", "TLCExt")}\nEmpty == CounterExample.state = {} /\\ ToTrace(CounterExample) = <<>>`;
  expect(await outcome(units, `${run} POSTCONDITION Empty`)).toBe("complete: 3");
});

test("a counterexample is shown if a variable changes its kind", async () => {
  const units = "VARIABLE v\nInit == v = 0\nNext == v' = 0 \\/ v' = TRUE";
  const text = `EXTENDS TLC\n${units}\nIsZero == ToString(v) = "0"`;
  expect(await outcome(text, `${run} INVARIANT IsZero`)).toBe("invariant: IsZero");
});
