/**
 * Plays the whole table of bad days, or the cells whose titles match a pattern, and prints those with findings.
 *
 *     npm run simulate:bad-days -- [PATTERN] [--every N] [--from K] [--seed S] [--no-verify] [--stories]
 */

import { parseArgs } from "node:util";
import { cells, playCell, titleOf } from "./bad-cell.ts";

const number = (given: string) => ({ type: "string", default: given }) as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    every: number("1"),
    from: number("0"),
    seed: number("1"),
    "no-verify": { type: "boolean" },
    stories: { type: "boolean" },
  },
});
const pattern = new RegExp(positionals[0] ?? "");
const chosen = cells
  .filter((cell) => pattern.test(titleOf(cell)))
  .filter((_, at) => at % Number(values.every) === Number(values.from));

let failed = 0;
for (const cell of chosen) {
  const { story, findings } = await playCell(cell, { seed: Number(values.seed), verifies: !values["no-verify"] });
  if (findings.length > 0) failed += 1;
  if (findings.length > 0 || values.stories)
    console.log(
      [titleOf(cell), ...story.map((line) => `  $ ${line}`), ...findings.map((line) => `  ! ${line}`)].join("\n"),
    );
}
console.log(`${chosen.length} cells, ${failed} with findings`);
process.exitCode = Number(failed > 0);
