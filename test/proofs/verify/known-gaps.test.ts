/** Named gaps in correct traces, wherever they are, never lead to a violation (row T4). */

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { MemoryLines } from "../../../src/trace/reading/memory-lines.ts";
import { mergeLines, openRun } from "../../../src/trace/reading/merge.ts";
import type { PlacedLine } from "../../../src/trace/reading/reader.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import type { TraceGap } from "../../../src/trace/transfer/trace-period.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { checkRun } from "../../../src/checker/verify/run-check.ts";
import { samplePath } from "../../samples/sample-path.ts";

const specDirectory = ownSpecDirectory();

/** Leaves out lines in the middle of the traces of one node or of all. */
async function checkWithGaps(all: readonly PlacedLine[], seed: number): Promise<void> {
  const random = seededRandom(seed);
  const below = (count: number): number => Math.floor(random.next() * count);
  const lastSeqs = new Map(all.map(({ line }) => [line.node, line.seq]));
  const ids = [...lastSeqs.keys()];
  const gaps = (seed % 3 === 0 ? ids : [ids[below(ids.length)]!]).map((node): TraceGap => {
    const fromSeq = 2 + below(lastSeqs.get(node)! - 1);
    return { node, fromSeq, toSeq: fromSeq + below(1 + (lastSeqs.get(node)! - fromSeq) / 2), reason: "left out" };
  });
  const isMissing = ({ node, seq }: TraceLine): boolean =>
    gaps.some((gap) => gap.node === node && gap.fromSeq <= seq && seq <= gap.toSeq!);
  const lines = all.filter(({ line }) => !isMissing(line));
  const nodes = ids.map((node) => ({ node, name: node }));
  const verdict = await checkRun(() => ({ nodes, lines, gaps }), { specDirectory });
  const about = `seed ${seed}, ${JSON.stringify(gaps)}\n${verdictText(verdict)}`;
  expect.soft([verdict.kind, verdict.lines], about).toEqual(["undecided", lines.length]);
}

test.each(readdirSync(samplePath("accepted")))("the sample %s", async (sample) => {
  const [run] = findRuns([samplePath("accepted", sample)]);
  const lines = [...openRun(run!, { schema: false, allowTorn: false, warn: () => {} }).lines];
  // With seed 8, the gap has a lock of a batch over several shards.
  for (const seed of [1, 3, 8]) await checkWithGaps(lines, seed);
});

test.each([1, 2])("nodes with VMs that crash, seed %i", async (seed) => {
  const load = { leases: true, clients: 1, thinkMs: 400, vmShare: 0.6 };
  const { lines: traces } = simulate({ seed, nodes: 3, seconds: 20, faults: ["crash"], upgrade: false, ...load });
  const lines = [...mergeLines(traces.map((trace) => new MemoryLines(trace.lines[0]!.node, trace.lines)))];
  for (let at = 0; at < 9; at++) await checkWithGaps(lines, seed * 100 + at);
});
