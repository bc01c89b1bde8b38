/**
 * Plants bugs by rule into the real drivers: `npm run mutants:drivers`. Exits with 1 if a mutant does harm, `verify`
 * accepts its traces, and `spec/README.md` does not list its kind. `DriverPlan` explains the flags.
 */

import { networkInterfaces } from "node:os";
import { parseArgs } from "node:util";
import { runInOwnNetwork } from "../../chaos/own-network.ts";
import { report } from "../../proofs/mutants/trial.ts";
import { DriverSearch } from "./driver-search.ts";
import { scenarios } from "./scenarios.ts";
import { missingForSealedSite } from "./sealed-site.ts";

const { values: options } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "60" },
    jobs: { type: "string", default: "2" },
    scenario: { type: "string", multiple: true, default: Object.keys(scenarios) },
    only: { type: "string", multiple: true },
    /** Print a JSON line for each mutant. */
    json: { type: "boolean", default: false },
    /** Set by `runInOwnNetwork`. */
    inside: { type: "string" },
  },
});

async function search(): Promise<number> {
  if (Object.keys(networkInterfaces()).join() !== "lo") throw new Error("mutants need a network of their own");
  const { seed, count, jobs, scenario, only, json } = options;
  process.stderr.write(`seed ${seed}\n`);
  const plan = { seed: Number(seed), count: Number(count), jobs: Number(jobs), scenarios: scenario, only };
  const drivers = await DriverSearch.build();
  const status = await report(drivers.trials(plan), drivers.mutants.length, json).finally(() => drivers.close());
  for (const failure of drivers.failures) process.stderr.write(`FAILED: ${failure}\n`);
  return drivers.failures.length === 0 ? status : 1;
}

const missing = missingForSealedSite();
if (missing !== null) throw new Error(`the mutants of the drivers cannot run here: ${missing}`);
const unknown = options.scenario.find((name) => !Object.hasOwn(scenarios, name));
if (unknown !== undefined) throw new Error(`there is no scenario ${unknown}; try ${Object.keys(scenarios).join(", ")}`);
process.exit(options.inside === undefined ? await runInOwnNetwork() : await search());
