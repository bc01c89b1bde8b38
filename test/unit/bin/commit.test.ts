/** The commit id of a build, in a checkout and outside of one. */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, test } from "vitest";
import { buildText } from "../../../src/base/os/build-info.ts";
import { root as ownRoot } from "../cli/captured.ts";
import { skipWithout } from "../../optional-programs.ts";

let root: string;
let dist: string;

const git = (...args: readonly string[]): string =>
  execFileSync("git", ["-c", "user.name=n", "-c", "user.email=n@localhost", ...args], {
    cwd: root,
    encoding: "utf8",
  }).trim();

/** Calls the function of the build, which is plain JavaScript. */
async function written(): Promise<string> {
  const { writeCommit } = (await import(pathToFileURL(join(ownRoot, "bin/build/commit.js")).href)) as {
    writeCommit: (root: string, directory: string) => void;
  };
  writeCommit(root, dist);
  return readFileSync(join(dist, "commit"), "utf8");
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-commit-"));
  dist = join(root, "dist");
  mkdirSync(dist);
  writeFileSync(join(root, ".gitignore"), "dist\n");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

test("in a checkout the commit is shown, and whether files differ from it", async (context) => {
  skipWithout(context, "git");
  git("init", "-q");
  git("add", ".");
  git("commit", "-qm", "one");
  const first = git("rev-parse", "--short=7", "HEAD");
  expect(await written()).toBe(first);
  writeFileSync(join(root, ".gitignore"), "dist\nother\n");
  expect(await written()).toBe(`${first}-dirty`);
  git("commit", "-qam", "two");
  expect(await written()).toBe(git("rev-parse", "--short=7", "HEAD"));
});

test("an unpacked package keeps the commit that it was built from", async (context) => {
  skipWithout(context, "git");
  git("init", "-q");
  git("add", ".");
  git("commit", "-qm", "one");
  const commit = await written();
  renameSync(join(root, ".git"), join(root, "git"));
  expect(await written()).toBe(commit);
});

test("a build outside of git has no commit", async () => {
  expect(await written()).toBe("");
  expect(buildText({ version: "0.1.0", commit: "" })).toBe("0.1.0 (built outside of git)");
  expect(buildText({ version: "0.1.0", commit: "8c1f2ab" })).toBe("0.1.0 (8c1f2ab)");
});
