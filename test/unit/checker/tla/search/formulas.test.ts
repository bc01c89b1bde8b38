import { describe, expect, test } from "vitest";
import { modelText } from "../../../../../src/checker/verify/model/model-report.ts";
import { runModel, type ModelRunOptions } from "../../../../../src/checker/verify/model/model-run.ts";
import { useForeignFiles } from "../../verify/foreign/foreign-files.ts";

const { moduleOf } = useForeignFiles();

const counter = `EXTENDS Naturals, TLC
VARIABLE n
Init == n = 0
Add(most) == n < most /\\ n' = n + 1
Next == Add(3)
Small == n < 2
Within(most) == INSTANCE Bounded WITH m <- n, Most <- most`;
const bounded = `---- MODULE Bounded ----
EXTENDS Naturals
CONSTANT Most
VARIABLE m
Limit == 9
Below == m < Limit
Spec == m = 0 /\\ [][m < Most /\\ m' = m + 1]_m /\\ WF_m(m < Most /\\ m' = m + 1)
====\n`;

function model(units: string, configuration: string, options: Partial<ModelRunOptions> = {}) {
  const file = moduleOf(`${counter}\n${units}`, `${configuration} CHECK_DEADLOCK FALSE`, { "Bounded.tla": bounded });
  return runModel({ file, workers: 1, ...options });
}

describe("SPECIFICATION", () => {
  test.each([
    ["an operator with arguments", "UpTo(most) == Init /\\ [][Add(most)]_n\nSpec == UpTo(3)"],
    ["an instance with arguments", "Spec == Within(3)!Spec"],
    ["an operator on formulas", "Both(F, G) == F /\\ G\nSpec == Both(Init, [][Next]_n)"],
    ["an operator as an argument", "With(F(_)) == F(3)\nSpec == With(LAMBDA most : Init /\\ [][Add(most)]_n)"],
    ["LET", "Spec == LET Run(most) == [][Add(most)]_n IN Init /\\ Run(3)"],
    ["a choice by a constant", "Spec == IF 1 > 2 THEN Init /\\ [][Add(1)]_n ELSE Init /\\ [][Next]_n"],
    ["CASE", "Spec == CASE 1 > 2 -> Init /\\ [][Add(1)]_n [] OTHER -> Init /\\ [][Next]_n"],
    ["a quantifier", "Spec == \\A most \\in {3} : Init /\\ [][Add(most)]_n"],
    ["fairness over an infinite set", "Spec == Init /\\ [][Next]_n /\\ \\A k \\in Nat : WF_n(Add(k))"],
    [
      "recursion",
      "RECURSIVE Fair(_)\nFair(k) == IF k = 0 THEN TRUE ELSE WF_n(Add(k)) /\\ Fair(k - 1)\nSpec == Init /\\ [][Next]_n /\\ Fair(2)",
    ],
  ])("is found behind %s", async (_, units) => {
    expect(await model(units, "SPECIFICATION Spec")).toMatchObject({ complete: true, distinct: 4 });
    expect((await model(units, "SPECIFICATION Spec INVARIANT Small")).violation).toMatchObject({ name: "Small" });
  });

  test.each([
    ["Init /\\ [][Next]_n /\\ []Small", "restricts its behaviours by n < 2"],
    ["Init /\\ [][Next]_n /\\ [](n = 1 => []Small)", "restricts its behaviours by [](n = 1 => []Small)"],
    ["Init /\\ [][Next]_n /\\ \\A k \\in {1} : [][n' > k]_n", "several next-state actions"],
    ["\\E most \\in {1, 3} : Init /\\ [][Add(most)]_n", "restricts its behaviours by"],
    ["[][Next]_n", "has no initial predicate"],
    ["Init", "names no next-state action"],
    ["Init /\\ [][Next]_n /\\ (Small -+-> Small)", "-+-> cannot be checked"],
    ["\\EE hidden : Init /\\ [][Next]_n", "cannot be checked"],
    ["Init /\\ [][\\E k : Add(k)]_n", "without a set"],
  ])("%s is refused", async (formula, what) => {
    await expect(model(`Spec == ${formula}`, "SPECIFICATION Spec INVARIANT Small")).rejects.toMatchObject({
      code: "SPEC_INVALID",
      message: expect.stringContaining(what),
    });
  });

  test("and INIT exclude each other", async () => {
    const both = model("Spec == Init /\\ [][Next]_n", "SPECIFICATION Spec INIT Init NEXT Next");
    await expect(both).rejects.toThrow("and also INIT or NEXT");
  });
});

