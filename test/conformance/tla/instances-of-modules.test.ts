/** Models that instantiate other modules, and liveness of models whose states are reduced. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { modelText } from "../../../src/checker/verify/model/model-report.ts";
import { runModel, type ModelReport } from "../../../src/checker/verify/model/model-run.ts";

/** Explores the module M. `modules` contains the units of each module. */
function explore(modules: Readonly<Record<string, string>>, configuration: string): Promise<ModelReport> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-model-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, units] of Object.entries(modules))
    writeFileSync(join(directory, `${name}.tla`), `---- MODULE ${name} ----\n${units}\n====\n`);
  writeFileSync(join(directory, "M.cfg"), `${configuration} CHECK_DEADLOCK FALSE`);
  return runModel({ file: join(directory, "M.tla"), workers: 1 });
}

const Counter = `EXTENDS Naturals
CONSTANT Most
VARIABLE n
Below(k) == k < Most
Start == n = 0
Up == Below(n) /\\ n' = n + 1
Spec == Start /\\ [][Up]_n /\\ WF_n(Up)`;

test("an instance in a LET may contain actions, temporal formulas and bound names", async () => {
  const M = `EXTENDS Naturals
VARIABLE n
Step(Most) == LET C == INSTANCE Counter IN C!Up
Init == LET C == INSTANCE Counter WITH Most <- 0 IN C!Start
Next == \\E k \\in {2, 3} : Step(k) \\/ LET C(m) == INSTANCE Counter WITH Most <- m + k IN C(1)!Up
Spec == LET C == INSTANCE Counter WITH Most <- 2 IN C!Spec
Ends == <>(n = 2)
Small == n < 4`;
  expect(await explore({ M, Counter }, "INIT Init NEXT Next")).toMatchObject({ distinct: 5, complete: true });
  const { violation } = await explore({ M, Counter }, "INIT Init NEXT Next INVARIANT Small");
  expect(violation?.trace).toHaveLength(5);
  expect(await explore({ M, Counter }, "SPECIFICATION Spec PROPERTY Ends")).toMatchObject({
    distinct: 3,
    complete: true,
  });
});

test("a replacement can use the replaced definition through an instance in a LET", async () => {
  const M = "EXTENDS Counter\nWider(k) == LET C == INSTANCE Counter IN C!Below(k) \\/ k = 2";
  const report = await explore({ M, Counter }, "SPECIFICATION Spec CONSTANTS Most = 2 Below <- Wider");
  expect(report).toMatchObject({ distinct: 4, complete: true });
});

test("a configuration gives a value to a definition of an instantiated module", async () => {
  const Cell = "VARIABLE c\nEmpty == CHOOSE v : TRUE\nInit == c = Empty\nNext == c' = Empty";
  const M = "VARIABLE c\nI == INSTANCE Cell\nInit == I!Init\nNext == I!Next\nNever == c = 1";
  const run = "INIT Init NEXT Next INVARIANT Never CONSTANT";
  const { violation } = await explore({ M, Cell }, `${run} Empty = [Cell]nothing`);
  expect(violation?.trace[0]?.values).toMatchObject([{ name: "c", value: "nothing" }]);
  await expect(explore({ M, Cell }, `${run} Full = [Cell]1`)).rejects.toThrow("is not defined in Cell");
});

test.each([
  ["by WITH", "C == INSTANCE Counter WITH Most <- 2, n <- x \\div 2"],
  ["by its name", "n == x \\div 2\nC == INSTANCE Counter WITH Most <- 2"],
  ["in two steps", "C == INSTANCE Middle WITH n <- x \\div 2, kept <- x < 9"],
])("fairness of a refined action, whose variable is an expression %s", async (_, instance) => {
  const Middle = `VARIABLES n, kept
Inner == INSTANCE Counter WITH Most <- 2
Spec == Inner!Spec /\\ SF_<<n, kept>>(Inner!Up /\\ UNCHANGED kept)`;
  const M = `EXTENDS Naturals
CONSTANT Last
VARIABLE x
Next == x < Last /\\ x' = x + 1
Unfair == x = 0 /\\ [][Next]_x
Fair == Unfair /\\ WF_x(Next)
${instance}
Refines == C!Spec`;
  const verdict = async (specification: string, last: number): Promise<string | undefined> =>
    (await explore({ M, Counter, Middle }, `SPECIFICATION ${specification} PROPERTY Refines CONSTANT Last = ${last}`))
      .violation?.kind;
  expect(await verdict("Fair", 4)).toBeUndefined();
  expect(await verdict("Unfair", 4)).toBe("liveness");
  // No step of x is possible at 3, but the counter could take one.
  expect(await verdict("Fair", 3)).toBe("liveness");
});

test("the option of Java for the composition of actions counts as set", async () => {
  const M = `EXTENDS TLC\nASSUME TLCGet("-Dtlc2.tool.impl.Tool.cdot") = "true" /\\ TLCGet("-Dother") = "-Dother"`;
  expect(await explore({ M }, "")).toMatchObject({ complete: true });
});

test("liveness with SYMMETRY warns, and its counterexample consists of real steps", async () => {
  const M = `EXTENDS TLC
CONSTANT S
VARIABLES holder, seen
Pass == \\E s \\in S \\ {holder} : holder' = s /\\ seen' = seen \\cup {s}
Spec == holder \\in S /\\ seen = {} /\\ [][Pass]_<<holder, seen>> /\\ WF_holder(Pass)
Sym == Permutations(S)
Moves == []<><<Pass>>_holder
Stays == <>[][FALSE]_holder
Some == <>[](seen = {})`;
  const run = "SPECIFICATION Spec CONSTANT S = {a, b, c} SYMMETRY Sym PROPERTY";
  // A step that only exchanges two names leads to the same reduced state, and is still a step.
  const report = await explore({ M }, `${run} Moves`);
  expect(report).toMatchObject({ distinct: 4, complete: true, unchecked: [] });
  expect(modelText(report)).toContain("warning: with SYMMETRY, a check of liveness may miss a violation");
  expect((await explore({ M }, `${run} Stays`)).violation?.kind).toBe("liveness");
  const { violation } = await explore({ M }, `${run} Some`);
  expect(violation?.trace[1]?.action).toMatch(/^(Next|Pass)$/);
  for (const { at } of violation!.trace.slice(1)) expect(at).toBeDefined();
});

test("liveness with VIEW warns; safety alone does not", async () => {
  const M = `EXTENDS Naturals
VARIABLES x, steps
Next == x' = (x + 1) % 3 /\\ steps' = steps + 1
Spec == x = 0 /\\ steps = 0 /\\ [][Next]_<<x, steps>> /\\ WF_x(Next)
View == x
Returns == []<>(x = 2)
Rests == <>[](x = 2)`;
  const run = "SPECIFICATION Spec VIEW View";
  expect(await explore({ M }, `${run} PROPERTY Returns`)).toMatchObject({
    complete: true,
    warnings: [expect.stringContaining("with VIEW")],
  });
  expect((await explore({ M }, `${run} PROPERTY Rests`)).violation).toMatchObject({ kind: "liveness", backTo: 1 });
  expect((await explore({ M }, run)).warnings).toEqual([]);
});
