/** If the trace of a node is lost, the traces of the others can still be checked (`verify --lost`). */

import { readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { openRun } from "../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { checkRun } from "../../../src/checker/verify/run-check.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { samplePath } from "../../samples/sample-path.ts";

const specDirectory = ownSpecDirectory();

/** Checks a sample without the lines of `name` after the given share of them. */
function withoutRest(sample: string, name: string, share: number, lost: readonly string[]): Promise<Verdict> {
  const { nodes, lines } = openRun(findRuns([samplePath(sample)])[0]!, {
    schema: true,
    allowTorn: false,
    warn: () => {},
  });
  const { node } = nodes.find((one) => one.name === name)!;
  const all = [...lines];
  const last = all.filter(({ line }) => line.node === node).length * share;
  const left = all.filter(({ line }) => line.node !== node || line.seq <= last);
  const withLines = share === 0 ? nodes.filter((one) => one.node !== node) : nodes;
  return checkRun(() => ({ nodes: withLines, lines: left }), { specDirectory, lost });
}

describe.each(readdirSync(samplePath("accepted")))("%s", (sample) => {
  const names = ["n1", "n2", "n3"].filter((name) => name !== "n3" || sample !== "networks"); // it has two nodes
  test.each(names)("the others are accepted without the end of the trace of %s", async (name) => {
    for (const share of [0.5, 0.8]) {
      const verdict = await withoutRest(`accepted/${sample}`, name, share, [name]);
      expect(verdict).toMatchObject({ kind: "accepted" });
      expect(verdict.warnings.join()).toMatch(`the trace of ${name} is lost`);
    }
  });
});

test("without --lost, the end of the trace is reported as missing", async () => {
  expect(await withoutRest("accepted/leader-killed", "n1", 0.5, [])).toMatchObject({
    kind: "rejected",
    code: "TRACE_GAP",
  });
});

/** Samples with a mistake of another node than the one whose trace ends early. */
test.each([
  ["states-differ", "n2"],
  ["vm-running-without-a-report", "n3"],
  ["report-of-what-was-not-seen", "n3"],
])("the mistake in %s is found although the end of the trace of %s is lost", async (sample, name) => {
  expect(await withoutRest(`rejected/${sample}`, name, 0.9, [name])).toMatchObject({ kind: "rejected" });
});
