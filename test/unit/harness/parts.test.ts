/** Every test is in the core of CI or in exactly one part, and each of them fits its budget (row X1). */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { budgets, costOf, readParts, tablePath } from "../../ci/parts.js";
import { skipWithout } from "../../optional-programs.ts";

const root = join(import.meta.dirname, "../../..");
const textOf = (path: string): string => readFileSync(join(root, path), "utf8");
const parts = readParts(join(root, tablePath));
const commands = parts.flatMap((part) => Object.keys(part.commands));
const core = parts.find(({ name }) => name === "core")!;

test("each test file that `npm test` does not run is in test/parts.json exactly once", () => {
  const files = ["system", "proofs", "slow"].flatMap((tier) =>
    readdirSync(join(root, "test", tier), { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".test.ts"))
      .map((path) => `test/${tier}/${path}`),
  );
  expect(parts.flatMap(({ tests }) => Object.keys(tests)).sort()).toEqual(files.sort());
});

test("a part whose tests need the QEMU of the other Debian installs it", () => {
  const needing = parts.filter(({ tests }) =>
    Object.keys(tests).some((file) => textOf(file).includes("/other-qemu.ts")),
  );
  expect(needing.map(({ name }) => name)).toContain("disks");
  expect(needing.filter(({ setUp }) => !(".ci/root --other" in setUp)).map(({ name }) => name)).toEqual([]);
});

test("no command is in two parts", () => {
  expect(commands).toEqual([...new Set(commands)]);
});

test("each chaos run, long simulation, installation and fresh Debian has a part", () => {
  const scripts = Object.keys(JSON.parse(textOf("package.json")).scripts);
  const wanted = [
    ...scripts.filter((name) => /^(?:simulate:|chaos|planted)/.test(name)).map((name) => `npm run ${name}`),
    ...["--volumes", "--replicas", "--operator"].map((kind) => `npm run chaos -- ${kind}`),
    ...["12", "13"].map((release) => `.ci/root ${release}`),
    ".ci/newest-lts",
  ];
  expect(wanted.filter((start) => !commands.some((command) => command.startsWith(start)))).toEqual([]);
  // Without arguments, it tries all ways.
  expect(commands).toContain("test/installations.sh");
});

test("the pieces of the table of bad days make up the whole", () => {
  const pieces = commands.flatMap((command) => /simulate:bad-days -- (.*)/.exec(command)?.[1] ?? []);
  expect(pieces).toEqual(pieces.map((_, index) => `--every ${pieces.length} --from ${index}`));
});

test("the pieces of the busy week make up the whole", () => {
  const ranges = commands.flatMap((command) => /BLIXARD_BUSY_STEPS=(\S+)/.exec(command)?.[1] ?? []);
  const lasts = ranges.map((range) => range.split("-")[1]);
  expect(ranges).toEqual(lasts.map((last, index) => `${Number(lasts[index - 1] ?? 0) + 1}-${last}`));
  expect(lasts.indexOf("")).toBe(ranges.length - 1);
  expect(ranges).not.toEqual([]);
});

test("the core has the static checks, the commands of the README, and the check of the sample traces", () => {
  expect(Object.keys(core.setUp).join()).toMatch(/npm run types.*npm run lint.*oxfmt --check/);
  expect(Object.keys(core.commands).join()).toMatch(/^npm test,npm start,bin\/blixard.js verify traces\/ --require /);
});

test.for(parts)("$name fits its budget; if not, split it", (part) => {
  const costs = [part.setUp, part.commands, part.tests].flatMap((entries) => Object.values(entries));
  expect(costs.filter((cost) => !Number.isInteger(cost) || Number(cost) < 0)).toEqual([]);
  expect(costOf(part)).toBeLessThanOrEqual(budgets[part.kind as keyof typeof budgets]);
});

test("the budgets keep a run within 45 minutes", () => {
  const dearest = Math.max(budgets.core + budgets.ci, budgets.manual);
  expect((budgets.installation + dearest) / 120).toBeLessThanOrEqual(45);
});

const workflow = ".github/workflows/ci.yml";

test("actionlint accepts the workflow for GitHub", (context) => {
  skipWithout(context, "actionlint");
  expect(spawnSync("actionlint", [workflow], { cwd: root, encoding: "utf8" })).toMatchObject({ status: 0, stdout: "" });
});

test("the workflow has a job for the core and for each part", () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-workflow-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const env = { ...process.env, GITHUB_OUTPUT: join(directory, "output") };
  execFileSync("bash", ["-c", parse(textOf(workflow)).jobs.list.steps.at(-1).run], { cwd: root, env });
  expect(readFileSync(env.GITHUB_OUTPUT, "utf8")).toBe(`parts=${JSON.stringify(parts.map(({ name }) => name))}\n`);
});
