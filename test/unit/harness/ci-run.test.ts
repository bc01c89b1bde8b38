/**
 * Runs `.ci/run` and the soak in a small repository with tables of its own (row X1). Installation and Vitest are
 * stand-ins.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { costsOfFiles } from "../../ci/costs.js";
import { playRounds } from "../../ci/soak.js";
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
function run(args: readonly string[], variables: Record<string, string> = {}, program = ["bash", ".ci/run"]) {
  const path = [join(root, "path"), dirname(process.execPath), process.env["PATH"]].join(":");
  const env = { PATH: path, CALLS: join(root, "calls"), FAILING: "no command", ...variables };
  writeFileSync(env.CALLS, "");
  const [file = "", ...words] = [...program, ...args];
  const { status, stdout, stderr } = spawnSync(file, words, { cwd: inCheckout("."), env, encoding: "utf8" });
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

test("CI takes the part that passed longest ago, and never one that runs only for a release", () => {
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
  expect(stdout).toMatch(/^chaos +release +3030 +25 +never +of chaos$/m);
});

/** Returns the names of the parts that `--record` leaves in `.ci/passed`. */
function recorded(): readonly string[] {
  expect(run(["--record"])).toMatchObject({ status: 0, calls: "" });
  return textOf(".ci/passed").match(/^\w+/gm) ?? [];
}

test("--part runs only that part and changes no file, and --record writes its commit and costs later", () => {
  const { status, stdout, steps } = run(["--part", "chaos"]);
  expect([status, steps]).toEqual([0, ["hosts", "chaos"]]);
  expect(git("status", "--porcelain")).toBe("");
  const tested = git("rev-parse", "HEAD");
  commit();
  expect(run(["--list"]).stdout).toContain("not yet recorded: chaos.");
  recorded();
  expect(textOf(".ci/passed")).toBe(`chaos ${tested}\n`);
  commit();
  expect(run(["--record"]).stdout).toBe("No new pass is noted.\n");
  const { chaos, ...others } = JSON.parse(textOf("test/parts.json"));
  expect(chaos.commands["step chaos"] === 3_000).toBe(stdout.includes("no control group could be made"));
  expect({ ...others, chaos: { ...chaos, commands: table.chaos.commands } }).toEqual(table);
});

test("--record takes the newest pass in the history, also of another worktree, but none that a failure followed", () => {
  const first = git("rev-parse", "HEAD");
  const second = commit();
  git("worktree", "add", "--quiet", "../other");
  run(["--part", "disks", "--part", "models"], {}, ["bash", "../other/.ci/run"]);
  run(["--part", "models"], { FAILING: "vitest" });
  commit();
  run(["--part", "chaos"]);
  git("checkout", "--quiet", first);
  run(["--part", "disks"]);
  git("checkout", "--quiet", second);
  recorded();
  expect(textOf(".ci/passed")).toBe(`disks ${second}\n`);
});

test("--release runs every part, and after a failure only those that have not passed on this commit", () => {
  const { status, steps, lastLine } = run(["--release"], { FAILING: "hosts" });
  expect(steps).toEqual(["types", "quick", disks, "hosts", models]);
  expect([status, lastLine]).toEqual([1, expect.stringMatching(/ passed, 1 failed, 1 skipped$/)]);
  expect(run(["--release"])).toMatchObject({ status: 0, steps: ["hosts", "chaos"] });
  commit();
  expect(run(["--release"]).steps).toEqual(["types", "quick", disks, "hosts", "chaos", models]);
  expect(recorded()).toEqual(["chaos", "core", "disks", "models"]);
});

test("--release refuses a tree with changes", () => {
  write("bin/setup.js", "");
  expect(run(["--release"])).toMatchObject({ status: 2, calls: "", stderr: expect.stringContaining("one commit") });
});

