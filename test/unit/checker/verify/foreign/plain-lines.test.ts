import { fc, test as property } from "@fast-check/vitest";
import { describe, expect, test } from "vitest";
import { verdictText } from "../../../../../src/checker/verify/report/report.ts";
import { blocksIn } from "../../../../manual.ts";
import { acquire, grant, useForeignFiles } from "./foreign-files.ts";

const { checkerOf, lock, moduleOf } = useForeignFiles();
const check = await checkerOf(lock);
const lockConstants = "CONSTANTS Replicas = {r1, r2, r3} Clients = {c1, c2} Nil = Nil";
const plain = "INIT Init NEXT Next";

describe("an ordinary specification", () => {
  test("accepts a run, and says what it has exercised", () => {
    const verdict = check([grant("r1", "c1"), grant("r2", "c1"), acquire("c1", { state: { holders: ["c1"] } })]);
    expect(verdict).toMatchObject({ kind: "accepted", steps: 3, widest: 1, exercised: { OneHolder: 1 }, warnings: [] });
    expect(verdictText(verdict)).toContain("actions that never came up: Release, Revoke, ForceUnlock");
  });

  test("a rejection has the line, the false condition with its values, and the steps before", () => {
    const verdict = check([grant("r1", "c1"), grant("r2", "c2"), acquire("c1"), grant("r3", "c1")]);
    expect(verdict).toMatchObject({ kind: "rejected", code: "TRACE_REFUSED", line: 3, steps: 2 });
    const text = verdictText(verdict);
    expect(text).toMatch(/at \S+t\.jsonl:3\n {2}Lock does not allow Acquire\(c1\)\./);
    expect(text).toContain("Lock:13  2 * Cardinality(Votes(c)) > Cardinality(Replicas)   in Next > Acquire");
    expect(text).toContain("Votes(c) = {r1}");
    expect(text).toMatch(/the previous lines\n.*t\.jsonl:1 .*"r1".*\n.*t\.jsonl:2 .*"r2".*\n\n/);
  });

  test("a variable that differs is shown with the value that the action gives it", () => {
    expect(check([grant("r1", "c1", { state: { "vote[r1]": "c2", holders: [] } })])).toMatchObject({
      code: "TRACE_REFUSED",
      differences: [{ at: "Lock:10", conjunct: "vote'[r1] = c2", values: [{ expression: "vote'[r1]", value: "c1" }] }],
    });
    expect(check([grant("r1", "c1", { state: { "vote[r9]": "c1" } })]).kind).toBe("rejected");
  });

  test("an argument outside of the set in Next is refused, although the action alone would be true", () => {
    const values = [
      { expression: "args.c", value: '"c3"' },
      { expression: "Clients", value: "{c1, c2}" },
    ];
    expect(check([grant("r1", "c3")])).toMatchObject({ differences: [{ conjunct: "args.c \\in Clients", values }] });
  });

  test("a later line decides among the explanations of an earlier one", () => {
    const open = [
      { action: "Grant", args: { r: "r1" } },
      { action: "Grant", args: { r: "r2" } },
    ];
    expect(check([...open, acquire("c2")])).toMatchObject({ kind: "accepted", widest: 4 });
    expect(check([...open, acquire("c2"), { action: "Release", args: ["c1"] }])).toMatchObject({ line: 4 });
    expect(check([...open, acquire("c2")], { bound: 3 })).toMatchObject({ kind: "undecided", line: 2 });
  });

  test("a line without an action is any step, and its action is found", () => {
    const verdict = check([{ state: { vote: { r1: "c1", r2: null, r3: null } } }]);
    expect(verdict).toMatchObject({
      kind: "accepted",
      foreign: { untaken: ["Acquire", "Release", "Revoke", "ForceUnlock"] },
    });
    expect(check([{ state: { holders: ["c1"] } }]).kind).toBe("rejected");
  });

  test.each([
    [{ action: "Aquire", args: ["c1"] }, '"Aquire" is not an action', "Did you mean Acquire?"],
    [{ action: "force_unlock" }, "is not an action", "Did you mean ForceUnlock?"],
    [{ action: "Votes", args: ["c1"] }, "is not an action", "There are: Next, Acquire"],
    [grant("r1", "c1", { state: { "votes[r1]": "c1" } }), '"votes" is not a variable', "Did you mean vote?"],
    [{ action: "Grant", args: { replica: "r1" } }, "not a parameter of Grant", "There are: r, c."],
    [{ action: "Grant", args: ["r1"] }, "Grant(r, c) takes 2 arguments, and the line has 1", "in an object"],
    [{ event: "Grant" }, "no field `action`", "Step(line)"],
    [{}, "no field `action`", "Step(line)"],
    [grant("r1", "c1", { state: [] }), "`state` is not an object", "A line looks like"],
  ])("%j is a usage error", (line, what, next) => {
    expect(() => check([grant("r3", "c1"), line])).toThrow(
      expect.objectContaining({
        code: "INVALID_ARGUMENT",
        message: expect.stringMatching(/t\.jsonl:2: /),
        place: { next: expect.stringContaining(next) },
      }),
    );
    expect(() => check([line])).toThrow(what);
  });

  test("fields that are not checked are named", () => {
    const { warnings } = check([grant("r1", "c1", { stat: { holders: ["c1"] }, node: "r1", time: 1.5 })]);
    expect(warnings).toEqual(["these fields of the lines were not checked: stat, time"]);
  });
});

