/**
 * Simulates faults around a VM in Ceph: `npm run simulate:ceph -- [SEEDS [FIRST-SEED]]`. The traces of every fifth seed
 * are checked.
 */

import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { cephBySeed } from "./ceph-runs.ts";

const [seeds = 500, first = 1] = process.argv.slice(2).map(Number);
const total = { seeds: 0, episodes: 0, failovers: 0, problems: 0 };

function fail(text: string): void {
  console.log(text);
  total.problems += 1;
  process.exitCode = 1;
}

for (let seed = first; seed < first + seeds; seed++) {
  const { result, counts } = cephBySeed(seed);
  for (const problem of result.problems) fail(`seed ${seed}: ${problem}`);
  if (seed % 5 === 0) {
    const lines = result.lines.map((node) => node.lines);
    const verdict = await verifyLines(lines, { specDirectory: ownSpecDirectory() });
    if (verdict.kind !== "accepted") fail(`seed ${seed}: ${verdictText(verdict)}`);
  }
  total.seeds += 1;
  total.episodes += counts.episodes;
  total.failovers += counts.failovers;
  if (total.seeds % 100 === 0) console.log(JSON.stringify(total));
}
console.log(JSON.stringify(total));
