import { dirname, join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { readsOwnTrace } from "../../../../../src/checker/verify/foreign/own-trace.ts";
import { checkTlcTrace } from "../../../../../src/checker/verify/foreign/tlc-trace-check.ts";
import { readModel } from "../../../../../src/checker/verify/model-source.ts";
import { modelText } from "../../../../../src/checker/verify/model/model-report.ts";
import { runModel } from "../../../../../src/checker/verify/model/model-run.ts";
import { type Content, jsonLines, useForeignFiles } from "./foreign-files.ts";

const { lock, moduleOf } = useForeignFiles();
afterEach(() => vi.unstubAllEnvs());

const configuration = `INIT TraceInit NEXT TraceNext POSTCONDITION Accepted CHECK_DEADLOCK FALSE INVARIANT OneHolder
CONSTANTS Replicas = {"r1", "r2", "r3"} Clients = {"c1", "c2"} Nil = Nil\n`;
const head = "EXTENDS Lock, Sequences, TLC, Json, IOUtils\nAll == ndJsonDeserialize(IOEnv.LOCK_TRACE)";
const events = `Is(op) == Position <= Len(Log) /\\ Log[Position].op = op
Locks == Is("lock") /\\ Acquire(Log[Position].c)
Unlocks == Is("unlock") /\\ Release(Log[Position].c)
Grants == Is("grant") /\\ \\E r \\in Replicas : Grant(r, Log[Position].c)`;
const withVariable = `VARIABLE l\nPosition == l\n${events}\nTraceInit == Init /\\ l = 1`;
const logged = "(Locks \\/ Unlocks \\/ Grants) /\\ l' = l + 1";
const byDiameter = 'Accepted == TLCGet("stats").diameter = Len(Log) + 1';

const idioms = {
  "a variable for the position": `Log == All\n${withVariable}\nTraceNext == ${logged}\n${byDiameter}`,
  "the level as position": `Log == All\nPosition == TLCGet("level")\n${events}\nTraceInit == Init
TraceNext == Locks \\/ Unlocks \\/ Grants\n${byDiameter}`,
  "an assertion in the postcondition": `Log == All\n${withVariable}\nTraceNext == ${logged}
Accepted == Assert(TLCGet("stats").diameter = Len(Log) + 1, "rejected")`,
  "steps without a line, and a register for the progress": `Log == All\n${withVariable} /\\ TLCSet(1, 1)
TraceNext == \\/ ${logged} /\\ TLCSet(1, IF l' > TLCGet(1) THEN l' ELSE TLCGet(1))
             \\/ \\E r \\in Replicas, c \\in Clients : (Grant(r, c) \\/ Revoke(r, c)) /\\ UNCHANGED l
Accepted == TLCGet(1) = Len(Log) + 1`,
};

const line = (op: string, c: string) => ({ op, c });
const good = [line("grant", "c1"), line("grant", "c1"), line("lock", "c1"), line("grant", "c2")];
const bad = [...good, line("lock", "c2"), line("unlock", "c1")];

function prepared(body: string, trace: Content, more = "") {
  const spec = moduleOf(`${head}\n${body}`, configuration + more, { "t.ndjson": trace });
  const file = join(dirname(spec), "t.ndjson");
  return { spec, file, verify: () => checkTlcTrace(readModel(spec), { file }) };
}

describe.each(Object.entries(idioms))("%s", (_, body) => {
  test("accepts a good trace", async () => {
    const foreign = { untaken: ["Unlocks"] };
    expect(await prepared(body, good).verify()).toMatchObject({ kind: "accepted", steps: 4, foreign });
  });

  test("verify and model name the first line that no behaviour explains", async () => {
    const { spec, file, verify } = prepared(body, bad);
    const differences = expect.arrayContaining([expect.objectContaining({ at: "Lock:13" })]);
    expect(await verify()).toMatchObject({ code: "TRACE_REFUSED", file, line: 5, steps: 4, differences });
    vi.stubEnv("LOCK_TRACE", file);
    const report = await runModel({ file: spec, workers: 1 });
    expect(report).toMatchObject({ complete: false, violation: {}, unexplained: { line: 5, differences } });
    expect(modelText(report)).toContain(`no behaviour explains ${file}:5\n    {"op":"lock","c":"c2"}`);
  });
});

const usual = idioms["a variable for the position"];

test("the line is that of the file, although the specification filters lines and some are empty", async () => {
  const filtered = usual.replace("Log == All", 'Log == SelectSeq(All, LAMBDA e : e.op # "debug")');
  const trace = `\n${jsonLines(bad.flatMap((one) => [line("debug", ""), one]))}`;
  expect(await prepared(filtered, trace).verify()).toMatchObject({ line: 11 });
});

test("lines that were copied give the item and the conditions", async () => {
  const copied = usual.replace(
    "Log == All",
    "Log == TLCEval([i \\in DOMAIN All |-> [op |-> All[i].op, c |-> All[i].c]])",
  );
  expect(await prepared(copied, bad).verify()).toMatchObject({
    line: 0,
    what: expect.stringContaining("M does not allow item 5 of its trace"),
    differences: [{ at: "Lock:13" }],
  });
});

test("no line is blamed if the postcondition is false for another reason", async () => {
  expect(await prepared(`${usual} /\\ FALSE`, good).verify()).toMatchObject({ kind: "rejected", line: 0 });
});

test("a broken invariant has its line", async () => {
  const { verify } = prepared(`${usual}\nFree == holders = {}`, good, "INVARIANT Free");
  expect(await verify()).toMatchObject({ code: "INVARIANT_VIOLATED", law: "Free", line: 3 });
});

test("the search for the actions that came up changes no register", async () => {
  const counting = `Log == All\n${withVariable} /\\ TLCSet(1, 0)\nTraceNext == ${logged} /\\ TLCSet(1, TLCGet(1) + 1)
Accepted == TLCGet(1) = 3`;
  expect((await prepared(counting, [line("grant", "c1")]).verify()).kind).toBe("accepted");
});

test("an empty, damaged or other trace is not accepted", async () => {
  expect(await prepared(usual, "").verify()).toMatchObject({ code: "TRACE_EMPTY" });
  expect(await prepared(usual, `${jsonLines(good)}\n{"op"`).verify()).toMatchObject({ code: "TRACE_INVALID", line: 6 });
  expect(await prepared(usual, [good[0], { op: "lock" }]).verify()).toMatchObject({ kind: "undecided", line: 2 });
  const other = prepared(usual, good).file;
  const fixed = usual.replace("Log == All", `Log == ndJsonDeserialize("${other}")`);
  await expect(prepared(fixed, bad).verify()).rejects.toThrow(`M reads ${other}, and not`);
});

test("an ordinary specification beside such a one stays ordinary", async () => {
  const { spec } = prepared(usual, good);
  const kinds = [spec, join(dirname(spec), "Lock.tla"), lock].map((file) => readsOwnTrace(readModel(file)));
  expect(await Promise.all(kinds)).toEqual([true, false, false]);
});
