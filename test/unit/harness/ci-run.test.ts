/** Runs `.ci/run` in a small repository with a table of its own (row X1). Installation and Vitest are stand-ins. */

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { costsOfFiles } from "../../ci/costs.js";
import { skipWithout } from "../../optional-programs.ts";

/** Logs its command line, and fails if that contains FAILING. As Vitest, it reports two passed tests for each file. */
const standIn = `#!/bin/sh
line="\${0##*/} $*"
echo "$line" >>"$CALLS"
case $line in *"$FAILING"*) exit 1 ;; esac
[ "$2" = vitest ] || exit 0
shift 3
for file; do
  [ "$file" = "$OMITTED" ] ||
    printf '{"file":"%s","passed":2,"failed":0,"skipped":0,"elapsedMs":1,"processorMs":1}\\n' "$file" >>"$BLIXARD_FILE_LOG"
done
: >>"$BLIXARD_SKIP_LOG"
[ "$OMITTED" = traces ] || echo "Accepted: 1 run"`;

const table = {
  core: { topic: "the core", setUp: { "step types": 10 }, commands: { "step quick": 700 } },
  disks: { topic: "of disks", tests: { "test/system/disk.test.ts": 900, "test/system/copy.test.ts": 300 } },
  chaos: { topic: "of chaos", setUp: { "step hosts": 30 }, commands: { "step chaos": 3_000 } },
  models: { topic: "of models", tests: { "test/proofs/model.test.ts": 500 } },
};

let root: string;
const inCheckout = (path: string): string => join(root, "checkout", path);
const textOf = (path: string): string => readFileSync(inCheckout(path), "utf8");

function write(path: string, text: string): void {
  mkdirSync(dirname(inCheckout(path)), { recursive: true });
  writeFileSync(inCheckout(path), text, { mode: 0o755 });
}

function git(...args: readonly string[]): string {
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.org"];
  return execFileSync("git", [...author, ...args], { cwd: inCheckout("."), encoding: "utf8" }).trim();
}

function commit(): string {
  git("add", "--all");
  git("commit", "--quiet", "--allow-empty", "--message=A commit");
  return git("rev-parse", "HEAD");
}

beforeEach((context) => {
  root = mkdtempSync(join(tmpdir(), "blixard-ci-run-"));
  skipWithout(context, "git");
  for (const path of ["../path/step", "../path/npx", ".ci/install"]) write(path, standIn);
  for (const path of [".ci/run", "test/ci"])
    cpSync(join(import.meta.dirname, "../../..", path), inCheckout(path), { recursive: true });
  write("package.json", '{ "type": "module" }');
  write("bin/setup.js", 'process.exitCode = Number(process.env.FAILING === "setup");');
  write("test/parts.json", `${JSON.stringify(table, null, 2)}\n`);
  write(".ci/passed", "");
  git("init", "--quiet");
  commit();
});
afterEach(() => rmSync(root, { recursive: true }));

/** Returns the result, and the calls that test something. */
function run(args: readonly string[], variables: Record<string, string> = {}) {
  const path = [join(root, "path"), dirname(process.execPath), process.env["PATH"]].join(":");
  const env = { PATH: path, CALLS: join(root, "calls"), FAILING: "no command", ...variables };
  writeFileSync(env.CALLS, "");
  const { status, stdout, stderr } = spawnSync("bash", [inCheckout(".ci/run"), ...args], { env, encoding: "utf8" });
  const calls = readFileSync(env.CALLS, "utf8");
  const steps = calls.match(/(?<=^step |vitest run ).*/gm) ?? [];
  return { status, stdout, stderr, calls, steps, lastLine: stdout.trimEnd().split("\n").at(-1) };
}

const disks = Object.keys(table.disks.tests).join(" ");
const models = "test/proofs/model.test.ts";

test("a run has the core and one part, names the others as skipped, and records nothing", () => {
  const { status, stdout, steps, lastLine } = run([]);
  expect(steps).toEqual(["types", "quick", disks]);
  expect(stdout).toMatch(/== summary\n.*\nNot run: chaos, models\./s);
  expect([status, lastLine]).toEqual([0, "11 passed, 0 failed, 2 skipped"]);
  expect(git("status", "--porcelain")).toBe("");
});

