/**
 * Plants every known bug separately and reports which check detects it: `npm run planted`. The same runs are repeated
 * without the bug, and no check may then find an error. Exits with 1 if a bug is missed, or if an error is found
 * without one.
 */

import { parseArgs } from "node:util";
import { knownSeeds, recordSeeds } from "./planted-known.ts";
import { checksFor, mistakeNames } from "./planted-mistakes.ts";
import { countOf, tableOf } from "./planted-report.ts";
import { Control, quickBounds, search } from "./planted-search.ts";
import type { Search } from "./planted-search.ts";

const { values: options } = parseArgs({
  options: {
    /** Begin with the known seeds. */
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    /** Names, separated by commas. */
    only: { type: "string" },
    /** Save the seeds that were found. */
    record: { type: "boolean", default: false },
    /** CPU seconds for each mistake. */
    seconds: { type: "string", default: "300" },
  },
});

const names = options.only?.split(",") ?? mistakeNames;
// An unknown name is refused before the first run.
for (const name of names) checksFor(name);
const known = knownSeeds();
const searches: Search[] = [];
const control = new Control();
for (const name of names) {
  const bounds = options.quick
    ? quickBounds(known[name])
    : { firstSeed: 1, seconds: [], seeds: Infinity, cpuSeconds: Number(options.seconds) };
  // Short runs are preferred, because the tests repeat them.
  const found = await search(name, options.record ? { ...bounds, seconds: [2, 4, 8] } : bounds, control);
  searches.push(found);
  process.stderr.write(
    `${found.caught === undefined ? "MISSED" : "caught"} ${name} ${found.caught?.seed ?? ""} ${found.caught?.by ?? found.instead ?? ""} ${found.cpuSeconds.toFixed(1)} s\n`,
  );
}
const findings = await control.findings();
if (options.record) recordSeeds(searches, mistakeNames);

if (options.json) {
  process.stdout.write(`${JSON.stringify({ searches, control: { runs: control.size, findings } }, null, 2)}\n`);
} else {
  for (const finding of findings) process.stdout.write(`nothing was planted, and yet: ${finding}\n`);
  process.stdout.write(
    `${tableOf(searches)}\n\n${control.size} runs with nothing planted: ${findings.length === 0 ? "nothing found" : `${findings.length} FINDINGS`}\n`,
  );
  process.stdout.write(`${countOf(searches)}\n`);
}
process.exitCode = findings.length === 0 && searches.every(({ caught }) => caught !== undefined) ? 0 : 1;
