/** The commit at which each part last passed. `.ci/passed` has a line "NAME COMMIT" for each. */

import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";

const passesPath = ".ci/passed";

/** Returns the output, or undefined if Git fails. */
export function git(...args) {
  const { status, stdout } = spawnSync("git", args, { encoding: "utf8", maxBuffer: Infinity });
  return status === 0 ? stdout.trim() : undefined;
}

function readPasses() {
  const lines = readFileSync(passesPath, "utf8").matchAll(/^(\S+) ([0-9a-f]+)\s*$/gm);
  return new Map([...lines].map(([, name, commit]) => [name, commit]));
}

export function writePass(name, commit) {
  const lines = [...readPasses().set(name, commit)].map((words) => `${words.join(" ")}\n`);
  writeFileSync(passesPath, lines.sort().join(""));
}

/**
 * Returns the number of commits since the part passed. It is Infinity if the part never passed, or on a commit that
 * is no ancestor: whether a clone has such a commit must not decide what runs.
 */
export function ageOf(name) {
  const commit = readPasses().get(name);
  if (commit === undefined || git("merge-base", "--is-ancestor", commit, "HEAD") === undefined) return Infinity;
  return Number(git("rev-list", "--count", `${commit}..HEAD`));
}

/** Returns the part that CI takes: the one that passed longest ago, and among equals the first by name. */
export function oldestPart(parts) {
  const names = parts.filter(({ kind }) => kind === "ci").map(({ name }) => name);
  const ages = names.sort().map(ageOf);
  const oldest = names[ages.indexOf(Math.max(...ages))];
  return parts.find(({ name }) => name === oldest);
}

export const trackedChanges = () => git("diff", "HEAD");

/** Returns the commit, or undefined if the tree differs from it. */
export const cleanCommit = () => (git("status", "--porcelain") === "" ? git("rev-parse", "HEAD") : undefined);
