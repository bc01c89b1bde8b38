import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { runModel } from "../../../../../src/checker/verify/model/model-run.ts";
import { useForeignFiles } from "../../verify/foreign/foreign-files.ts";
import { counter, run, useOutcome } from "./outcome.ts";

const outcome = useOutcome();
const { moduleOf } = useForeignFiles();

describe("a replacement", () => {
  test("may name the standard module of an operator", async () => {
    const units = `${counter}\nFew == 0..1\nInRange == n \\in Nat`;
    expect(await outcome(units, `${run} INVARIANT InRange CONSTANT Nat <- [Naturals]Few`)).toBe("invariant: InRange");
  });

  test("may be between operator symbols", async () => {
    const units = `${counter}\nCONSTANT Join(_, _)\na ++ b == 0\nASSUME 2 ++ 3 = 6 /\\ Join(2, 3) = 5 /\\ 2 - 3 = 8`;
    expect(await outcome(units, `${run} CONSTANTS ++ <- * Join <- + - <- ^`)).toBe("complete: 3");
  });

  test.each(["Init <- Wider", "vars <- Same", "Next <- WithJumps"])("that uses itself is refused: %s", async (one) => {
    const units = `${counter}\nvars == <<n>>\nSpec == Init /\\ [][Next]_vars
Wider == Init \\/ n = 7\nSame == <<vars>>\nWithJumps == Next \\/ n' = 9`;
    expect(await outcome(units, `SPECIFICATION Spec CONSTANT ${one}`)).toMatch(/^(SPEC_INVALID|error): .*recursion/);
  });

  test("of a constant must not depend on a variable", async () => {
    expect(await outcome(`${counter}\nCONSTANT Most\nNow == n + 1`, `${run} CONSTANT Most <- Now`)).toMatch(
      /^SPEC_INVALID: .*the constant Most is replaced by Now, which depends on a variable/,
    );
  });
});

test.each([
  ["INIT Init", "INIT occurs twice"],
  ["POSTCONDITION A POSTCONDITIONS B", "POSTCONDITION occurs twice"],
  ["POSTCONDITIONS A B", "only one postcondition is supported"],
  ["CONSTANTS K = 1 K = 2", "K has two different values"],
  ["CONSTANTS K <- A K <- B", "K has two different replacements"],
  ["CONSTANT F(1) = 2", "values of F for single arguments are not supported"],
  ["INVARIANT A _PERIODIC B", "_PERIODIC is not supported"],
])("%s is refused", async (statements, message) => {
  expect(await outcome(counter, `${run}\n${statements}`)).toMatch(new RegExp(`^SPEC_INVALID: .*line 2: ${message}`));
});

test("a configuration may stand in the file of the module", async () => {
  const withSection = (statements: string) => {
    const file = moduleOf(`${counter}\nLow == n < 2\n====\n---- CONFIG M ----\n${statements}`, "");
    return runModel({ file, configurationFile: file, workers: 1 });
  };
  expect((await withSection(`${run} INVARIANT Low`)).violation).toMatchObject({ name: "Low" });
  await expect(withSection("INITS")).rejects.toThrow("M.tla: line 9: INITS is not a statement");
  const file = moduleOf(counter, "");
  await expect(runModel({ file, configurationFile: join(dirname(file), "Lock.tla") })).rejects.toThrow(
    "has no section ---- CONFIG Lock ----",
  );
});

describe("_POSSIBLE", () => {
  const units = `${counter}\nTwo == n = 2\nNine == n = 9\nWraps == n' < n\nStays == n' = n\nLow == n < 2
Counted == TLCGet("all:named")["s:_possible"][1] = [Two |-> 1, Wraps |-> 1, Low |-> 3]`;

  test.each([
    ["Two Wraps", "complete: 3"],
    ["Two Wraps Low POSTCONDITION Counted", "complete: 3"],
    ["Two Nine", "impossible: Nine"],
    ["Stays", "impossible: Stays"],
    ["Two CONSTRAINT Low", "impossible: Two"],
  ])("%s: %s", async (statements, expected) => {
    expect(await outcome(units, `${run} _POSSIBLE ${statements}`)).toBe(expected);
  });
});

describe("what must hold at the end is not checked before it", () => {
  const units = `EXTENDS Naturals, TLC\nVARIABLE n\nInit == n = 0\nNext == \\E k \\in 0..1 : n' = (2 * n + k) % 512
Last == n = 511\nAll == TLCGet("distinct") = 512`;

  test.each(["POSTCONDITION All", "_POSSIBLE Last"])("%s", async (statement) => {
    expect(await outcome(units, `${run} ${statement}`, { maxStates: 10 })).toMatch(/^stopped/);
    expect(await outcome(units, `${run} ${statement}`)).toBe("complete: 512");
  });
});

test("a specification without variables needs no initial predicate", async () => {
  expect(await outcome("Spec == [][TRUE]_<<>>", "SPECIFICATION Spec")).toBe("complete: 0");
});

test("a violation of temporal safety is found although there are infinitely many states", async () => {
  const units = `EXTENDS Naturals\nVARIABLE n\nInit == n = 0\nNext == n' = n + 1
Stays == [](n = 3 => [](n = 3))\nGrows == [](n = 3 => [](n > 2))`;
  expect(await outcome(units, `${run} PROPERTY Stays`, { maxStates: 9000 })).toBe("liveness: Stays");
  expect(await outcome(units, `${run} PROPERTY Grows`, { maxStates: 9000 })).toMatch(/^stopped/);
});
