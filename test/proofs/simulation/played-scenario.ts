/** Plays scenarios without the files and the report of `blixard simulate`. */

import type { PlantedBug } from "../../../src/sim/planted/planted-bug.ts";
import { optionsOf, type Scenario, withExpectations } from "../../../src/sim/scenario.ts";
import { simulate, type SimulationResult } from "../../../src/sim/simulate.ts";

/** Runs a scenario in memory. Unmet expectations become problems of the result. */
export function playScenario(scenario: Scenario, planted: PlantedBug | null = null): SimulationResult {
  return withExpectations(scenario, simulate(optionsOf(scenario, planted)));
}