test("CI takes the part that passed longest ago, and never one that is run by hand", () => {
  const first = commit();
  const second = commit();
  const next = (passes: string) => {
    write(".ci/passed", passes);
    return /CI takes (\S+) next/.exec(run(["--list"]).stdout)?.[1];
  };
  expect(next(`disks ${first}\nmodels ${second}\n`)).toBe("disks");
  expect(next(`models ${first}\ndisks ${first}\n`)).toBe("disks");
  expect(next(`disks ${first}\nmodels ${"0".repeat(40)}\n`)).toBe("models");
  expect(next(`disks ${second}\nmodels ${first}\n`)).toBe("models");
  expect(run([]).steps.at(-1)).toBe(models);
});

test("--list has the topic, the cost and the age of each part, and runs nothing", () => {
  write(".ci/passed", `disks ${commit()}\n`);
  commit();
  commit();
  const { status, stdout, calls } = run(["--list"]);
  expect([status, calls]).toEqual([0, ""]);
  expect(stdout).toMatch(/^disks +CI +1200 +10 +2 commits ago +of disks$/m);
  expect(stdout).toMatch(/^chaos +by hand +3030 +25 +never +of chaos$/m);
});

test("--part runs only that part, and records its commit", () => {
  const { status, stdout, steps } = run(["--part", "chaos"]);
  expect([status, steps]).toEqual([0, ["hosts", "chaos"]]);
  expect(textOf(".ci/passed")).toBe(`chaos ${git("rev-parse", "HEAD")}\n`);
  const { chaos, ...others } = JSON.parse(textOf("test/parts.json"));
  expect(chaos.commands["step chaos"] === 3_000).toBe(stdout.includes("no control group could be made"));
  expect({ ...others, chaos: { ...chaos, commands: table.chaos.commands } }).toEqual(table);
});

test("--all runs every part, and records those that pass", () => {
  const { status, steps, lastLine } = run(["--all"], { FAILING: "hosts" });
  expect(steps).toEqual(["types", "quick", disks, "hosts", models]);
  expect([status, lastLine]).toEqual([1, expect.stringMatching(/ passed, 1 failed, 1 skipped$/)]);
  expect(textOf(".ci/passed").match(/^\w+/gm)).toEqual(["core", "disks", "models"]);
});

test.for([
  ["a changed file", "bin/setup.js", ""],
  ["a new file", "test/system/new.test.ts", ""],
  ["a test less in the table", "test/parts.json", JSON.stringify({ ...table, chaos: undefined }, null, 2)],
])("a part that passes with %s is not recorded", ([, path, text]) => {
  write(path!, text!);
  expect(run(["--part", "models"])).toMatchObject({ status: 0, stdout: expect.stringContaining("is not recorded") });
  expect(textOf(".ci/passed")).toBe("");
});

test.for(["setup", "install", "types"])("a failure of %s ends the run before any test", (failing) => {
  const { status, steps, lastLine } = run([], { FAILING: failing });
  expect(steps.filter((step) => step !== "types")).toEqual([]);
  expect([status, lastLine]).toEqual([1, expect.stringMatching(/^\d passed, 1 failed, 5 skipped$/)]);
});

test("a failed test of the core fails the run, which goes on", () => {
  expect(run([], { FAILING: "quick" })).toMatchObject({ status: 1, steps: ["types", "quick", disks] });
});

test.for([
  [{ OMITTED: "test/system/copy.test.ts" }, "FAIL  test/system/copy.test.ts did not run"],
  [{ OMITTED: "traces" }, "FAIL  the traces of the test clusters were not accepted"],
  [{ FAILING: "skip-log.ts" }, "FAILED  each skipped test of disks has a reason"],
] as const)("a part fails with %j, although Vitest succeeds", ([variables, line]) => {
  expect(run(["--part", "disks"], variables)).toMatchObject({ status: 1, stdout: expect.stringContaining(line) });
  expect(textOf(".ci/passed")).toBe("");
});

test("a part that changes a tracked file fails", () => {
  write("../path/step", "#!/bin/sh\necho >>package.json");
  expect(run(["--part", "chaos"]).stdout).toContain("FAILED  chaos has changed no tracked file");
});

test.for([["--quick"], ["--all", "--list"], ["--part"], ["--part", "disk"], ["disks"]])("%s is refused", (args) => {
  expect(run(args)).toMatchObject({ status: 2, calls: "", stderr: expect.stringContaining("usage: .ci/run") });
});

test("files share busy time by their processor times, and idle time by their durations", () => {
  const files = [
    { file: "computes", processorMs: 9, elapsedMs: 10 },
    { file: "waits", processorMs: 1, elapsedMs: 30 },
  ];
  expect(Object.fromEntries(costsOfFiles({ busy: 100, idle: 40 }, files))).toEqual({ computes: 100, waits: 40 });
});
