import { describe, expect, test } from "vitest";
import { verdictText } from "../../../../../src/checker/verify/report/report.ts";
import { useForeignFiles } from "./foreign-files.ts";

const { checkerOf, moduleOf } = useForeignFiles();
const checkerWith = (units: string, configuration = "INIT Init NEXT Next", others = {}) =>
  checkerOf(moduleOf(`EXTENDS Naturals, Sequences\n${units}`, configuration, others));
const states = (name: string, values: readonly unknown[]) => values.map((value) => ({ state: { [name]: value } }));

describe("an operator that is called Step", () => {
  const head = "VARIABLE n\nInit == n = 0\nStep(p) == n' = n + 1";

  test.each([
    ["a quantifier", "Next == \\A p \\in {1, 2} : Step(p)"],
    ["LET", "Next == LET Go == Step(1) IN Go"],
    ["an argument", "With(A(_)) == A(1)\nNext == n' = n + 1 /\\ With(Step)"],
    ["ENABLED", "Next == ENABLED Step(1) /\\ n' = n + 1"],
    ["a negation", "Next == n' = n + 1 /\\ ~~Step(1)"],
    ["a replacement", "Other(p) == FALSE\nNext == \\A p \\in {1} : Other(p)", "CONSTANT Other <- Step"],
  ])("does not read the lines if Next reaches it through %s", async (_, units, more = "") => {
    const check = await checkerWith(`${head}\n${units}`, `INIT Init NEXT Next ${more}`);
    expect(check(states("n", [77]))).toMatchObject({ code: "TRACE_REFUSED", foreign: { reading: "plain" } });
    expect(verdictText(check(states("n", [1])))).toContain(
      "the lines were read by their fields action, args and state",
    );
  });

  test("nor if it is no action", async () => {
    const check = await checkerWith("VARIABLE n\nStep(k) == k + 1\nInit == n = Step(0)\nNext == n' = n + 1");
    expect(check(states("n", [2]))).toMatchObject({ kind: "accepted", foreign: { reading: "plain" } });
  });

  test("otherwise it does, and the verdict says so", async () => {
    const check = await checkerWith(
      "VARIABLE n\nInit == n = 0\nNext == n' = n + 1\nStep(line) == Next /\\ n' = line.n",
    );
    for (const n of [1, 2]) expect(verdictText(check([{ n }]))).toContain("the lines were read by Step(line)");
  });
});

describe("a line without an action", async () => {
  const check = await checkerWith("VARIABLE n\nInit == n = 0\nAdd == n < 2 /\\ n' = n + 1\nNext == Add");

  test("may give the initial state, or repeat a state", () => {
    expect(check(states("n", [0, 1, 1, 2, 2]))).toMatchObject({ kind: "accepted", steps: 5 });
    expect(check(states("n", [0, 0]))).toMatchObject({ kind: "accepted", foreign: { untaken: ["Add"] } });
    expect(check(states("n", [0, 1, 0]))).toMatchObject({ code: "TRACE_REFUSED", line: 3 });
  });

  test("but a named action must be enabled", () => {
    for (const action of ["Add", "Next"])
      expect(check([...states("n", [1, 2]), { action, state: { n: 2 } }])).toMatchObject({
        code: "TRACE_REFUSED",
        line: 3,
      });
  });

  test.each(["Nat", "0..1000000000"])("says which of the initial states in %s it was", async (set) => {
    const open = await checkerWith(`VARIABLE n\nInit == n \\in ${set}\nNext == n' = n + 1`);
    expect(open(states("n", [900_000_000, 900_000_001])).kind).toBe("accepted");
    expect(open(states("n", [7, 9]))).toMatchObject({
      kind: "undecided",
      line: 2,
      differences: [{ conjunct: "n' = 9" }],
    });
  });
});

describe("a logged value from a huge set is only tested", () => {
  const digits = [1, 2, 3, 4, 5, 99];
  const wrong = [1, 2, 3, 4, 5, 100];

  test.each([
    ["x' \\in [1..6 -> 0..99]", digits, wrong],
    ["\\E f \\in [1..6 -> 0..99] : f[6] = 99 /\\ x' = f", digits, [1, 2, 3, 4, 5, 6]],
    ["\\E f \\in [1..6 -> 0..99] : Set(f)", digits, wrong],
    ["\\E k \\in 1..2, f \\in Seq(0..99) : IF k = 1 THEN Set(f) ELSE Set(f) /\\ x = 7", digits, wrong],
    ["x' \\in SUBSET (0..99)", digits, wrong],
    ["x' \\in [to : SUBSET (0..99), body : Nat]", { to: digits, body: 7 }, { to: wrong, body: 7 }],
    ["x' \\in [1..20 -> [1..2 -> SUBSET (0..99)]]", Array(20).fill([digits, []]), Array(20).fill([wrong, []])],
    [
      "x' \\in [{<<1, 2>>, <<3, 4>>} -> Nat]",
      [
        [[3, 4], 7],
        [[1, 2], 8],
      ],
      [
        [[3, 4], 7],
        [[3, 4], 8],
      ],
    ],
    ["\\E t \\in Nat : Set(t)", 2 ** 50, -1],
  ])("%s", async (action, right, other) => {
    const check = await checkerWith(`VARIABLE x\nInit == x = 0\nSet(v) == x' = v\nPick == ${action}\nNext == Pick`);
    expect(check([{ action: "Pick", state: { x: right } }]).kind).toBe("accepted");
    const verdict = check([{ action: "Pick", state: { x: other } }]);
    expect(verdict).toMatchObject({ code: "TRACE_REFUSED", differences: expect.arrayContaining([expect.anything()]) });
  });

  test("but not under ENABLED, which asks for any step", async () => {
    const check = await checkerWith("VARIABLE x\nInit == x = 0\nNext == ENABLED (x' \\in 1000..2000) /\\ x' = <<1>>");
    expect(check([{ action: "Next", state: { x: [1] } }]).kind).toBe("accepted");
  });
});

describe("the action of an instance", () => {
  const pipe =
    "---- MODULE Pipe ----\nEXTENDS Naturals\nVARIABLE length\nPut(k) == length' = length + k\nNext == Put(1)\n====\n";
  const both = (more: string) =>
    checkerWith(
      `VARIABLES a, b
In == INSTANCE Pipe WITH length <- a
Out == INSTANCE Pipe WITH length <- b
Init == a = 0 /\\ b = 0
${more}`,
      undefined,
      { "Pipe.tla": pipe },
    );
  const next = "Next == (In!Next /\\ UNCHANGED b) \\/ (Out!Put(1) /\\ UNCHANGED a)";
  const line = (action: string, a: number) => [{ action, state: { a } }];

  test("is named with its instance, or means all of that name", async () => {
    const check = await both(next);
    const kinds = (action: string) => [1, 0].map((a) => check(line(action, a)).kind);
    expect(["In!Put", "Out!Put", "Put"].map(kinds)).toEqual([
      ["accepted", "rejected"],
      ["rejected", "accepted"],
      ["accepted", "accepted"],
    ]);
    expect(check([{ action: "In!Put", args: [1] }])).toMatchObject({ foreign: { untaken: ["Out!Put"] } });
  });

  test("is not meant by the name of an action of the root module", async () => {
    const check = await both(`Put(k) == a' = 5 /\\ UNCHANGED b\n${next} \\/ Put(1)`);
    expect([5, 1].map((a) => check(line("Put", a)).kind)).toEqual(["accepted", "rejected"]);
  });
});