describe("the routes through Next", async () => {
  const spec = moduleOf(
    `EXTENDS Naturals
VARIABLES x, up, ticks
vars == <<x, up, ticks>>
Other == INSTANCE Doubling
Init == x = 1 /\\ up = {1} /\\ ticks = 0
Set(n, v) == x' = v /\\ UNCHANGED up
Start(n) == up' = up \\cup {n} /\\ UNCHANGED x
Step(n) == x' = x + n /\\ UNCHANGED up
Node(m, w) == IF m \\in up THEN Set(m, w) ELSE Start(m)
Next == /\\ \\/ \\E n \\in 1..2, v \\in Nat : Node(n, v)
           \\/ LET k == x % 2 IN CASE k = 1 -> Step(k + 1) [] OTHER -> Other!Double /\\ UNCHANGED up
        /\\ ticks' = ticks + 1
Spec == Init /\\ [][Next]_vars /\\ WF_vars(Next)
Grows == <>(x > 5)
Small == x < 3`,
    "SPECIFICATION Spec PROPERTY Grows CONSTRAINT Small",
    { "Doubling.tla": "---- MODULE Doubling ----\nEXTENDS Naturals\nVARIABLE x\nDouble == x' = 2 * x\n====\n" },
  );
  const set = (n: number, v: number) => ({ action: "Set", args: [n, v] });

  describe.each([await checkerOf(spec), await checkerOf(spec, true)])("with and without generated code", (routed) => {
    test("an argument comes from an infinite set, through a definition, and the other conjuncts apply", () => {
      expect(
        routed([set(1, 1_700_000_000_000), { action: "Double", state: { x: 3_400_000_000_000, ticks: 2 } }]),
      ).toMatchObject({
        kind: "accepted",
        foreign: { untaken: ["Start", "Step"] },
        exercised: { Grows: 2 },
        warnings: [
          "these entries only steer a model checker, and were not checked: CONSTRAINT Small",
          "the fairness in Spec was not checked, because a trace is finite",
        ],
      });
    });

    test("the conditions on the way count", () => {
      expect(routed([set(2, 5)])).toMatchObject({ differences: [{ conjunct: "m \\in up" }] });
      expect(routed([set(1, -1)])).toMatchObject({ differences: [{ conjunct: "args.v \\in Nat" }] });
      expect(routed([{ action: "Double" }]).kind).toBe("rejected");
    });

    test("an action may be called Step, and its argument may be an expression", () => {
      expect(routed([{ action: "Step", args: [2], state: { x: 3 } }]).kind).toBe("accepted");
      expect(routed([{ action: "Step", args: [1] }])).toMatchObject({ differences: [{ conjunct: "args.n = k + 1" }] });
    });

    test("what cannot be inferred or computed is undecided", () => {
      const undecided = (what: string) => ({ kind: "undecided", what: expect.stringContaining(what) });
      expect(routed([{ action: "Set", args: { n: 1 } }])).toMatchObject(undecided("Nat cannot be enumerated"));
      expect(routed([set(1, 2 ** 53 - 2), { action: "Double" }])).toMatchObject(undecided("beyond 2^53"));
    });
  });

  test("a variable from an infinite set is taken from the line", async () => {
    const clock = await checkerOf(
      moduleOf("EXTENDS Naturals\nVARIABLE now\nInit == now = 0\nNext == now' \\in Nat /\\ now' > now", plain),
    );
    const at = (now: number) => ({ action: "Next", state: { now } });
    expect(clock([at(1_700_000_000_000), at(2 ** 53 - 1)]).kind).toBe("accepted");
    expect(clock([at(7), at(6)])).toMatchObject({ line: 2, differences: [{ conjunct: "now' > now" }] });
  });

  test("arithmetic below -2^53 is an error, too", async () => {
    const down = await checkerOf(
      moduleOf("EXTENDS Integers\nVARIABLE x\nInit == x = -9007199254740991\nNext == x' = x - 2", plain),
    );
    expect(down([{ action: "Next" }]).kind).toBe("undecided");
  });
});

