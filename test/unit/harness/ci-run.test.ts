/** Runs `.ci/run` in an empty checkout. Every program that would install, change or test something is a stand-in. */

import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";

const realPrograms = "bash cat cut date dirname grep head ls mkdir sed sha256sum sleep tail tar tee tr".split(" ");
const standIns = "apt-get chromium flock git micromamba node npm npx rm sudo".split(" ");

/** Logs its command line, fails if that contains FAILING, and prints what a tier of two tests prints. */
const standIn = `#!/bin/sh
line="\${0##*/} $*"
echo "$line" >>"$CALLS"
[ -z "$BLIXARD_SKIP_LOG" ] || echo "skips of $line go to $BLIXARD_SKIP_LOG" >>"$CALLS.skips"
case $line in *"$FAILING"*) exit 1 ;; esac
case $line in
  "git "*) exit 1 ;;
  "npm "*) printf 'Accepted: 1 runs, 1 lines\\n      Tests  2 passed (2)\\n' ;;
  *file-times*) echo "the slowest files" ;;
esac`;

/** Version 27 is no LTS release. It is the newest, until micromamba is asked for an older one. */
const condaNode = `#!/bin/sh
case $1 in
  -e) grep -q 'nodejs<27' "$CALLS" ;;
  -p) echo 27 ;;
esac`;

/** A `sudo` whose fresh Debian ends when the proofs have begun, and fails if they do not begin. */
const waitingForProofs = `#!/usr/bin/env bash
[[ $* == *.ci/root* ]] || exit 0
until grep -q test:proofs "$CALLS"; do
  [ $SECONDS -lt 60 ] || exit 1
  sleep 0.1
done`;

let root: string;

function writeProgram(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), `${text}\n`, { mode: 0o755 });
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-ci-run-"));
  for (const name of standIns) writeProgram(`path/${name}`, standIn);
  for (const path of [".ci/root", "bin/blixard.js", "test/installations.sh"]) writeProgram(`checkout/${path}`, standIn);
  // For a user other than root, the script changes the machine only through sudo.
  writeProgram("path/id", "#!/bin/sh\necho 1000");
  writeProgram("path/mktemp", `#!/bin/sh\necho '${root}/scratch'`);
  writeProgram("scratch/lts/bin/node", condaNode);
  const found = execFileSync("bash", ["-c", 'type -P "$@"', "bash", ...realPrograms], { encoding: "utf8" });
  for (const [at, path] of found.trim().split("\n").entries()) symlinkSync(path, join(root, "path", realPrograms[at]!));
  copyFileSync(join(import.meta.dirname, "../../../.ci/run"), join(root, "checkout/.ci/run"));
  writeFileSync(join(root, "calls"), "");
});
afterEach(() => rmSync(root, { recursive: true }));

/** Returns the result, and the calls that test something, sorted because some run at the same time. */
function run(args: readonly string[], failing = "no command") {
  const env = { PATH: join(root, "path"), CALLS: join(root, "calls"), FAILING: failing };
  const { status, stdout, stderr } = spawnSync("bash", [join(root, "checkout/.ci/run"), ...args], {
    env,
    encoding: "utf8",
  });
  const calls = readFileSync(env.CALLS, "utf8");
  const tests = (calls.match(/^(?:npm|installations\.sh|blixard\.js) .*|\.ci\/root .*/gm) ?? []).sort();
  return { status, stdout, stderr, calls, tests, lastLine: stdout.trimEnd().split("\n").at(-1) };
}

const requiredLaws = "OneLeaderPerTerm,MembershipAgreedAfterRemove,NoVmChangeWithoutCommit,AtMostOneOwnerRunning";
const verifyTraces = `blixard.js verify traces/ --require ${requiredLaws}`;
const wholeTiers = ["npm run test:proofs", "npm run test:system", "npm test"];
const shuffledTier = "npm test -- --sequence.shuffle.tests --sequence.seed=20261120";
const tiers = wholeTiers.with(1, "npm run test:system -- --tags-filter=!long");

test.for([
  "bin/setup.js",
  "tsc -p tsconfig.json",
  "tsc -p src/web/page",
  "tsc -p src/verify/report/browser",
  "oxlint",
  "oxfmt",
])("a failure of %s ends the run before any test", (failing) => {
  expect(run([], failing)).toMatchObject({ status: 1, tests: [], lastLine: "0 passed, 1 failed, 0 skipped" });
});

test("the fixed set has the three tiers, one fresh Debian and one installation", () => {
  const { status, stdout, tests, lastLine } = run([]);
  expect(tests).toEqual([
    expect.stringMatching(/^\.ci\/root --start 1[23]$/),
    verifyTraces,
    "installations.sh project",
    ...tiers,
  ]);
  expect([status, lastLine]).toEqual([0, "6 passed, 0 failed, 0 skipped"]);
  expect(stdout).toMatch(/== summary\n.*the slowest files\nSkipped: the system tests with the tag long/s);
});

test("other steps run while the fresh Debian compiles", () => {
  writeProgram("path/sudo", waitingForProofs);
  expect(run([]).stdout).toContain("passed  npm start on a fresh Debian");
});

test.for(["npm test", "installations.sh", "--start"])("a failure of %s fails the run, which goes on", (failing) => {
  const { status, tests, lastLine } = run([], failing);
  expect(tests).toEqual(expect.arrayContaining(tiers));
  expect([status, lastLine]).toEqual([1, expect.stringMatching(/^\d passed, [12] failed, 0 skipped$/)]);
});

test("--all adds the long tests, both releases of Debian, all installations, and the newest LTS release of Node.js", () => {
  const { status, stdout, calls, tests } = run(["--all"]);
  expect(stdout).not.toContain("Skipped:");
  const roots = ["--start 12", "--start 13", "--test 12", "--test 13"].map((words) => `.ci/root ${words}`);
  expect(tests).toEqual([...roots, verifyTraces, "installations.sh ", ...wholeTiers, shuffledTier]);
  expect(calls.match(/nodejs.*/g)).toEqual(["nodejs", "nodejs<27"]);
  expect(status).toBe(0);
});

test("--all has the seed of the shuffled tests in its summary", () => {
  expect(run(["--all"]).stdout.split("== summary")[1]).toContain(`passed  ${shuffledTier}\n`);
});

test("--all collects the skips of all tiers, and fails if one has no reason", () => {
  const log = join(root, "scratch/skips.jsonl");
  const { status, stdout, lastLine } = run(["--all"], `test/skips/skip-log.ts ${log}`);
  expect([status, lastLine]).toEqual([1, "6 passed, 1 failed, 0 skipped"]);
  expect(stdout).toContain("FAILED  each skipped test has a reason");
  const logged = readFileSync(join(root, "calls.skips"), "utf8");
  for (const tier of [...wholeTiers, shuffledTier]) expect(logged).toContain(`skips of ${tier} go to ${log}\n`);
});

test.for([["--quick"], ["--all", "13"], [""]])("the arguments %j are refused", (args) => {
  expect(run(args)).toMatchObject({ status: 2, calls: "", stderr: expect.stringContaining("usage: .ci/run [--all]") });
});
