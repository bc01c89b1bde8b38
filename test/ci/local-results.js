/**
 * The results of parts in this clone.
 *
 * If each pass changed a tracked file, most commits would only record passes. So a run appends its results to a file
 * in the directory of Git, which all worktrees share. `.ci/run --record` copies them into the tracked files in one go,
 * and `.ci/run --release` reads them to continue an interrupted gate.
 */

import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { writeCosts } from "./parts.js";
import { ageOf, git, writePass } from "./passes.js";

const resultsPath = () => join(git("rev-parse", "--git-common-dir") ?? ".git", "blixard-ci-results.jsonl");

/** `result` has the `name` of the part, the `commit`, `hasPassed`, and the measured `costs` as pairs. */
export const noteResult = (result) => appendFileSync(resultsPath(), `${JSON.stringify(result)}\n`);

/** Returns the passes, without those after which the part has failed on the same commit. */
function localPasses() {
  const lines = existsSync(resultsPath()) ? readFileSync(resultsPath(), "utf8").split("\n") : [];
  const results = lines.filter(Boolean).map((line) => JSON.parse(line));
  const latest = new Map(results.map((result) => [`${result.name} ${result.commit}`, result]));
  return [...latest.values()].filter(({ hasPassed }) => hasPassed);
}

export const passedOn = (commit) => localPasses().flatMap((pass) => (pass.commit === commit ? [pass.name] : []));

/** Returns for each part its newest pass in the history of HEAD, if that is newer than the recorded one. */
export function unrecordedPasses(parts) {
  const history = git("rev-list", "--topo-order", "HEAD")?.split("\n") ?? [];
  const passes = localPasses()
    .filter(({ commit }) => history.includes(commit))
    .sort((one, other) => history.indexOf(one.commit) - history.indexOf(other.commit));
  return parts
    .flatMap(({ name }) => passes.find((pass) => pass.name === name) ?? [])
    .filter(({ name, commit }) => Number(git("rev-list", "--count", `${commit}..HEAD`)) < ageOf(name));
}

/** Writes the unrecorded passes into the tracked files, and returns the names of their parts. */
export function recordPasses(parts) {
  const passes = unrecordedPasses(parts);
  for (const { name, commit, costs } of passes) {
    writePass(name, commit);
    writeCosts(name, new Map(costs));
  }
  return passes.map(({ name }) => name);
}
