/**
 * Makes every small edit of the honest runs, and prints the kinds that the check accepts. It exits with 1 if
 * `harmless.ts` has no reason for one of them: `npx tsx test/proofs/verify/blind-spots/report.ts`.
 * `--places N` draws N places for each field, by `--seed`. `--only` is a pattern for the kinds, and `--spec` names
 * another specification.
 */

import { parseArgs } from "node:util";
import { ownSpecDirectory } from "../../../../src/checker/verify/load-specification.ts";
import { reasonFor } from "../harmless.ts";
import { honestRuns } from "./honest-runs.ts";
import { search } from "./search.ts";

const { values } = parseArgs({
  options: {
    places: { type: "string" },
    seed: { type: "string", default: "1" },
    only: { type: "string", default: "" },
    spec: { type: "string", default: ownSpecDirectory() },
  },
});

const results = search({
  runs: honestRuns(),
  specDirectory: values.spec,
  only: new RegExp(values.only),
  ...(values.places !== undefined && { sample: { seed: Number(values.seed), places: Number(values.places) } }),
});

const kinds = new Set<string>();
const accepted = new Set<string>();
const unexplained = new Set<string>();
let edits = 0;
for await (const result of results) {
  edits += 1;
  kinds.add(result.name);
  if (result.kind === "rejected") continue;
  const hasReason = result.kind === "accepted" && reasonFor(result) !== undefined;
  if (!(hasReason ? accepted : unexplained).has(result.name))
    console.log(`${hasReason ? "harmless  " : "BLIND SPOT"} ${result.what}`);
  accepted.add(result.name);
  if (!hasReason) unexplained.add(result.name);
}
console.log(
  `${edits} edits of ${kinds.size} kinds: ${accepted.size} kinds accepted, ${unexplained.size} without a reason`,
);
process.exitCode = unexplained.size === 0 ? 0 : 1;
