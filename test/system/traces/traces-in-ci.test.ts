/**
 * Runs the shell steps of docs/how-to/checking.md and docs/tutorial/check-your-system.md with the packed package,
 * outside the checkout.
 */

import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { lockTutorial, mutexTutorial, saveLockFiles, saveMutexFiles } from "../../lock-tutorial.ts";
import { blocksIn, commandsIn, root, textOf } from "../../manual.ts";
import { missingProgram, skipWithout } from "../../optional-programs.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { type Json, programUnderTest } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const page = "docs/how-to/checking.md";
const run = useRun();
const project = join(run.directory, "project");
const [collect = "", install = "", check = ""] = blocksIn(page, "sh");
const [github = "", gitlab = ""] = blocksIn(page, "yaml");
const [lockJob = ""] = blocksIn(lockTutorial, "yaml");

const linesOf = (...texts: readonly string[]): readonly string[] => texts.flatMap((text) => text.trim().split("\n"));

test("both jobs have the shell steps of the page, and keep the reports", () => {
  const steps = linesOf("./run-tests.sh", collect, install, check);
  const ofGithub = Object.values<Json>(parse(github).jobs).flatMap((job) => job.steps);
  expect(linesOf(...ofGithub.flatMap((step) => step.run ?? []))).toEqual(steps);
  const ofGitlab = Object.values<Json>(parse(gitlab));
  expect(ofGitlab.flatMap((job) => [...job.script, ...(job.after_script ?? [])])).toEqual(steps);
  const paths = ["verify.xml", "finding.html"];
  expect(linesOf(ofGithub.at(-1).with.path)).toEqual(paths);
  expect(ofGitlab.at(-1).artifacts).toEqual({ when: "always", paths, reports: { junit: "verify.xml" } });
  expect(textOf(page)).toContain("Neither GitHub nor GitLab has run these jobs.");
});

test("actionlint accepts the workflow", (context) => {
  skipWithout(context, "actionlint");
  const lint = (input: string) => spawnSync("actionlint", ["-"], { input, cwd: run.directory, encoding: "utf8" });
  expect(lint(github)).toMatchObject({ status: 0, stdout: "" });
  expect(lint(lockJob)).toMatchObject({ status: 0, stdout: "" });
  expect(lint(github.replace("needs: test", "needs: tests")).status).toBe(1);
});

/** npm has no network and an empty cache. */
function shell(script: string): { readonly status: number | null; readonly stdout: string; readonly stderr: string } {
  const { status, stdout, stderr } = spawnSync("sh", ["-ec", script], {
    cwd: project,
    env: { PATH: process.env["PATH"], HOME: run.directory, npm_config_offline: "true", npm_config_audit: "false" },
    encoding: "utf8",
  });
  return { status, stdout, stderr };
}

/** Puts the packages that npm would download into its target. `test/installations.sh` installs them from a registry. */
function provideDependencies(prefix: string): void {
  const { packages } = JSON.parse(textOf("package-lock.json")) as Json;
  mkdirSync(join(prefix, "node_modules/.bin"), { recursive: true });
  for (const [path, { dev, optional, bin = {} }] of Object.entries<Json>(packages)) {
    // A package within a package is copied with it.
    if (path === "" || path.includes("/node_modules/") || dev || optional) continue;
    cpSync(join(root, path), join(prefix, path), { recursive: true });
    // npm downloads a package again if the links to its programs are missing.
    for (const [name, file] of Object.entries<string>(bin))
      symlinkSync(join(prefix, path, file), join(prefix, "node_modules/.bin", name));
  }
}

/** Leaves data directories as a test with these traces would. */
function leaveCluster(name: string, sample: string): void {
  for (const node of readdirSync(samplePath(sample)).filter((entry) => entry !== "verdict.json")) {
    const directory = join(project, "clusters", name, node);
    cpSync(samplePath(sample, node), join(directory, "traces"), { recursive: true });
    writeFileSync(join(directory, "other.jsonl"), "no trace\n");
  }
}

const report = (): string => readFileSync(join(project, "verify.xml"), "utf8");
const documentedExit = (meaning: string): number =>
  Number(new RegExp(`^\\| (\\d) \\| ${meaning}`, "m").exec(textOf(page))?.[1]);

