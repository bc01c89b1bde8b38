/** All known mistakes: the planted bugs of the simulator, and the mistakes in source files. */

import { plantedAreas, plantedBug } from "../../../src/sim/planted/planted-bugs.ts";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import { run, type Conditions } from "./planted-conditions.ts";
import { runWith, sourceMistakes } from "./planted-sources.ts";

/** The part of the program, or the file, that each mistake affects. */
export const areaOf: ReadonlyMap<string, string> = new Map([
  ...Object.entries(plantedAreas).flatMap(([area, bugs]) => bugs.map((make) => [make().name, area] as const)),
  ...Object.entries(sourceMistakes).map(([name, { file }]) => [name, file] as const),
]);

export const mistakeNames: readonly string[] = [...areaOf.keys()];

/** Returns the checks of which one must detect the mistake. Throws if the name is unknown. */
export function checksFor(name: string): readonly string[] {
  return (sourceMistakes[name] ?? plantedBug(name)).caughtBy;
}

/** Runs one simulation with a mistake, or with none if `name` is null. */
export async function runMistake(conditions: Conditions, seed: number, name: string | null): Promise<SimulationResult> {
  const inSource = name === null ? undefined : sourceMistakes[name];
  return inSource === undefined ? run(conditions, seed, name) : (await runWith(inSource))(conditions, seed, null);
}
