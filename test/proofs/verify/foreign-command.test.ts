/**
 * The flags and exit codes of `verify --spec FILE.tla`. `test/unit/checker/verify/foreign` has the meaning of lines.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { makeTrace } from "../../conformance/tla/foreign/make-trace.ts";
import { samplePath } from "../../samples/sample-path.ts";
import { blixard, root } from "../../unit/cli/captured.ts";
import { acquire, grant, jsonLines, useForeignFiles } from "../../unit/checker/verify/foreign/foreign-files.ts";

const { directoryWith, lock, moduleOf } = useForeignFiles();
const good = [grant("r1", "c1"), grant("r2", "c1"), acquire("c1")];
const directory = directoryWith({
  "runs/1.jsonl": good,
  "runs/2.jsonl": [grant("r1", "c1"), acquire("c1")],
  "runs/3.jsonl": [grant("r1", "c1"), { action: "ForceUnlock" }],
  "open.jsonl": [{ action: "Grant" }],
  "typo.jsonl": [{ action: "Grnat" }],
  "empty.jsonl": "",
  "nothing/notes.txt": "",
  "One.cfg": "INIT Init NEXT Next CONSTANTS Replicas = {r1} Clients = {c1} Nil = Nil",
});
const at = (name: string): string => join(directory, name);
const verify = (...args: readonly string[]) => blixard("verify", "--spec", lock, ...args);

afterEach(() => vi.unstubAllEnvs());

test.each([
  [0, "Accepted: 3 steps of Lock from 1 file", [at("runs/1.jsonl"), "--require", "OneHolder"]],
  [0, "actions that never came up: Release, Revoke\n", [at("runs/1.jsonl"), at("runs/3.jsonl")]],
  [0, "steps   Grant 2, Acquire 1", [at("runs/1.jsonl"), "--details", "--interpret"]],
  [0, "Accepted", [at("runs/2.jsonl"), "--config", at("One.cfg")]],
  [0, "Accepted", [at("open.jsonl")]],
  [8, "Undecided (UNDECIDED)", [at("open.jsonl"), "--bound", "5"]],
  [8, "Not exercised (NOT_EXERCISED)", [at("runs/3.jsonl"), "--require", "OneHolder"]],
  [8, "Rejected (TRACE_EMPTY)", [at("empty.jsonl")]],
  [8, "Rejected (TRACE_EMPTY)", [at("runs/1.jsonl"), at("nothing")]],
  [8, "If they belong to one run, give --merge-by", [at("runs")]],
  [2, "Did you mean Grant?", [at("typo.jsonl")]],
  [2, "The invariants are OneHolder", [at("runs/1.jsonl"), "--require", "OneLeaderPerTerm"]],
  [2, "do not go together", [at("runs/1.jsonl"), "--lost", "n1"]],
  [2, "--follow checks one run", [at("runs"), at("nothing"), "--follow"]],
  [2, "verify needs traces", []],
  [3, "there is no trace at", [at("missing.jsonl")]],
])("exit code %d: %s", async (exit, text, args) => {
  const result = await verify(...args);
  expect([result.exit, result.stdout + result.stderr]).toEqual([exit, expect.stringContaining(text)]);
});

test("the ending of the specification may be left out, as for `model`", async () => {
  expect(await blixard("verify", "--spec", lock.replace(/\.tla$/, ""), at("runs/1.jsonl"))).toMatchObject({ exit: 0 });
});

test("an error in the specification has its place", async () => {
  const spec = moduleOf("VARIABLE x\nInit == x = 0\nNext == x' = y", "INIT Init NEXT Next");
  const stderr = expect.stringMatching(/M\.tla:4:\d+: y is not defined/);
  expect(await blixard("verify", "--spec", spec, at("runs/1.jsonl"))).toMatchObject({ exit: 1, stderr });
});

test("--keep-going and the formats have each run", async () => {
  expect((await verify(at("runs"))).stdout).toContain(`not checked  ${at("runs/3.jsonl")}`);
  expect((await verify(at("runs"), "--keep-going")).stdout).toContain("2 of 3 runs judged accepted");
  const junit = await verify(at("runs"), "--format", "junit");
  expect([junit.exit, junit.stdout]).toEqual([
    8,
    expect.stringContaining('tests="3" failures="1" errors="0" skipped="0"'),
  ]);
  const github = await verify(at("runs"), "--format", "github");
  expect(github.stdout).toMatch(
    /^::error file=\S+runs\/2\.jsonl,line=2,.*::Lock does not allow Acquire\(c1\).*Lock:13/,
  );
  expect(JSON.parse((await verify(at("runs/2.jsonl"), "--json")).stdout)).toMatchObject({
    ok: false,
    line: 2,
    excerpt: [{ line: 1 }, { line: 2, text: JSON.stringify(acquire("c1")) }],
    error: { code: "TRACE_REFUSED" },
  });
  const unexercised = { laws: ["OneHolder"], actions: ["Acquire", "Release", "Revoke"] };
  expect(JSON.parse((await verify(at("runs/3.jsonl"), "--json")).stdout)).toMatchObject({ ok: true, unexercised });
});

test("--html writes a page only for a finding", async () => {
  await verify(at("runs/1.jsonl"), "--html", at("page.html"));
  expect(existsSync(at("page.html"))).toBe(false);
  await verify(at("runs/2.jsonl"), "--html", at("page.html"));
  expect(readFileSync(at("page.html"), "utf8")).toContain("Lock does not allow Acquire(c1)");
});

test("--timeout ends an evaluation that does not end, without a verdict", async () => {
  const endless =
    "EXTENDS Naturals\nVARIABLE x\nInit == x = 0\nNext == x' = 1 /\\ \\A a, b \\in 1..100000000 : a * b > 0";
  const trace = join(directoryWith({ "t.jsonl": [{ action: "Next" }] }), "t.jsonl");
  const stopped = await blixard("verify", "--spec", moduleOf(endless, "INIT Init NEXT Next"), trace, "--timeout", "2s");
  expect(stopped).toMatchObject({ exit: 5, stdout: expect.not.stringContaining("Accepted") });
});

test("a directory is still a specification of blixard's own traces, whatever its name is", async () => {
  cpSync(join(root, "spec"), at("own.tla"), { recursive: true });
  const own = samplePath("accepted/leader-killed");
  expect(await blixard("verify", own, "--spec", at("own.tla"))).toMatchObject({ exit: 0 });
  expect(await blixard("verify", own, "--merge-by", "clock")).toMatchObject({ exit: 2 });
});

test("a trace specification for TLC gets its trace from the environment, or from the paths", async () => {
  const spec = join(root, "test/conformance/tla/foreign/TraceReplica.tla");
  const lines = makeTrace(60);
  const traces = directoryWith({ "a.ndjson": lines, "b.ndjson": lines.with(40, { ...lines[40]!, commit: 99 }) });
  const both = await blixard("verify", "--spec", spec, traces);
  expect([both.exit, both.stdout]).toEqual([
    8,
    expect.stringMatching(/b\.ndjson:41\n[^]*logline\.commit = 99[^]*1 of 2 runs/),
  ]);
  vi.stubEnv("TRACE", join(traces, "a.ndjson"));
  expect(await blixard("verify", "--spec", spec, "--require", "LogInv")).toMatchObject({ exit: 0 });
  expect(await blixard("verify", "--spec", spec, "--follow")).toMatchObject({ exit: 2 });
  vi.stubEnv("TRACE", join(traces, "c.ndjson"));
  expect(await blixard("verify", "--spec", spec)).toMatchObject({ exit: 3 });
});

/** Follows two files, of which the first has two grants. */
function follow(...flags: readonly string[]) {
  const run = directoryWith({ "a.jsonl": good.slice(0, 2).map((line, clock) => ({ ...line, clock })), "b.jsonl": "" });
  const args = ["verify", "--spec", lock, "--follow", "--merge-by", "clock", run, ...flags];
  const child = spawn(process.execPath, [join(root, "bin/blixard.js"), ...args]);
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data: Buffer) => (output += data.toString()));
  return {
    child,
    ended: once(child, "close").then(([exit]) => ({ exit: exit as number, output })),
    prints: async (text: RegExp) => {
      await expect.poll(() => output, { timeout: 60_000 }).toMatch(text);
    },
    write: (file: string, line: unknown) => appendFileSync(join(run, file), jsonLines([line])),
  };
}

test("--follow waits for each file, and ends at a violation", async () => {
  const { ended, prints, write } = follow();
  await prints(/0 lines accepted; waiting for the next line of \S+b\.jsonl/);
  write("b.jsonl", acquire("c2", { clock: 5 }));
  await prints(/2 lines accepted; waiting for the next line of \S+a\.jsonl/);
  write("a.jsonl", grant("r3", "c2", { clock: 6 }));
  expect(await ended).toEqual({
    exit: 8,
    output: expect.stringMatching(/Rejected \(TRACE_REFUSED\) at \S+b\.jsonl:1/),
  });
});

test("at Ctrl-C, --follow checks the lines that have waited", async () => {
  const { child, ended, prints } = follow("--json");
  await prints(/^\{"kind":"following","lines":0,/);
  child.kill("SIGINT");
  expect(await ended).toEqual({ exit: 0, output: expect.stringMatching(/^\{"ok":true,.*"steps":2,/m) });
});
