/**
 * The table of what CI runs, `test/parts.json`. All of it is the gate of a release; further long runs are in
 * `test/soak.json`. It has the core and each part by name:
 *
 *     topic     one line for `.ci/run --list`
 *     setUp     commands that run first; a failure ends the part. Their costs are set by hand, for cold caches
 *     commands  commands that run one after the other
 *     tests     test files, which one run of Vitest gets
 *
 * The last three map each name to its cost: the processor seconds, busy or idle, for which it occupies two cores of a
 * 2 GHz Xeon. A cost of 120 is one minute.
 *
 * The modules of this folder use only Node.js, because they run before any package is installed.
 */

import { readFileSync, writeFileSync } from "node:fs";

export const tablePath = "test/parts.json";

export const costOfMinute = 120;

/**
 * A run of CI is the installation, the core and one part: 42 minutes of the 50 that it may take. All parts together,
 * the gate of a release, may take six hours.
 */
export const budgets = { installation: 500, core: 2_000, ci: 2_500, release: 3_600, gate: 360 * costOfMinute };

/** Returns the core and the parts, in the order of the file. */
export function parseParts(text) {
  return Object.entries(JSON.parse(text)).map(([name, part]) => {
    const { topic, setUp = {}, commands = {}, tests = {} } = part;
    return { name, topic, setUp, commands, tests, kind: kindOf(name, tests) };
  });
}

export const readParts = (path = tablePath) => parseParts(readFileSync(path, "utf8"));

/** CI takes the parts with system tests or proofs in turn. The others run for a release. */
function kindOf(name, tests) {
  if (name === "core") return "core";
  return Object.keys(tests).some((file) => /^test\/(?:system|proofs)\//.test(file)) ? "ci" : "release";
}

export const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

export const costOf = ({ setUp, commands, tests }) => sum([setUp, commands, tests].flatMap(Object.values));

/** Replaces the costs of the commands and tests of one part. `costs` maps their names to seconds. */
export function writeCosts(name, costs) {
  const table = JSON.parse(readFileSync(tablePath, "utf8"));
  for (const entries of [table[name].commands ?? {}, table[name].tests ?? {}])
    for (const entry of Object.keys(entries)) entries[entry] = Math.ceil(costs.get(entry) ?? entries[entry]);
  writeFileSync(tablePath, `${JSON.stringify(table, null, 2)}\n`);
}