test.each([
  ["None == n \\in {}", "INIT None NEXT Next INVARIANT Small", "has no initial state"],
  ["Large == n > 5", "INIT Init NEXT Next CONSTRAINT Large", "no initial state that satisfies the constraints"],
])("a search without an initial state is no success: %s", async (units, configuration, what) => {
  expect(await model(units, configuration)).toMatchObject({
    complete: false,
    violation: { kind: "error", error: expect.stringContaining(what) },
  });
});

describe("a property about safety", () => {
  const fair = "Spec == Init /\\ [][Next]_n /\\ WF_n(Next)";
  const check = (formula: string, more = "", options = {}) =>
    model(`${fair}\nP == ${formula}`, `SPECIFICATION Spec PROPERTY P ${more}`, options);

  test.each([
    ["\\A k \\in {2, 5} : [][n' <= k]_n", "\\A k \\in {3, 5} : [][n' <= k]_n"],
    ["\\A k \\in {2, 3} : Within(k)!Spec", "\\A k \\in {3} : Within(k)!Spec"],
    ["[](n = 1 => [](n < 3))", "[](n = 1 => [](n > 0))"],
    ["[](n < 2) \\/ [](n > 0)", "[](n < 4) \\/ [](n > 0)"],
    ["~<>(n = 3)", "~<>(n = 4)"],
  ])("is checked, also with --safety-only: %s", async (wrong, right) => {
    for (const safetyOnly of [false, true]) {
      expect((await check(wrong, "", { safetyOnly })).violation).toMatchObject({ name: "P" });
      expect(await check(right, "", { safetyOnly })).toMatchObject({ complete: true });
    }
  });

  test("is checked although a constraint leaves no fair behaviour", async () => {
    const { violation } = await check("[](n = 0 => [](n < 1))", "CONSTRAINT Small");
    expect(violation).toMatchObject({ name: "P" });
  });

  test("is refused, also with --safety-only, if it cannot be checked", async () => {
    for (const formula of ["\\A k \\in Nat : [][n' # k]_n", "\\A k \\in 0..n : [](n >= k)", "Small -+-> Small"])
      await expect(check(formula, "", { safetyOnly: true })).rejects.toMatchObject({ code: "SPEC_INVALID" });
  });

  test("has not held if its liveness was left out", async () => {
    const report = await check("[](n < 4) /\\ <>(n = 9)", "", { safetyOnly: true });
    expect(report).toMatchObject({ complete: true, partlyChecked: ["P"] });
    expect(modelText(report)).toMatch(/^complete: no error\n.*not checked \(liveness\): WF_n\(Next\); <>\(n = 9\)/s);
  });
});

test("a temporal property sees the counters and registers as they were after the expansion of a state", async () => {
  const units = `Counted == Next /\\ TLCSet(1, n)
Waits == [](n = 0 => [](n = 3 \\/ TLCGet("queue") = 1))
Empty == [](n = 0 => [](TLCGet("queue") = 1))
Follows == [](n = 0 => [](n = 3 \\/ TLCGet(1) = n))`;
  const violated = async (property: string) =>
    (await model(units, `INIT Init NEXT Counted PROPERTY ${property}`)).violation?.name;
  expect(await Promise.all(["Waits", "Empty", "Follows"].map(violated))).toEqual([undefined, "Empty", undefined]);
});

describe("a value in the configuration", () => {
  const top = (configuration: string) => {
    const units = `EXTENDS Bounded\nThree == 3\nT == INSTANCE Bounded\nSafe == T!Below`;
    const file = moduleOf(units, `SPECIFICATION Spec INVARIANT Safe CHECK_DEADLOCK FALSE ${configuration}`, {
      "Bounded.tla": bounded,
    });
    return runModel({ file, workers: 1 });
  };

  test.each(["Limit = 3", "Limit <- Three"])("reaches an instance: %s", async (statement) => {
    expect((await top(`CONSTANTS Most = 5 ${statement}`)).violation).toMatchObject({ name: "Safe" });
  });

  test("is named if no module has its name", async () => {
    expect(await top("CONSTANTS Most = 5 Limt = 3 n1 = n1")).toMatchObject({
      complete: true,
      warnings: ["the value of Limt is not used: the module has no such name"],
    });
  });

  test("and a replacement exclude each other", async () => {
    await expect(top("CONSTANTS Most = 5 Limit = 3 Limit <- Three")).rejects.toThrow("Limit has a value, and is also");
  });
});
