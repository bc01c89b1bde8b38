import { expect } from "vitest";
import { type CheckedRun, checkedRun, failureOf, findingsText } from "../../../src/cli/checks/simulated-run.ts";
import type { StorageMode } from "../../../src/sim/scenario.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";
import { specDirectory } from "./specification.ts";

/**
 * Expects that the specification allows the run, that the history of the clients is linearizable, that all nodes have
 * the same state, that nothing was lost, and that the cluster works at the end.
 */
export async function expectValidRun(options: SimulationOptions, storage: StorageMode = "memory"): Promise<CheckedRun> {
  const run = await checkedRun(options, { specDirectory, storage });
  const failure = failureOf(run);
  expect(
    failure === undefined
      ? ""
      : `seed ${options.seed}, ${options.nodes} nodes, ${storage}: ${failure}${findingsText(run)}`,
  ).toBe("");
  return run;
}
