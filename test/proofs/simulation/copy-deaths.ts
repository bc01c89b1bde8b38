/**
 * Simulates deaths around a disk with a replica: `npm run simulate:copies -- [DEATHS [FIRST-SEED]]`. The traces of
 * every tenth seed are checked. Then each planted mistake must be found.
 */

import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { copyMistakes, endangersData } from "./copy-mistakes.ts";
import { copiesBySeed } from "./replicas.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";

const [wanted = 50_000, first = 1] = process.argv.slice(2).map(Number);
const total = { seeds: 0, deaths: 0, failovers: 0, problems: 0 };

function fail(text: string): void {
  console.log(text);
  total.problems += 1;
  process.exitCode = 1;
}

for (let seed = first; total.deaths < wanted; seed++) {
  const { result, counts } = copiesBySeed(seed, {}, { untilMs: 300_000, deathShare: 0.8 });
  for (const problem of result.problems) fail(`seed ${seed}: ${problem}`);
  if (seed % 10 === 0) {
    const lines = result.lines.map((node) => node.lines);
    const verdict = await verifyLines(lines, { specDirectory: ownSpecDirectory() });
    if (verdict.kind !== "accepted") fail(`seed ${seed}: ${verdictText(verdict)}`);
  }
  total.seeds += 1;
  total.deaths += counts.deaths;
  total.failovers += counts.failovers;
  if (total.seeds % 100 === 0) console.log(JSON.stringify(total));
}
for (const [title, mistake] of Object.entries(copyMistakes)) {
  const seeds = Array.from({ length: 200 }, (_, index) => first + index);
  const found = seeds.find((seed) => endangersData(copiesBySeed(seed, mistake).result.problems));
  if (found === undefined) fail(`not found: ${title}`);
  else console.log(`found with seed ${found}: ${title}`);
}
console.log(JSON.stringify(total));
