/** What a verdict says about the branches that a run has taken, and about the cause of a rejection. */

import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { verdictText } from "../../../../../src/checker/verify/report/report.ts";
import { blixard } from "../../../cli/captured.ts";
import { useForeignFiles } from "./foreign-files.ts";

const { directoryWith, moduleOf, checkerOf } = useForeignFiles();
const step = (action: string, ...args: readonly unknown[]) => ({ action, args });

describe.each([false, true])("branches, with the interpreter alone: %s", async (interpret) => {
  const spec = moduleOf(
    `EXTENDS Naturals
VARIABLE x
Limit == IF TRUE THEN 9 ELSE 8
Half == IF x > 4 THEN 4 ELSE x
Init == x = 0
Grow == x' = x + 1
Shrink == x' = x - 1
Step(n) == IF n > 1 THEN Grow ELSE Shrink
Set(n) == x' = CASE n = 1 -> 1 [] n = 2 -> Limit [] OTHER -> Half
Pick(n) == \\/ (IF n = 1 THEN x > 20 ELSE TRUE) /\\ x' = 21
           \\/ x' = n
Next == \\E n \\in 1..3 : Step(n) \\/ Set(n) \\/ (x < 99 /\\ Pick(n))`.replaceAll("Step", "Move"),
    "INIT Init NEXT Next",
  );
  const check = await checkerOf(spec, interpret);
  const untaken = (within: string, ...lines: readonly object[]) =>
    check(lines).foreign!.untakenBranches.flatMap((one) => (one.within === within ? `${one.kind} ${one.text}` : []));

  test("the arms of IF and CASE count in values, also in a definition whose value is kept", () => {
    expect(untaken("Set", step("Set", 1))).toEqual(["CASE Limit", "OTHER Half"]);
    expect(untaken("Half", step("Set", 3))).toEqual(["THEN 4"]);
    expect(untaken("Half", step("Set", 3), step("Set", 2), step("Set", 3))).toEqual([]);
    expect(untaken("Limit", step("Set", 2))).toEqual([]);
  });

  test("a branch that has begun and failed is not taken", () => {
    expect(untaken("Pick", step("Pick", 1))).toEqual([
      expect.stringMatching(/^\\\/ .*x' = 21/),
      "THEN x > 20",
      "ELSE TRUE",
    ]);
  });

  test("a line without an action takes branches, too", () => {
    expect(untaken("Set", { state: { x: 9 } })).toEqual(["CASE 1", "OTHER Half"]);
  });

  test("the runs of a command are summed, and --require can name an action", async () => {
    const directory = directoryWith({ "1.jsonl": [step("Set", 1)], "2.jsonl": [step("Set", 2), step("Move", 2)] });
    const verify = (...flags: readonly string[]) =>
      blixard("verify", "--spec", spec, directory, ...(interpret ? ["--interpret"] : []), ...flags);
    const { stdout } = await verify();
    expect(stdout).toMatch(/branches that no step has taken:\n[^]* {4}M:10:\d+ {2}in Set: OTHER Half\n/);
    expect(stdout).not.toMatch(/in Set: CASE|in Pick/);
    expect((await verify("--require", "Set,Grow,Move")).exit).toBe(0);
    expect(await verify("--require", "Shrink,Set")).toMatchObject({
      exit: 8,
      stdout: expect.stringContaining("no step has taken Shrink,"),
    });
    expect((await verify("--require", "Sett")).exit).toBe(2);
  });
});

test("an action that only a THEN calls counts for that branch", async () => {
  const body =
    "VARIABLE x\nInit == x = 0\nOn == x' = 1\nOff == x' = 0\nFlip == x # 2 /\\ IF x = 0 THEN On ELSE Off\nNext == Flip \\/ x' = 2";
  const check = await checkerOf(moduleOf(body, "INIT Init NEXT Next"));
  expect(check([step("On")]).foreign!.untakenBranches.map(({ text }) => text)).toEqual(["Off", "x' = 2"]);
});

test("--require can name an action of blixard's own traces", async () => {
  const run = join(import.meta.dirname, "../../../../samples/accepted/leader-killed");
  expect((await blixard("verify", run, "--require", "BecomeLeader")).exit).toBe(0);
  expect(await blixard("verify", run, "--require", "ObserveGuest")).toMatchObject({ exit: 8 });
});

describe("a rejection", async () => {
  const check = await checkerOf(
    moduleOf(
      `EXTENDS Naturals
VARIABLES log, msgs
Init == log = [i \\in 1..40 |-> [term |-> 1, acks |-> {1, 2}]] /\\ msgs = [type : {"ask", "vote"}, to : 1..9, term : {1}]
Touch == UNCHANGED <<log, msgs>>
Same == log = [log EXCEPT ![30].acks = {2, 3}] /\\ Touch
Win(n, t) == (\\E m \\in msgs : m.type = "vote" /\\ m.to = n /\\ m.term = t) /\\ Touch
Either(n) == (n = 7 \\/ (n > 1 /\\ n < 5 /\\ n # 3)) /\\ Touch
Next == Touch \\/ Same \\/ \\E n, t \\in 1..9 : Win(n, t) \\/ Either(n)`,
      "INIT Init NEXT Next",
    ),
  );

  test("shows where a large value of the line differs", () => {
    const log = Array.from({ length: 40 }, (_, at) => ({ term: at === 22 ? 2 : 1, acks: at === 3 ? [2] : [2, 1] }));
    expect(verdictText(check([{ action: "Touch", state: { log } }]))).toContain(
      "differ:\n          at [4].acks: only the left has 1\n          at [23].term: 1 on the left, 2 on the right\n",
    );
  });

  test("shows where the sides of an equation differ", () => {
    expect(check([step("Same")])).toMatchObject({
      differences: [{ contrast: ["at [30].acks: only the left has 1", "at [30].acks: only the right has 3"] }],
    });
  });

  test("opens a false \\E and a false \\/ to the nearest case", () => {
    const first = (line: object) => (check([line]) as { differences: readonly object[] }).differences[0];
    expect(first(step("Win", 6, 2))).toMatchObject({
      conjunct: "m.term = t",
      within: ["Next", "Win", "\\E m \\in msgs"],
      values: expect.arrayContaining([{ expression: "m", value: expect.stringMatching(/to \|-> 6.*"vote"/) }]),
    });
    expect(first(step("Either", 3))).toMatchObject({ conjunct: "n # 3" });
  });
});