describe("invariants", async () => {
  const counters = await checkerOf(
    moduleOf(
      `EXTENDS Integers
VARIABLE n
Init == n = [k \\in {"a", "b"} |-> 0]
Add(k, d) == n' = [n EXCEPT ![k] = @ + d]
Next == \\E k \\in {"a", "b"}, d \\in {-1, 1, 3} : Add(k, d)
Low == \\A k \\in DOMAIN n : n[k] < 3
Rises == [][n'["a"] >= n["a"]]_n`,
      `${plain} INVARIANT Low PROPERTY Rises`,
    ),
  );
  const add = (k: string, d: number) => ({ action: "Add", args: [k, d] });

  test("are checked in each state, and the report names the element", () => {
    const verdict = counters([add("a", 1), add("b", 3), add("b", -1)]);
    expect(verdict).toMatchObject({ code: "INVARIANT_VIOLATED", law: "Low", line: 2, warnings: [] });
    expect(verdictText(verdict)).toMatch(/M:7 {2}n\[k\] < 3\n +n\[k\] = 3\n.*\n +k = "b"/);
  });

  test("so are properties of steps", () => {
    expect(counters([add("a", -1)])).toMatchObject({
      law: "Rises",
      differences: [{ conjunct: `n'["a"] >= n["a"]` }, {}],
    });
  });

  test("an explanation that breaks one is given up with a warning", () => {
    expect(counters([{ action: "Add", args: { k: "b" } }])).toMatchObject({
      kind: "accepted",
      warnings: [expect.stringMatching(/t\.jsonl:1: an explanation that breaks Low was given up/)],
    });
  });

  test("the initial state is checked", async () => {
    const wrong = await checkerOf(
      moduleOf("VARIABLE x\nInit == x = 1\nNext == x' = 0\nZero == x = 0", `${plain} INVARIANT Zero`),
    );
    expect(wrong([{ action: "Next" }])).toMatchObject({ what: "Zero does not hold in the initial state" });
  });
});

