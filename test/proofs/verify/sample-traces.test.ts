/**
 * Checks the verdict of every sample trace. `test/samples/accepted` has runs of real daemons and of the simulator;
 * `test/samples/rejected` has damaged versions of them, and runs of an implementation with a bug.
 */

import { globSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { verifyTraces } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { samplePath } from "../../samples/sample-path.ts";

/** The content of `verdict.json` in a sample. For a rejected one, it has everything that the verdict must name. */
interface Expected {
  readonly verdict: "accepted" | "rejected";
  /** A description for people: the change, or the origin of the trace. */
  readonly about: string;
  readonly code?: string;
  /** The node directory of the file, and the line. */
  readonly at?: string;
  readonly event?: string;
  readonly law?: string;
}

function samples(kind: string): readonly (readonly [string, Expected])[] {
  return readdirSync(samplePath(kind))
    .sort()
    .map((name) => {
      const expected = JSON.parse(readFileSync(samplePath(kind, name, "verdict.json"), "utf8")) as Expected;
      return [name, expected] as const;
    });
}

describe("accepted", () => {
  test.each(samples("accepted"))("%s", async (name, expected) => {
    expect(expected.verdict).toBe("accepted");
    const verdict = await verifyTraces({ paths: [samplePath("accepted", name)], specDirectory: ownSpecDirectory() });
    expect(verdict).toMatchObject({ kind: "accepted", warnings: [] });
    expect(verdict.steps).toBeGreaterThan(50);
  });
});

test("the runs in `traces` are of this level, and show its main mechanisms", async () => {
  const root = join(import.meta.dirname, "../../../traces");
  expect(await verifyTraces({ paths: [root], specDirectory: ownSpecDirectory() })).toMatchObject({
    kind: "accepted",
    warnings: [],
  });
  const texts = globSync(`${root}/**/*.jsonl`).map((file) => readFileSync(file, "utf8"));
  for (const word of ["ExpireLease", "ThawVm", "ContinueVm", "Removed", "ReplaceDisk", "asked", "force"])
    expect(
      texts.some((text) => text.includes(`"${word}"`)),
      word,
    ).toBe(true);
});

describe("rejected", () => {
  test("there are enough samples", () => {
    expect(samples("rejected").length).toBeGreaterThanOrEqual(12);
  });

  test.each(samples("rejected"))("%s", async (name, expected) => {
    const directory = samplePath("rejected", name);
    const verdict = await verifyTraces({ paths: [directory], specDirectory: ownSpecDirectory() });
    if (verdict.kind !== "rejected")
      throw new Error(`the verdict is ${verdict.kind}, and should be ${expected.code}: ${expected.about}`);
    const at = `${verdict.file.slice(directory.length + 1)}:${verdict.line}`;
    const got = { code: verdict.code, at, event: verdict.event?.event, law: verdict.law };
    const { code, event, law } = expected;
    expect(got).toEqual({ code, at: expected.at, event, law });
  });
});
