import { dirname, join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { readsOwnTrace } from "../../../../../src/checker/verify/foreign/own-trace.ts";
import { checkTlcTrace } from "../../../../../src/checker/verify/foreign/tlc-trace-check.ts";
import { readModel } from "../../../../../src/checker/verify/model-source.ts";
import { modelText } from "../../../../../src/checker/verify/model/model-report.ts";
import { runModel } from "../../../../../src/checker/verify/model/model-run.ts";
import { verdictText } from "../../../../../src/checker/verify/report/report.ts";
import { type Content, useForeignFiles } from "./foreign-files.ts";

const { moduleOf } = useForeignFiles();
afterEach(() => vi.unstubAllEnvs());

const head = `EXTENDS Naturals, Sequences, TLC, Json, IOUtils
VARIABLES count, at
vars == <<count, at>>
Log == ndJsonDeserialize(IOEnv.OWN_TRACE)
Init == count = 0 /\\ at = 1
Open == at <= Len(Log)
Consume == Open /\\ count' = count + 1 /\\ count' = Log[at].count /\\ at' = at + 1
Report == PrintT(TLCGet("stats").distinct)
Whole == TLCGet("stats").diameter = Len(Log) + 1`;
const consume = "INIT Init NEXT Consume";
const noDeadlock = "CHECK_DEADLOCK FALSE";
const stutters = "Next == Consume \\/ (~Open /\\ UNCHANGED vars)";
const free = "Next == (count' = count + 1 \\/ (count > 500 /\\ count' = 0)) /\\ at' = at + 1";

function prepared(units: string, configuration: string, trace: Content) {
  const spec = moduleOf(`${head}\n${units}`, configuration, { "t.ndjson": trace });
  const file = join(dirname(spec), "t.ndjson");
  return { spec, file, verify: () => checkTlcTrace(readModel(spec), { file }) };
}

/** Returns lines that count from 1, with a mistake in the line `wrong`. */
const counting = (length: number, wrong = 0, more = {}) =>
  Array.from({ length }, (_, index) => ({ count: index + 1 === wrong ? 777 : index + 1, ...more }));

describe.each([
  ["a postcondition, and the default of the deadlock check", "", `${consume} POSTCONDITION Whole`],
  ["a deadlock check alone", stutters, "INIT Init NEXT Next"],
  ["a deadlock check beside a postcondition", stutters, "INIT Init NEXT Next POSTCONDITION Report CHECK_DEADLOCK TRUE"],
  [
    "an eventuality",
    "Spec == Init /\\ [][Consume]_vars /\\ WF_vars(Consume)\nP == <>~Open",
    `SPECIFICATION Spec PROPERTY P ${noDeadlock}`,
  ],
  [
    "the queue in a property",
    'P == [](Open => [](~Open \\/ TLCGet("queue") > 0))',
    `${consume} PROPERTY P ${noDeadlock}`,
  ],
  [
    "an action constraint",
    `${free}\nMatches == LET l == TLCGet("level") IN l <= Len(Log) /\\ count' = Log[l].count`,
    `INIT Init NEXT Next ACTION_CONSTRAINT Matches POSTCONDITION Whole ${noDeadlock}`,
  ],
  [
    "a state constraint",
    `${free}\nMatches == at <= Len(Log) + 1 /\\ (at > 1 => count = Log[at - 1].count)`,
    `INIT Init NEXT Next CONSTRAINT Matches POSTCONDITION Whole ${noDeadlock}`,
  ],
  ["no test of the end at all", "", `${consume} ${noDeadlock}`],
  ["a postcondition that only prints", "", `${consume} POSTCONDITION Report`],
  [
    "a postcondition that steps without a line fulfil",
    'Next == Consume \\/ (count < 99 /\\ count\' = count + 100 /\\ UNCHANGED at)\nDeep == TLCGet("stats").diameter > Len(Log)',
    "INIT Init NEXT Next POSTCONDITION Deep",
  ],
  [
    "a look at the previous and the next line",
    `Next == /\\ at > 1 => Log[at - 1].count > 0
        /\\ \\A earlier \\in 1..(at - 1) : Log[earlier].count > 0
        /\\ at < Len(Log) => Log[at + 1].count > 0
        /\\ Consume /\\ Log[at].count > 0`,
    "INIT Init NEXT Next POSTCONDITION Whole",
  ],
  [
    "the rest of the lines in a variable",
    "Start == count = 0 /\\ at = Log\nNext == at # <<>> /\\ count' = count + 1 /\\ count' = Head(at).count /\\ at' = Tail(at)",
    `INIT Start NEXT Next ${noDeadlock}`,
  ],
])("a specification with %s", (_, units, configuration) => {
  test("reads its own trace, and accepts a good one", async () => {
    const { spec, file, verify } = prepared(units, configuration, counting(4));
    expect(await readsOwnTrace(readModel(spec), [file])).toBe(true);
    expect(await verify()).toMatchObject({
      kind: "accepted",
      steps: 4,
      warnings: [],
      foreign: { reading: "own-trace" },
    });
  });

  test.each([1, 40, 60])("is rejected at line %i, in few words", async (line) => {
    const verdict = await prepared(units, configuration, counting(60, line)).verify();
    expect(verdict).toMatchObject({ code: "TRACE_REFUSED", line, steps: line - 1 });
    expect(verdictText(verdict)).toMatch(/false conditions.*count'? = [^\n]+\.count/s);
    expect(verdictText(verdict).split("\n").length).toBeLessThan(50);
  });
});

test("model names the line of a deadlock, in place of all states", async () => {
  const { spec, file } = prepared(stutters, "INIT Init NEXT Next", counting(60, 40));
  vi.stubEnv("OWN_TRACE", file);
  const text = modelText(await runModel({ file: spec, workers: 1 }));
  expect(text).toMatch(/^deadlock: .* a trace of 40 states\n\nno behaviour explains .*t\.ndjson:40\n/);
});

test("without a postcondition, the deadlock after the last line counts, as in TLC", async () => {
  expect(await prepared("", consume, counting(4)).verify()).toMatchObject({
    code: "TRACE_REFUSED",
    what: "there is a deadlock, and the search ends after 4 steps",
  });
});

test("a line is named although the specification stops before it reads it", async () => {
  const { verify } = prepared("Next == count < 2 /\\ Consume", `INIT Init NEXT Next ${noDeadlock}`, counting(3));
  expect(await verify()).toMatchObject({ code: "TRACE_REFUSED", line: 3, differences: [{ conjunct: "count < 2" }] });
});

test("each node may have a position of its own", async () => {
  const units = `Of == [n \\in {"a", "b"} |-> SelectSeq(Log, LAMBDA e : e.node = n)]
Start == count = 0 /\\ at = [n \\in {"a", "b"} |-> 1]
Next == \\E n \\in {"a", "b"} : /\\ at[n] <= Len(Of[n]) /\\ count' = count + Of[n][at[n]].add
                              /\\ Of[n][at[n]].add < 5 /\\ at' = [at EXCEPT ![n] = @ + 1]`;
  const verdictWith = (add: number) => {
    const lines = [1, add, 1, 1, 1].map((one, index) => ({ node: index < 2 ? "a" : "b", add: one }));
    return prepared(units, `INIT Start NEXT Next ${noDeadlock}`, lines).verify();
  };
  expect(await verdictWith(1)).toMatchObject({ kind: "accepted", steps: 5 });
  expect(await verdictWith(9)).toMatchObject({ code: "TRACE_REFUSED", line: 2 });
});

test("a temporal property is broken at its line, also if the specification ends its search", async () => {
  const units = 'P == [](count = 1 => [](count < 3))\nStops == at = 6 => TLCSet("exit", TRUE)';
  for (const more of ["", "CONSTRAINT Stops"]) {
    const verdict = await prepared(units, `${consume} PROPERTY P POSTCONDITION Report ${more}`, counting(9)).verify();
    expect(verdict).toMatchObject({ code: "INVARIANT_VIOLATED", law: "P", line: 3 });
  }
});

test("a specification may end its search before the last line, which is named, but no earlier", async () => {
  const verdictFor = (lines: number) =>
    prepared(
      'Stops == at = 4 => TLCSet("exit", TRUE)',
      `${consume} CONSTRAINT Stops ${noDeadlock}`,
      counting(lines),
    ).verify();
  expect(await verdictFor(4)).toMatchObject({ kind: "accepted", warnings: [expect.stringMatching(/^1 line of /)] });
  expect(await verdictFor(5)).toMatchObject({ kind: "undecided", line: 4 });
});

test("a search whose end nothing shows is undecided", async () => {
  const units =
    "Start == count = 0 /\\ at = {}\nNext == \\E e \\in {Log[i] : i \\in DOMAIN Log} : count' = count + 1 /\\ count' = e.count /\\ at' = at";
  const verdictWith = (postcondition: string) =>
    prepared(units, `INIT Start NEXT Next POSTCONDITION ${postcondition}`, counting(3)).verify();
  expect(await verdictWith("Report")).toMatchObject({ kind: "undecided" });
  expect(await verdictWith("Whole")).toMatchObject({ kind: "accepted" });
});

test("fields without a value in TLA+ matter only if they are computed with", async () => {
  const text = '{"count":1,"ns":1767261600123456789,"error":null,"in":[{"id":18446744073709551615}]}\n';
  const verdictWith = (condition: string) =>
    prepared(`Next == Consume /\\ ${condition}`, "INIT Init NEXT Next POSTCONDITION Whole", text).verify();
  expect((await verdictWith("TRUE")).kind).toBe("accepted");
  expect((await verdictWith("Log[at].ns > 0 /\\ Log[at].ns \\in Nat")).kind).toBe("accepted");
  for (const condition of ["Log[at].ns + 1 > 0", "Log[at].ns % 2 = 0"])
    expect(await verdictWith(condition)).toMatchObject({
      kind: "undecided",
      line: 1,
      what: expect.stringContaining("2^53"),
    });
});

describe("reading only constants from JSON does not switch the mode", () => {
  test.each([
    ["a field", 'JsonDeserialize("limits.json").most'],
    ["the first line", "ndJsonDeserialize(IOEnv.OWN_TRACE)[1].most"],
    ["all lines", "CHOOSE m \\in {Lines[i].most : i \\in DOMAIN Lines} : TRUE"],
    ["a table by state, in another file", 'ndJsonDeserialize("limits.ndjson")[n + 1].most'],
  ])("%s", async (_, most) => {
    const units = `EXTENDS Naturals, Sequences, TLC, Json, IOUtils
VARIABLE n
${most.includes("Lines") ? "Lines == ndJsonDeserialize(IOEnv.OWN_TRACE)" : ""}
Init == n = 0
Next == n < (${most}) /\\ n' = n + 1
Report == TLCGet("stats").distinct > 0`;
    for (const more of ["", "POSTCONDITION Report"]) {
      const spec = moduleOf(units, `INIT Init NEXT Next ${more}`);
      expect(await readsOwnTrace(readModel(spec), ["t.jsonl"])).toBe(false);
    }
  });
});

test("a predicate that must be possible, and never was, is no acceptance", async () => {
  const { verify } = prepared("Large == count > 9", `${consume} POSTCONDITION Whole _POSSIBLE Large`, counting(3));
  expect(await verify()).toMatchObject({ kind: "rejected", what: expect.stringContaining("Large was never true") });
});