describe("Step(line) and Unlogged, as the manual has them", async () => {
  const [text = ""] = blocksIn("docs/reference/other-systems.md", "tla");
  const spec = (configuration: string, more = "") =>
    moduleOf(`EXTENDS LockTrace\n${more}`, configuration, { "LockTrace.tla": text });
  const own = await checkerOf(spec(`${plain} ${lockConstants} INVARIANT OneHolder`));
  const line = (op: string, client: string) => ({ op, client });

  test("steps without a line are inferred", () => {
    expect(verdictText(own([line("lock", "c1")]))).toContain("with steps of Unlogged between them");
    expect(own([line("lock", "c1")])).toMatchObject({ kind: "accepted", foreign: { untaken: ["Release"] } });
    expect(own([line("lock", "c1"), line("unlock", "c1"), line("lock", "c2")]).kind).toBe("accepted");
  });

  test("they explain no impossible line, and they count towards the bound", () => {
    const verdict = own([line("lock", "c1"), line("lock", "c2")]);
    expect(verdict).toMatchObject({ line: 2, differences: [{ within: ["Acquire"] }] });
    expect(own([line("lock", "c1")], { bound: 20 }).kind).toBe("undecided");
  });

  test("invariants hold in the states between the lines", async () => {
    const strict = await checkerOf(
      spec(
        `${plain} ${lockConstants} INVARIANT Never`,
        "Never == holders = {} => Cardinality({r \\in Replicas : vote[r] # Nil}) # 1",
      ),
    );
    expect(strict([line("lock", "c1")])).toMatchObject({
      code: "INVARIANT_VIOLATED",
      what: "the line needs a step of Unlogged, after which Never does not hold",
    });
    expect(strict([line("unlock", "c1")])).toMatchObject({ code: "TRACE_REFUSED" });
  });
});

describe("against a lock that is written in TypeScript", () => {
  const replicas = ["r1", "r2", "r3"];
  const clients = ["c1", "c2"];
  interface Lock {
    readonly vote: Readonly<Record<string, string | null>>;
    readonly holders: readonly string[];
  }
  const actions: Readonly<Record<string, (state: Lock, r: string, c: string) => Lock | false>> = {
    Grant: ({ vote, holders }, r, c) => vote[r] === null && { vote: { ...vote, [r]: c }, holders },
    Revoke: ({ vote, holders }, r, c) =>
      vote[r] === c && !holders.includes(c) && { vote: { ...vote, [r]: null }, holders },
    Acquire: ({ vote }, _, c) => replicas.filter((r) => vote[r] === c).length > 1 && { vote, holders: [c] },
    Release: ({ vote, holders }, _, c) => holders.includes(c) && { vote, holders: [] },
  };
  const maybe = <T>(...values: readonly T[]) => fc.constantFrom(undefined, undefined, ...values);
  const lineArbitrary = fc.record({
    action: fc.constantFrom("Grant", "Grant", "Grant", "Acquire", "Acquire", "Revoke", "Release"),
    r: maybe(...replicas),
    c: maybe(...clients),
    first: fc.constantFrom(undefined, undefined, undefined, undefined, null, "c1"),
  });

  property.prop([fc.array(lineArbitrary, { minLength: 1, maxLength: 8 })], { numRuns: 300 })(
    "the check stops at the first line that no behaviour explains",
    (lines) => {
      let states: readonly Lock[] = [{ vote: { r1: null, r2: null, r3: null }, holders: [] }];
      const failing = lines.findIndex(({ action, r, c, first }) => {
        const next = states.flatMap((state) =>
          (r === undefined ? replicas : [r]).flatMap((one) =>
            (c === undefined ? clients : [c]).flatMap((other) => actions[action]!(state, one, other) || []),
          ),
        );
        const fitting = next.filter(({ vote }) => first === undefined || vote.r1 === first);
        states = [...new Map(fitting.map((state) => [JSON.stringify(state), state])).values()];
        return states.length === 0;
      });
      const written = lines.map(({ action, r, c, first }) => ({
        action,
        args: action === "Grant" || action === "Revoke" ? { r, c } : { c },
        state: { "vote[r1]": first },
      }));
      const refused = {
        code: "TRACE_REFUSED",
        line: failing + 1,
        differences: expect.arrayContaining([expect.anything()]),
      };
      expect(check(written)).toMatchObject(failing < 0 ? { kind: "accepted" } : refused);
    },
  );
});

test("an action that has nothing to choose from is explained by the empty set", async () => {
  const body =
    "VARIABLE sent\nInit == sent = {}\nReceive(m) == sent' = sent \\ {m}\nNext == \\E m \\in sent : Receive(m)";
  expect((await checkerOf(moduleOf(body, plain)))([{ action: "Receive" }])).toMatchObject({
    differences: [{ conjunct: "\\E m \\in sent", values: [{ expression: "sent", value: "{}" }] }],
  });
});