test.for([
  ["a changed file", "bin/setup.js", ""],
  ["a new file", "test/system/new.test.ts", ""],
  ["a test less in the table", "test/parts.json", JSON.stringify({ ...table, chaos: undefined }, null, 2)],
])("a part that passes with %s is not recorded", ([, path, text]) => {
  write(path!, text!);
  expect(run(["--part", "models"])).toMatchObject({ status: 0, stdout: expect.stringContaining("is not noted") });
  expect(recorded()).toEqual([]);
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
  expect(recorded()).toEqual([]);
});

test("a part that changes a tracked file fails", () => {
  write("../path/step", "#!/bin/sh\necho >>package.json");
  expect(run(["--part", "chaos"]).stdout).toContain("FAILED  chaos has changed no tracked file");
});

test.for([["--quick"], ["--release", "--list"], ["--part"], ["--part", "disk"], ["disks"]])("%s is refused", (args) => {
  expect(run(args)).toMatchObject({ status: 2, calls: "", stderr: expect.stringContaining("usage: .ci/run") });
});

test("files share busy time by their processor times, and idle time by their durations", () => {
  const files = [
    { file: "computes", processorMs: 9, elapsedMs: 10 },
    { file: "waits", processorMs: 1, elapsedMs: 30 },
  ];
  expect(Object.fromEntries(costsOfFiles({ busy: 100, idle: 40 }, files))).toEqual({ computes: 100, waits: 40 });
});

describe("the soak", () => {
  const runs = {
    search: { cost: 1, command: "step search $BLIXARD_SEED $BLIXARD_NEW_SEEDS" },
    week: { cost: 12_000, command: "step week" },
  };
  const soak = (args: string, variables = {}) => run(args.split(" "), variables, ["node", "test/ci/soak-program.js"]);
  beforeEach(() => write("test/soak.json", JSON.stringify(runs)));

  test("prints a command that repeats a failure with its seed, and starts no run that is too long", () => {
    const { status, stdout, steps, lastLine } = soak("--minutes 60", { FAILING: "search" });
    expect([status, lastLine]).toEqual([1, "0 passed, 1 failed, 1 skipped"]);
    expect(steps).toEqual([expect.stringMatching(/^search (\d+) \1$/)]);
    const [, repetition = ""] = /^Repeat it: npm run soak -- (.*)$/m.exec(stdout) ?? [];
    expect(soak(repetition)).toMatchObject({ status: 0, steps, lastLine: "1 passed, 0 failed, 0 skipped" });
  });

  test("gives each run a new seed", () => {
    // The third run fails, which ends the soak.
    write("../path/step", '#!/bin/sh\necho "step $2" >>"$CALLS"\n[ "$(wc -l <"$CALLS")" -lt 3 ]');
    const { steps, lastLine } = soak("--minutes 600 --only search", { BLIXARD_SEED: "1" });
    expect(lastLine).toBe("2 passed, 1 failed, 0 skipped");
    expect(new Set(steps).size).toBeGreaterThan(1);
  });

  test("plays each run once in a round, in changing order, until the time is used up", async () => {
    const played: string[] = [];
    const three = ["a", "b", "c"].map((name) => ({ name, cost: 120 }));
    const play = ({ name }: { name: string }) => played.push(name) > 0;
    await playRounds(three, () => 300.5 - played.length, play);
    const rounds = played.join("").match(/.{1,3}/g)!;
    expect(rounds.map((round) => round.split("").sort().join(""))).toEqual(Array(100).fill("abc"));
    expect(new Set(rounds).size).toBeGreaterThan(1);
  });

  test("--list has the minutes and the command of each run", () => {
    expect(soak("--list")).toMatchObject({ calls: "", stdout: expect.stringMatching(/^week +100 +step week$/m) });
  });

  test.for([
    "--only week",
    "--minutes soon",
    "--minutes 5 --only week",
    "--minutes 5 --only day",
    "--minutes 5 --seed 1",
    "--seed 1",
    "--seed x --only week",
  ])("refuses %s", (args) => {
    expect(soak(args)).toMatchObject({ status: 2, calls: "", stderr: expect.stringContaining("usage: npm run soak") });
  });
});