const step = story("the shell steps work as they are printed");

step("the packed package is installed without sqlite3", () => {
  const target = join(project, "ci");
  mkdirSync(target, { recursive: true });
  const pack = ["pack", "--ignore-scripts", "--silent", "--pack-destination", target];
  execFileSync("npm", pack, { cwd: programUnderTest });
  renameSync(join(target, readdirSync(target)[0]!), join(target, "blixard.tgz"));
  provideDependencies(join(project, "tools"));
  expect(install).toContain("--omit=optional");
  const { status, stderr } = shell(install);
  expect(status, stderr).toBe(0);
  expect(existsSync(join(project, "tools/node_modules/sqlite3"))).toBe(false);
  expect(existsSync(join(project, "tools/node_modules/blixard/LICENSE"))).toBe(true);
});

step("the clusters of two tests are accepted", () => {
  expect(shell(check).status).toBe(documentedExit("A path does not exist"));
  leaveCluster("members", "accepted/members-removed");
  leaveCluster("networks", "accepted/networks");
  expect(shell(collect + check)).toMatchObject({ status: documentedExit("All runs are accepted") });
  expect(report()).toContain('tests="2" failures="0"');
  expect(report().match(/(?<=<testsuite name=")[^"]+/g)).toEqual(["traces/members", "traces/networks"]);
  expect(existsSync(join(project, "finding.html"))).toBe(false);
  expect(shell(check.replace("junit", "xml")).status).toBe(documentedExit("A flag is wrong"));
  expect(shell(check.replace(" >", " --timeout 1ms >")).status).toBe(documentedExit("The time of `--timeout`"));
});

step("a lie in a third test fails the job, and both reports show it", () => {
  rmSync(join(project, "traces"), { recursive: true });
  leaveCluster("election", "rejected/leader-without-votes");
  expect(shell(collect + check)).toMatchObject({ status: documentedExit("A run is rejected") });
  expect(report()).toContain('tests="3" failures="1"');
  expect(report()).toContain("OneLeaderPerTerm");
  expect(report()).not.toContain("<skipped");
  expect(readFileSync(join(project, "finding.html"), "utf8")).toContain("TRACE_REFUSED at");
});

step("threads find the same runs", () => {
  expect(shell(check.replace(" >", " --jobs 2 --interpret >")).status).toBe(8);
  expect(report()).toContain('tests="3" failures="1"');
});

/** In the output that a page shows, `…` stands for any text. Empty lines do not count. */
function patternOf(shown: readonly string[]): RegExp {
  const parts = shown.join("\n").split(/\n?…\n?/);
  return new RegExp(`^${parts.map((part) => part.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")).join("[^]*")}`);
}

const withPython = step.skipIf(missingProgram("python3") !== null);

withPython("the tutorials about other systems print what they show", () => {
  saveLockFiles(project);
  saveMutexFiles(project);
  const commands = [lockTutorial, mutexTutorial].flatMap((page) => blocksIn(page, "console")).flatMap(commandsIn);
  expect(commands.filter(({ line }) => line.startsWith("blixard verify"))).toHaveLength(5);
  for (const { line, output } of commands) {
    const { status, stdout, stderr } = shell(`PATH=$PWD/tools/node_modules/.bin:$PATH\n${line}`);
    expect(status, stderr).toBe(Number(/# exits with (\d)/.exec(line)?.[1] ?? 0));
    expect(stdout.replaceAll("\n\n", "\n")).toMatch(patternOf(output));
  }
});

withPython("its job passes, and fails with the bug", () => {
  const [first, ...steps]: readonly string[] = parse(lockJob).jobs.verify.steps.flatMap((one: Json) => one.run ?? []);
  expect(first).toBe(install.trim());
  expect(shell(steps.join("\n"))).toMatchObject({ status: 0, stdout: expect.stringMatching(/^::notice .*Accepted/) });
  const stdout = expect.stringMatching(/^::error file=run\/c2\.jsonl,line=3,/);
  expect(shell(steps.join("\n").replace("lock.py", "buggy.py"))).toMatchObject({ status: 8, stdout });
});
