import { describe, expect, test } from "vitest";
import { verdictText } from "../../../../../src/checker/verify/report/report.ts";
import { useForeignFiles } from "./foreign-files.ts";

const { checkerOf, moduleOf } = useForeignFiles();

const register = `---- MODULE Register ----
EXTENDS Naturals
VARIABLE value
Raise == \\E v \\in Nat : value' = v /\\ v > value
Spec == value = 0 /\\ [][value' > value]_value /\\ WF_value(Raise)
====\n`;

const checkerWith = (formula: string, interpret = false, init = "0") =>
  checkerOf(
    moduleOf(
      `EXTENDS Naturals
VARIABLE n
Keys == {"a", "b"}
Init == n \\in [Keys -> {${init}}]
Put(k, v) == n' = [n EXCEPT ![k] = v]
Next == \\E k \\in Keys, v \\in 0..9 : Put(k, v)
a == n["a"]
b == n["b"]
Of(k) == INSTANCE Register WITH value <- n[k]
Always(F) == []F
P == ${formula}`,
      "INIT Init NEXT Next PROPERTY P",
      { "Register.tla": register },
    ),
    interpret,
  );

/** Makes lines of a text such as "a5 b2". `?` leaves the value out. */
const lines = (text: string) =>
  text.split(" ").map(([k, v]) => ({ action: "Put", args: v === "?" ? { k } : { k, v: Number(v) } }));

describe.each([false, true])("a property is broken at the line that decides it, with --interpret %s", (interpret) => {
  test.each([
    ["\\A k \\in Keys : [][n'[k] >= n[k]]_n", "b5 a1 b2"],
    ["\\A k \\in Keys : Of(k)!Spec", "b5 a1 b2"],
    ["\\A k \\in Keys : Always(n[k] < 7)", "a1 b7"],
    ["[](\\A k \\in Keys : n[k] = 1 => [](n[k] > 0))", "a2 a0 b1 b2 b0"],
    ["[](a = 1 => [][b' = b]_n)", "b1 a1 a2 b2"],
    ["[](a < 5) \\/ [](b < 5)", "a5 a0 b5"],
    ["\\E k \\in Keys : [](n[k] < 5)", "b5 b0 a5"],
    ["~<>(a = 3 /\\ <>(b = 3))", "b3 b0 a3 a0 b3"],
    ["<>(a = 3) => [](b < 5)", "b5 a3"],
    ['(a = 0) => Of("b")!Spec', "b2 b1"],
    ["IF a = 0 THEN [](b < 5) ELSE [](b < 2)", "b3 b5"],
    ["[]([](a < 5) /\\ <>(b = 9))", "a1 a5"],
  ])("%s", async (formula, text) => {
    const check = await checkerWith(formula, interpret);
    const all = lines(text);
    expect(check(all.slice(0, -1)).kind).toBe("accepted");
    const verdict = check(all);
    expect(verdict).toMatchObject({ code: "INVARIANT_VIOLATED", law: "P", line: all.length });
    expect(verdictText(verdict)).toContain("false conditions");
  });
});

test("what a property demands is a part of an explanation", async () => {
  // After the second line, all explanations have the same variables. Only some have made a promise.
  for (const promise of ["a = 0 /\\ b = 1", "a = 9", "a # 4 /\\ b = 1"]) {
    const check = await checkerWith(`[](${promise} => [](b < 5))`);
    expect(check(lines("a? b1 b2 a4 b7")).kind).toBe("accepted");
  }
  const strict = await checkerWith("[](a < 10 /\\ b = 1 => [](b < 5))");
  expect(strict(lines("a? b1 b2 a4 b7"))).toMatchObject({ law: "P", line: 5 });
});

