/** Traces that were truncated, changed or mixed up. Each must be rejected with the right reason (rows T2, T7). */

import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { localOutcome } from "../support/command-here.ts";
import { traceFiles } from "../support/evidence.ts";
import { type Outcome, expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
let original: string;
let copies = 0;

beforeAll(async () => {
  cluster = await run.cluster(2, steadyLeader);
  await cluster.any.json(["kv", "put", "/a", "b"]);
  await cluster.work("--cpus", "2", "--memory", "512", "--disk", "512");
  await cluster.any.json(["vm", "create", "web", "--driver", "process", "--wait"]);
  await cluster.any.json(["vm", "delete", "web", "--wait"]);
  await Promise.all(cluster.live.map((node) => node.stop()));
  original = join(run.directory, "original");
  for (const { name, traces } of cluster.nodes) cpSync(traces, join(original, name), { recursive: true });
  // The file from before the cluster was formed is closed. If a node was stopped early, it exists in both forms or
  // uncompressed.
  execFileSync("find", [original, "-name", "*.gz", "-exec", "gunzip", "--force", "{}", "+"]);
});

/**
 * Copies the traces and changes lines of n1. By default, they are from its first file, which ends when the cluster is
 * formed.
 */
function altered(change: (lines: string[]) => readonly string[], index = 0): string {
  const directory = join(run.directory, `altered-${++copies}`);
  cpSync(original, directory, { recursive: true });
  const file = traceFiles(join(directory, "n1")).at(index);
  const lines = readFileSync(file!, "utf8").trimEnd().split("\n");
  writeFileSync(file!, change(lines).join("\n") + "\n");
  return directory;
}

/** Runs in this process, because each new one would have to load the specification. */
function verify(...args: readonly string[]): Promise<Outcome> {
  return localOutcome(["verify", ...args]);
}

const show = (...args: readonly string[]): Promise<Outcome> => localOutcome(["trace", "show", ...args]);

function lineOf(lines: readonly string[], event: string): number {
  const at = lines.findIndex((line) => line.includes(`"event":"${event}"`) || line.includes(`"${event}"`));
  expect(at, event).toBeGreaterThan(0);
  return at;
}

/** Expects exit status 8, the code, and the place with file and line. */
function expectRejected(outcome: Outcome, code: string, location: RegExp = /altered-\d+\/n\d\/.*\.jsonl:\d+/): void {
  expect(outcome.status, outcome.stdout + outcome.stderr).toBe(8);
  expect(outcome.stdout).toContain(code);
  expect(outcome.stdout).toMatch(location);
  expect(outcome.stdout + outcome.stderr).not.toMatch(/^\s+at .+:\d+:\d+/m);
}

test("unchanged traces are accepted, and shown in causal order", async () => {
  expect(succeeded(await run.cli(["verify", original])).stdout).toMatch(/^Accepted: /);
  const shown = succeeded(await show(original, "--json"))
    .stdout.trimEnd()
    .split("\n");
  const clocks = shown.map((line) => (JSON.parse(line) as { clock: number }).clock);
  expect(clocks).toEqual([...clocks].sort((a, b) => a - b));
  const few = succeeded(await show(original, "--event", "BecomeLeader", "--node", "n1", "--limit", "1")).stdout;
  expect(few.trimEnd().split("\n")).toHaveLength(2);
});

test("a torn last line is refused, ignored on request, and shown with a warning", async () => {
  const directory = altered((lines) => lines);
  const file = traceFiles(join(directory, "n2")).at(-1);
  appendFileSync(file!, readFileSync(file!, "utf8").split("\n").at(-2)!.slice(0, 60));
  expectRejected(await verify(directory), "TRACE_TORN_TAIL");
  succeeded(await verify(directory, "--allow-torn"));
  const shown = succeeded(await show(directory));
  expect(shown.stderr).toMatch(/cut off|torn/i);
});

test("lines that are not JSON, have a wrong form or an unknown event are refused", async () => {
  const broken = altered((lines) => lines.map((line, at) => (at === 5 ? line.slice(0, 30) : line)));
  expectRejected(await verify(broken), "TRACE_INVALID");
  expect((await show(broken)).status).toBe(8);
  expectRejected(
    await verify(altered((lines) => [...lines.slice(0, 6), '{"hello":"world"}', ...lines.slice(6)])),
    "TRACE_INVALID",
  );
  const unknown = altered((lines) =>
    lines.map((line) => line.replace('"event":"BecomeLeader"', '"event":"BecomeKing"')),
  );
  expectRejected(await verify(unknown), "TRACE_INVALID");
  const shown = await show(unknown);
  expect(shown.status).toBe(8);
  expect(shown.stderr).toMatch(/n1\/trace.*:\d+: .*BecomeKing[\s\S]*TRACE_INVALID/);
});

test("missing, repeated and moved lines are refused", async () => {
  expectRejected(await verify(altered((lines) => lines.toSpliced(lineOf(lines, "BecomeLeader"), 1))), "TRACE_GAP");
  const twice = altered((lines) => lines.toSpliced(9, 0, lines[9]!));
  expect((await verify(twice)).status).toBe(8);
  const swapped = altered((lines) => lines.with(8, lines[9]!).with(9, lines[8]!));
  expect((await verify(swapped)).status).toBe(8);
});

test("wrong terms, commit indexes and digests, and a VM that was never launched, are refused", async () => {
  const change = (event: string, from: RegExp, to: string) =>
    altered((lines) => {
      const at = lineOf(lines, event);
      const line = lines[at]!.replace(from, to);
      expect(line).not.toBe(lines[at]);
      return lines.with(at, line);
    });
  expectRejected(await verify(change("BecomeLeader", /"term":\d+/, '"term":9')), "TRACE_REFUSED");
  expectRejected(await verify(change("AdvanceCommitIndex", /"commitIndex":\d+/, '"commitIndex":999')), "TRACE_REFUSED");
  const digest = altered(
    (lines) => lines.map((line) => line.replace(/"digest":"[1-9a-f][0-9a-f]+"/g, '"digest":"0123456789abcdef"')),
    -1,
  );
  expect((await verify(digest)).status).toBe(8);
  const json = await run.cli(["verify", change("BecomeLeader", /"term":\d+/, '"term":9'), "--json"]);
  expect(json.status).toBe(8);
  expect(json.json).toMatchObject({ ok: false, error: { code: "TRACE_REFUSED" } });
});

test("incomplete and missing traces, and other files, are refused", async () => {
  expect((await verify(join(original, "n2"))).status).toBe(8);
  const empty = join(run.directory, "empty");
  mkdirSync(empty);
  expect((await verify(empty)).status).toBe(8);
  expectRefusal(await show(empty), 8, "TRACE_EMPTY");
  expectRefusal(await show(join(run.directory, "nowhere")), 3, "NOT_FOUND");
  expect((await verify(join(run.directory, "nowhere"))).status).toBe(3);
  const text = join(run.directory, "text.jsonl");
  writeFileSync(text, "not a trace\n");
  appendFileSync(text, Buffer.from([0xff, 0xfe, 0x00, 0x0a]));
  expect((await verify(text)).status).toBe(8);
  expectRefusal(await verify(original, "--spec", empty), 1, "SPEC_INVALID");
  rmSync(text);
});

test("traces of two clusters are checked as two runs", async () => {
  const other = await run.cluster(1);
  await other.any.json(["kv", "put", "/a", "b"]);
  await other.any.stop();
  const [stranger] = other.nodes;
  const outcome = await verify(join(original, "n1"), join(original, "n2"), stranger!.traces, "--details");
  expect(outcome.status, outcome.stdout + outcome.stderr).toBe(0);
  expect(outcome.stdout).toMatch(
    /2 of 2 runs judged accepted\n.*n1 .*n2: \d+ steps of 2 nodes\n.*: \d+ steps of 1 node/,
  );
});
