/**
 * Lets a machine plant bugs: `npm run mutants`. Exits with 1 if a mutant does harm, `verify` accepts its traces, and
 * `spec/README.md` does not list its kind. `SamplePlan` explains the flags.
 */

import { parseArgs } from "node:util";
import { trials } from "./mutant-sample.ts";
import { MutantSearch } from "./mutant-search.ts";
import { report } from "./trial.ts";

const { values: options } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "300" },
    runs: { type: "string", default: "6" },
    only: { type: "string", multiple: true },
    /** Print a JSON line for each mutant. */
    json: { type: "boolean", default: false },
  },
});

const search = await MutantSearch.build();
const { seed, count, runs, only } = options;
const plan = { seed: Number(seed), count: Number(count), runs: Number(runs), only };
process.exitCode = await report(trials(search, plan), search.mutants.length, options.json);