test("the initial predicate of a property gives up the initial states that break it", async () => {
  const check = await checkerWith("a = 1", false, "0, 1");
  expect(check([{ ...lines("b1")[0], state: { "n[a]": 1 } }]).kind).toBe("accepted");
  expect(check([{ ...lines("b1")[0], state: { "n[a]": 0 } }]).kind).toBe("rejected");
  expect((await checkerWith("a = 1"))(lines("a1"))).toMatchObject({ what: "P does not hold in the initial state" });
});

describe("an eventuality", () => {
  test.each([
    ["<>(a = 3)", "a2", "a3"],
    ["(a = 1) ~> (b = 1)", "b1 b0 a1", "b1 b0 a1 b1"],
    ["\\A k \\in Keys : (n[k] = 1) ~> (n[k] = 2)", "a1 b1 a2", "a1 b1 a2 b2"],
    ["[](a = 1 => <><<b' = 1>>_n)", "a1", "a1 a0 b1"],
  ])("is named while it is open, and the trace is not extended: %s", async (formula, open, fulfilled) => {
    const check = await checkerWith(formula);
    const warnings = [`an eventuality of P is still open at the end: ${formula}`];
    expect(check(lines(open))).toMatchObject({ kind: "accepted", warnings });
    expect(verdictText(check(lines(open)))).not.toContain("held");
    expect(check(lines(fulfilled))).toMatchObject({
      kind: "accepted",
      warnings: [],
      exercised: { P: expect.any(Number) },
    });
  });

  test.each(["[]<>(a = 3)", "<>[](a = 3)", "WF_n(Next)", "\\A v \\in Nat : (a = v) ~> (a > v)", "<>(n[7] = 1)"])(
    "that no finite trace decides is named as not checked: %s",
    async (formula) => {
      const verdict = (await checkerWith(formula))(lines("a3"));
      const warnings = ["the liveness in P was not checked, because a trace is finite"];
      expect(verdict).toMatchObject({ kind: "accepted", warnings });
      expect(verdictText(verdict)).not.toContain("held");
    },
  );
});

test.each([
  ["\\A v \\in Nat : [][a' # v]_n", "cannot be enumerated"],
  ["\\A f \\in [1..9 -> 0..9] : [](a # f[1])", "at most 100000 elements"],
  ["\\A k \\in DOMAIN n : [](n[k] < 5)", "needs a constant set"],
  ["\\EE v : [](a = v)", "cannot be checked"],
  ["(a < 5) -+-> [](b < 5)", "cannot be checked"],
  ["[](a = 1 => [](\\E v : v = a))", "without a set"],
])("%s is refused, and not taken for liveness", async (formula, what) => {
  await expect(checkerWith(formula)).rejects.toMatchObject({
    code: "SPEC_INVALID",
    message: expect.stringContaining(what),
  });
});

test("a further conjunct of SPECIFICATION is refused", async () => {
  const units = "VARIABLE n\nSpec == n = 0 /\\ [][n' = 1]_n /\\ [](n = 0)";
  await expect(checkerOf(moduleOf(units, "SPECIFICATION Spec"))).rejects.toThrow("restricts its behaviours by n = 0");
});

test("each entry of the configuration that is not checked is named", async () => {
  const units =
    'EXTENDS TLC\nVARIABLE n\nInit == n = 0\nNext == n\' = 1\nSome == n = 0\nShallow == TLCGet("level") # 5';
  const entries =
    "CONSTRAINT Some ACTION_CONSTRAINT Next VIEW Some POSTCONDITION Shallow _POSSIBLE Some CHECK_DEADLOCK TRUE";
  const check = await checkerOf(moduleOf(units, `INIT Init NEXT Next INVARIANT Shallow CONSTANT Lost = 1 ${entries}`));
  expect(check([{ action: "Next" }]).warnings).toEqual([
    "the value of Lost is not used: the module has no such name",
    `these entries only steer a model checker, and were not checked: ${entries.replace(/(?<=[a-z]) /g, ", ")}`,
    "Shallow uses TLCGet, whose counters are 0 without a search",
  ]);
});
