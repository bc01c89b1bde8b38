/** Checks traces whose first lines were removed unchecked. */

import type { TraceLine } from "../../../src/trace/event.ts";
import { MemoryLines } from "../../../src/trace/reading/memory-lines.ts";
import { mergeLines } from "../../../src/trace/reading/merge.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { checkRun } from "../../../src/checker/verify/run-check.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import type { SimulationResult } from "../../../src/sim/simulation.ts";

export type Traces = readonly (readonly TraceLine[])[];

/** Returns the lines of each node. Clocks are doubled, which makes room for a header before any line. */
export function tracesOf({ lines }: SimulationResult): Traces {
  return lines.map((node) => node.lines.map((line) => ({ ...line, clock: line.clock * 2 })));
}

/** Removes the lines before `at`, as if a file began there. */
export function withoutFirst(lines: readonly TraceLine[], at: number): readonly TraceLine[] {
  const first = lines[at]!;
  if (first.event === "Header") return lines.slice(at);
  const { seq, clock, incarnation } = first;
  const header = lines.findLast((line, k) => k < at && line.event === "Header")!;
  return [{ ...header, incarnation, seq: seq - 1, clock: clock - 1 }, ...lines.slice(at)];
}

/** `lost` contains the nodes whose last lines are missing. */
export function verifyRest(traces: Traces, lost: readonly string[] = []): Promise<Verdict> {
  const nodes = traces.map((lines) => {
    const { node, seq } = lines[0]!;
    return { node, name: node, lines, removedLines: seq - 1 };
  });
  const open = () => ({
    nodes,
    lines: mergeLines(nodes.map(({ node, lines, removedLines }) => new MemoryLines(node, lines, removedLines))),
  });
  return checkRun(open, { specDirectory: ownSpecDirectory(), lost });
}
