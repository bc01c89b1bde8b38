/**
 * A check that continues at a checkpoint gives the same verdict as one that begins with the first line, and reaches the
 * same state.
 */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { TraceFault } from "../../../src/trace/fault.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import type { PlacedLine } from "../../../src/trace/reading/reader.ts";
import { removeOldFiles } from "../../../src/trace/writing/removal.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { checkFiles } from "../../../src/checker/verify/check.ts";
import { latestCheckpoint, writeCheckpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { checkRun } from "../../../src/checker/verify/run-check.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { samplePath } from "../../samples/sample-path.ts";

const specDirectory = ownSpecDirectory();

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-checkpoint-"));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

interface Sample {
  readonly nodes: readonly { readonly node: string; readonly name: string }[];
  readonly lines: readonly PlacedLine[];
}

/** Reads the lines up to the first one that is invalid. */
function load(path: string): Sample {
  const { nodes, lines } = openRun(findRuns([path])[0]!, { schema: true, allowTorn: true, warn: () => {} });
  const valid: PlacedLine[] = [];
  try {
    for (const line of lines) valid.push(line);
  } catch (error) {
    if (!(error instanceof TraceFault)) throw error;
  }
  return { nodes, lines: valid };
}

const verify = ({ nodes }: Sample, lines: readonly PlacedLine[], continuation: Continuation): Promise<Verdict> =>
  checkRun(() => ({ nodes, lines }), { specDirectory, continuation });

/** Checks the first `count` lines, writes a checkpoint, and continues there. */
async function inTwoParts(sample: Sample, count: number): Promise<readonly [Verdict, Continuation]> {
  const first = new Continuation();
  expect(await verify(sample, sample.lines.slice(0, count), first)).toMatchObject({ kind: "accepted" });
  writeCheckpoint(directory, first.next!);
  const second = new Continuation(latestCheckpoint(directory));
  return [await verify(sample, sample.lines, second), second];
}

test("a checkpoint of a specification with fewer variables is continued, one with others is refused", async () => {
  const sample = load(samplePath("accepted/lease-lost-in-a-move"));
  const first = new Continuation();
  await verify(sample, sample.lines.slice(0, Math.floor(sample.lines.length / 2)), first);
  const { variables, groups } = first.next!;
  const without = <T>(list: readonly T[]) => list.filter((_, at) => variables[at] !== "free");
  const former = Object.fromEntries(Object.entries(groups).map(([group, states]) => [group, states.map(without)]));
  const from = (names: readonly string[]) =>
    new Continuation(writeCheckpoint(directory, { ...first.next!, variables: names, groups: former }));
  expect(without(variables)).toHaveLength(variables.length - 1);
  expect(await verify(sample, sample.lines, from(without(variables)))).toMatchObject({ kind: "accepted" });
  const unknown = verify(sample, sample.lines, from([...without(variables), "later"])).catch((error: unknown) => error);
  expect(JSON.stringify(await unknown)).toContain("was written with another specification");
});

const summaryOf = (verdict: Verdict): unknown =>
  verdict.kind === "accepted" ? "accepted" : [verdict.kind, verdict.file, verdict.line, verdict.what];

describe("accepted", () => {
  test.each(readdirSync(samplePath("accepted")))("%s", async (name) => {
    const sample = load(samplePath("accepted", name));
    const whole = new Continuation();
    expect(await verify(sample, sample.lines, whole)).toMatchObject({ kind: "accepted" });
    for (const share of [0.3, 0.8]) {
      const [verdict, continued] = await inTwoParts(sample, Math.floor(sample.lines.length * share));
      expect(verdict).toMatchObject({ kind: "accepted", from: { hash: expect.any(String) as string } });
      const { previous, ...next } = continued.next!;
      expect(previous).toBe(latestCheckpoint(directory)!.hash);
      expect({ ...next, previous: "" }).toEqual(whole.next);
    }
  });
});

/** After removed lines, there can be a checkpoint only when the state of each node is known. */
const withSteps = readdirSync(samplePath("rejected")).filter(
  (name) =>
    !name.endsWith("-after-removed-lines") &&
    "event" in (JSON.parse(readFileSync(samplePath("rejected", name, "verdict.json"), "utf8")) as object),
);

describe("rejected", () => {
  test.each(withSteps)("%s", async (name) => {
    const sample = load(samplePath("rejected", name));
    const whole = await verify(sample, sample.lines, new Continuation());
    const [verdict] = await inTwoParts(sample, Math.floor(whole.lines / 2));
    expect(summaryOf(verdict)).toEqual(summaryOf(whole));
  });
});

describe("files", () => {
  const run = (): string => join(directory, "run");
  const checkAll = async (continuation: Continuation): Promise<Verdict> =>
    checkFiles(findRuns([run()])[0]!, { specDirectory, continuation });

  beforeEach(() => cpSync(samplePath("accepted/leader-killed"), run(), { recursive: true }));

  test("files before the checkpoint may be removed, and lines after it must follow those that were checked", async () => {
    const sample = load(run());
    const restart = sample.lines.findIndex(({ line }) => line.incarnation === 2);
    await inTwoParts(sample, restart);
    removeOldFiles(join(run(), "n1"), { incarnation: 2, part: 1 }, { mostBytes: 0, checkedSeq: 0 });
    expect(await checkAll(new Continuation())).toMatchObject({ kind: "undecided" });
    expect(await checkAll(new Continuation(latestCheckpoint(directory)))).toMatchObject({ kind: "accepted" });

    const changed = join(run(), "n2", "trace-000001-0001.jsonl");
    writeFileSync(changed, readFileSync(changed, "utf8").replace('"count":1', '"count":2'));
    expect(await checkAll(new Continuation(latestCheckpoint(directory)))).toMatchObject({
      kind: "rejected",
      code: "TRACE_INVALID",
      what: expect.stringMatching("lines that were checked before") as string,
    });
  });

  test("a damaged checkpoint is refused, and only the last ones are kept", async () => {
    const first = new Continuation();
    await checkAll(first);
    for (let number = 1; number <= 5; number++)
      expect(writeCheckpoint(directory, first.next!)).toMatchObject({ number });
    const names = readdirSync(directory).filter((name) => name.endsWith(".json"));
    expect(names).toEqual(["checkpoint-000003.json", "checkpoint-000004.json", "checkpoint-000005.json"]);
    const newest = join(directory, names.at(-1)!);
    writeFileSync(newest, readFileSync(newest, "utf8").replace('"lines":', '"lines":1'));
    expect(() => latestCheckpoint(directory)).toThrow(expect.objectContaining({ code: "TRACE_INVALID" }) as Error);
  });
});
