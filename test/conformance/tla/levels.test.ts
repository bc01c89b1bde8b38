/** The values of `TLCGet("level")` and of the diameter, which follow the way in which TLC counts. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type ModelReport, runModel } from "../../../src/checker/verify/model/model-run.ts";

async function explore(units: string, configuration: string): Promise<ModelReport & { printed: string[] }> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-levels-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "M.tla");
  const head = 'EXTENDS Naturals, Sequences, TLC\nVARIABLE x\nL == TLCGet("level")\nD == TLCGet("stats").diameter';
  writeFileSync(file, `---- MODULE M ----\n${head}\n${units}\n====\n`);
  writeFileSync(join(directory, "M.cfg"), `${configuration} CHECK_DEADLOCK FALSE`);
  const printed: string[] = [];
  return { ...(await runModel({ file, workers: 1, print: (text) => printed.push(text) })), printed };
}

const follows = (log: string): string => `Log == ${log}
Spec == x = 0 /\\ [][x' = x + 1 \\/ UNCHANGED x]_x
Follows == L <= Len(Log) /\\ CASE Log[L] = "up" -> x' = x + 1 [] Log[L] = "stay" -> x' = x [] OTHER -> x' + 1 = x
View == <<x, L>>
All == D - 1 = Len(Log)`;
const ofTrace = "SPECIFICATION Spec VIEW View ACTION_CONSTRAINT Follows POSTCONDITION All";

test("a trace with stuttering steps is accepted if the level is part of the view", async () => {
  const report = await explore(follows('<<"up", "stay", "up", "stay", "stay">>'), ofTrace);
  expect(report).toMatchObject({ violation: undefined, generated: 13, distinct: 6, depth: 6 });
});

test("such a trace is rejected at a line that the specification does not allow", async () => {
  const report = await explore(follows('<<"stay", "up", "down", "stay">>'), ofTrace);
  expect(report).toMatchObject({ violation: { kind: "postcondition" }, distinct: 3, depth: 3 });
});

test("each part of a model sees the level of its unprimed state, and the diameter so far", async () => {
  const { printed } = await explore(
    `ASSUME PrintT(<<"assume", L>>)
Init == x = 0 /\\ PrintT(<<"init", L, D>>)
Next == x' = x + 1 /\\ PrintT(<<"next", x, L, L', D>>)
Small == PrintT(<<"constraint", x, L, D>>) /\\ x < 2
Allowed == PrintT(<<"action constraint", x, L, L', D>>)
View == IF PrintT(<<"view", x, L, D>>) THEN x ELSE x
Always == PrintT(<<"invariant", x, L, D>>)
Steps == PrintT(<<"initially", x, L>>) /\\ [][PrintT(<<"property", x, L, L', D>>)]_x
After == PrintT(<<"postcondition", L, D>>)`,
    `INIT Init NEXT Next CONSTRAINT Small ACTION_CONSTRAINT Allowed VIEW View INVARIANT Always PROPERTY Steps
POSTCONDITION After`,
  );
  expect(printed).toEqual([
    '<<"assume", 0>>',
    '<<"init", 0, 1>>',
    '<<"constraint", 0, 1, 1>>',
    '<<"view", 0, 1, 1>>',
    '<<"invariant", 0, 1, 1>>',
    '<<"initially", 0, 1>>',
    '<<"next", 0, 1, 2, 1>>',
    '<<"constraint", 1, 2, 1>>',
    '<<"action constraint", 0, 1, 2, 1>>',
    '<<"view", 1, 2, 1>>',
    '<<"invariant", 1, 2, 2>>',
    '<<"property", 0, 1, 2, 2>>',
    '<<"next", 1, 2, 3, 2>>',
    '<<"constraint", 2, 3, 2>>',
    '<<"invariant", 2, 3, 2>>',
    '<<"property", 1, 2, 3, 2>>',
    '<<"postcondition", 0, 2>>',
  ]);
});

test("an invariant that reads the level is evaluated after a step that changes no variable", async () => {
  const units = "Init == x = 0\nNext == x' = x\nView == <<x, L>>\nShort == L < 9\nEarly == x = 0 /\\ L < 4";
  const { violation } = await explore(units, "INIT Init NEXT Next VIEW View CONSTRAINT Short INVARIANT Early");
  expect(violation).toMatchObject({ kind: "invariant", name: "Early" });
  expect(violation?.trace).toHaveLength(4);
});

test("the view is not evaluated for a state outside the constraints", async () => {
  const units = "Init == x = 0\nNext == x' = x\nView == <<7, 8, 9>>[L]\nShort == L <= 3";
  const report = await explore(units, "INIT Init NEXT Next VIEW View CONSTRAINT Short");
  expect(report).toMatchObject({ violation: undefined, distinct: 3 });
});

test("a counterexample names actions that read the level, and its alias shows the level of each state", async () => {
  const units = `Init == x = 0
Odd == L % 2 = 1 /\\ x' = x + 1
Even == L % 2 = 0 /\\ x' = x + 1
Next == Odd \\/ Even
Small == x < 3
Shown == [level |-> L]`;
  const { violation } = await explore(units, "INIT Init NEXT Next INVARIANT Small ALIAS Shown");
  expect(violation?.trace.map(({ action, values }) => `${action} ${values[0]?.value}`)).toEqual([
    "Init 1",
    "Odd 2",
    "Even 3",
    "Odd 4",
  ]);
});

test("a liveness property sees the level of each state", async () => {
  const units = `Next == x < 3 /\\ x' = x + 1
Spec == x = 0 /\\ [][Next]_x /\\ WF_x(Next)
Second == <>(x = 1 /\\ L = 2)
Never == <>(x = 1 /\\ L # 2)`;
  expect((await explore(units, "SPECIFICATION Spec PROPERTY Second")).violation).toBeUndefined();
  expect((await explore(units, "SPECIFICATION Spec PROPERTY Never")).violation).toMatchObject({ kind: "liveness" });
});
