/** Draws mutants and runs by a seed, and tries them. */

import type { MutantSearch } from "./mutant-search.ts";
import { shuffled, type Trial } from "./trial.ts";

export interface SamplePlan {
  readonly seed: number;
  /** How many mutants to try, of those that a run reaches. */
  readonly count: number;
  /** In how many runs to try each. */
  readonly runs: number;
  /** Only mutants whose name contains one of these texts. */
  readonly only?: readonly string[] | undefined;
}

const seedsOfEachWorkload = 6;

export function runsOf(search: MutantSearch, seed: number): readonly string[] {
  return search.runNames(Array.from({ length: seedsOfEachWorkload }, (_, at) => seedsOfEachWorkload * seed + at));
}

export async function* trials(search: MutantSearch, { seed, count, runs, only }: SamplePlan): AsyncGenerator<Trial> {
  const allRuns = runsOf(search, seed);
  const chosen = search.mutants
    .filter(({ name }) => only?.some((part) => name.includes(part)) ?? true)
    .filter((mutant) => search.reaching(mutant, allRuns).length > 0);
  for (const mutant of shuffled(chosen, seed, ({ name }) => `mutants ${name}`).slice(0, count)) {
    const itsRuns = shuffled(search.reaching(mutant, allRuns), seed, (run) => `${mutant.name} ${run}`);
    // Only a calm run shows every needless kill, so one comes first.
    const [calm] = itsRuns.filter((run) => run.startsWith("calm "));
    const others = itsRuns.filter((run) => run !== calm);
    yield await search.judge(mutant, [...(calm === undefined ? [] : [calm]), ...others].slice(0, runs));
  }
}
