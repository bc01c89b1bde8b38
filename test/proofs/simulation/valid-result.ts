/** Checks a simulated run with the real verifier and the real specification. */

import { expect } from "vitest";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import { historyOf } from "../../../src/cli/checks/simulated-history.ts";
import { checkLinearizability } from "../../../src/checker/verify/history/linearizability.ts";
import { linearizabilityText } from "../../../src/checker/verify/history/linear-report.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { specDirectory } from "./specification.ts";

export function verifyResult(result: SimulationResult): Promise<Verdict> {
  return verifyLines(
    result.lines.map(({ lines }) => lines),
    { specDirectory },
  );
}

/** Expects no violation in the simulation, in the answers to clients, or of the specification. */
export async function expectValidResult(result: SimulationResult): Promise<void> {
  expect(result.problems, `seed ${result.seed}`).toEqual([]);
  const history = checkLinearizability(historyOf(result.requests));
  expect(history.kind === "linearizable" ? "" : `seed ${result.seed}: ${linearizabilityText(history)}`).toBe("");
  const verdict = await verifyResult(result);
  expect(verdict.kind === "accepted" ? "accepted" : `seed ${result.seed}: ${verdictText(verdict)}`).toBe("accepted");
}
