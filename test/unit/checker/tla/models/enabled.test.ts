import { describe, expect, test } from "vitest";
import { useForeignFiles } from "../../verify/foreign/foreign-files.ts";
import { counter, run, useOutcome } from "./outcome.ts";

const outcome = useOutcome();
const { checkerOf, moduleOf } = useForeignFiles();

/** The formula must be true in all three states, and its negation must be found false. */
async function expectTrue(units: string, formula: string, modules = {}): Promise<void> {
  const text = `${counter}\n${units}\nYes == ${formula}\nNo == ~Yes`;
  expect(await outcome(text, `${run} INVARIANT Yes`, { modules })).toBe("complete: 3");
  expect(await outcome(text, `${run} INVARIANT No`, { modules })).toBe("invariant: No");
}

describe("ENABLED in a module whose variables stand for the same one", () => {
  const Pair = `EXTENDS Integers
VARIABLES n, m
Part == n' = n /\\ m' = m + 1
CanPart == ENABLED Part
CanCompare == ENABLED (n' = 0 /\\ m' = 5 /\\ m' > n')
CanKeep == ENABLED (n' = n + 1 /\\ UNCHANGED m)
CanChange == ENABLED <<Part>>_m
Can(A) == ENABLED A`;

  test.each(["CanPart", "CanCompare", "CanKeep", "CanChange"])("gives each its own next value in %s", async (name) => {
    await expectTrue("P == INSTANCE Pair WITH m <- n", `P!${name}`, { Pair });
    await expectTrue("P == INSTANCE Pair WITH n <- n, m <- n", `P!${name}`, { Pair });
  });

  test("does not apply to an action that is substituted first", async () => {
    await expectTrue("P == INSTANCE Pair WITH m <- n", "~ENABLED P!Part /\\ ~P!Can(P!Part) /\\ P!Can(Next)", { Pair });
  });
});

test("ENABLED of an argument is a predicate on states, also on those without a step", async () => {
  const units = `${counter}\nUp == n < 2 /\\ Next\nCan(A) == ENABLED A\nGoesOn == []Can(Up)`;
  expect(await outcome(units, "INIT Init NEXT Up PROPERTY GoesOn CHECK_DEADLOCK FALSE")).toBe("invariant: GoesOn");
});

test.each([
  ["an action", "Can(A) == ENABLED A", "Can(Next) /\\ ~Can(n' = 1 /\\ n' = 2)"],
  ["a variable", "CanBe(v, k) == ENABLED (v' = k /\\ Next)", "\\E k \\in 0..2 : CanBe(n, k) /\\ ~CanBe(n, k + 1)"],
  ["an action that is passed on", "Can(A) == ENABLED A\nCannot(B) == ~Can(B)", "Cannot(Next /\\ n' = n)"],
  ["an action, in a LET", "", "LET Can(A) == ENABLED A IN Can(Next)"],
])("ENABLED may get %s as an argument", (_, units, formula) => expectTrue(units, formula));

test.each([true, false])("a trace gets the same verdict, if interpreted is %s", async (isInterpreted) => {
  const units = `EXTENDS Naturals\nVARIABLE n\nInit == n = 0\nUp == n < 2 /\\ n' = n + 1\nCan(A) == ENABLED A
Reset == ~Can(Up) /\\ n' = 0\nNext == Up \\/ Reset\nEither == Can(Up) # (n = 2)`;
  const check = await checkerOf(moduleOf(units, `${run} INVARIANT Either`), isInterpreted);
  const kindOf = (...actions: string[]): string => check(actions.map((action) => ({ action }))).kind;
  expect([kindOf("Up", "Up", "Reset"), kindOf("Up", "Reset")]).toEqual(["accepted", "rejected"]);
});
