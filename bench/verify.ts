/**
 * Measures the speed of the TLA+ evaluator: `npm run bench -- verify`. It prints the lines per second of a three-node
 * trace that one thread checks against `spec/`, also for the first and last tenth; the distinct states per minute of
 * several models; and the speed of a trace specification that was written for a model checker. Each has a process of
 * its own. CPU seconds are printed too, because other work may run on the machine. `vms` measures a change of
 * one VM among many, `follow` continuous verification of a real cluster, `lock` the system of the tutorial, `orders`
 * eight threads, and `former` the speed beside that of the last release.
 */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { makeTrace } from "../test/conformance/tla/foreign/make-trace.ts";
import { saveLockFiles } from "../test/lock-tutorial.ts";
import { bundleForNode } from "./bundle.ts";
import { measureOrders } from "./concurrent-runs.ts";
import { compareWithFormer } from "./former-check.ts";
import { measurePermanentCheck } from "./permanent-check.ts";

const { values } = parseArgs({
  options: {
    lines: { type: "string", default: "50000" },
    rounds: { type: "string", default: "5" },
    "foreign-lines": { type: "string", default: "5000" },
    "long-lines": { type: "string", default: "1000000" },
    "lock-turns": { type: "string", default: "1500000" },
    "order-lines": { type: "string", default: "1000000" },
    only: { type: "string", default: "trace,long,vms,follow,former,models,foreign,lock,orders" },
  },
});
const root = fileURLToPath(new URL("..", import.meta.url));
const scratch = mkdtempSync(join(tmpdir(), "blixard-bench-"));
const program = await bundleForNode(
  "bench/verify-work.ts",
  "src/checker/verify/model/model-thread.ts",
  "src/checker/verify/check-thread.ts",
  "src/checker/verify/foreign/foreign-thread.ts",
);
const chosen = values.only.split(",");

type Answer = Readonly<Record<string, number>>;

function work(args: readonly string[], environment: Readonly<Record<string, string>> = {}): Answer {
  const answer = execFileSync(process.execPath, [program, ...args], {
    encoding: "utf8",
    env: { ...process.env, ...environment },
    stdio: ["ignore", "pipe", "inherit"],
  });
  return JSON.parse(answer.trim().split("\n").at(-1)!) as Answer;
}

const whole = (value: number | undefined): string => Math.round(value ?? 0).toLocaleString("en");
const log = (text: string): void => void process.stdout.write(`${text}\n`);

function trace(maker: string, wanted: string): void {
  const directory = join(scratch, maker);
  const made = work([maker, directory, wanted]);
  const { linesPerSecond, cpuLinesPerSecond, first, second, last, peakMib } = work([
    "verify",
    directory,
    join(root, "spec"),
  ]);
  log(
    `${whole(linesPerSecond)} lines/s  (${whole(cpuLinesPerSecond)} per CPU second; three nodes, ${whole(made.lines)} lines, one thread)`,
  );
  rmSync(directory, { recursive: true });
  log(
    `  first tenth ${whole(first)}, second ${whole(second)}, last ${whole(last)} lines per CPU second; peak ${whole(peakMib)} MiB`,
  );
}

function vms(): void {
  const counts = ["100", "1000", "10000"];
  const times = work(["vms", join(root, "test/samples/accepted/networks"), join(root, "spec"), ...counts]);
  for (const count of counts) log(`${whole(times[count])} µs  (a change of one VM among ${whole(Number(count))})`);
}

async function former(): Promise<void> {
  const traces = { ofFormerLevel: join(scratch, "level-9"), ofNewestLevel: join(scratch, "newest") };
  work(["make-trace", traces.ofFormerLevel, values.lines, "9"]);
  work(["make-trace", traces.ofNewestLevel, values.lines]);
  await compareWithFormer(root, traces, Number(values.rounds), log);
}

function model(name: string, directory: string, workers: string): void {
  const { statesPerMinute, cpuStatesPerMinute, distinct, generated, seconds, peakMib } = work([
    "model",
    join(directory, `${name}.tla`),
    join(directory, `${name}.cfg`),
    workers,
  ]);
  log(
    `${whole(statesPerMinute)} states/min  (${whole(cpuStatesPerMinute)} per CPU minute; ${name}, ${workers} threads: ${whole(distinct)} distinct, ${whole(generated)} generated, ${seconds!.toFixed(1)} s, peak ${whole(peakMib)} MiB)`,
  );
}

function foreign(): void {
  const file = join(scratch, "foreign.ndjson");
  const lines = makeTrace(Number(values["foreign-lines"]));
  writeFileSync(file, lines.map((line) => JSON.stringify(line)).join("\n"));
  const directory = join(root, "test/conformance/tla/foreign");
  const { distinct, seconds, cpuSeconds } = work(
    ["model", join(directory, "TraceReplica.tla"), join(directory, "TraceReplica.cfg"), "1"],
    { TRACE: file },
  );
  log(
    `${whole(lines.length / seconds!)} lines/s  (trace specification for a model checker: ${whole(lines.length)} lines in ${seconds!.toFixed(1)} s, CPU ${cpuSeconds!.toFixed(1)} s, ${whole(distinct)} states)`,
  );
}

/** Checks a run of the tutorial's program, and one that is ten times as long. */
function lock(): void {
  saveLockFiles(scratch);
  for (const turns of [1, 10].map((factor) => factor * Number(values["lock-turns"]))) {
    execFileSync("python3", ["lock.py", String(turns)], { cwd: scratch });
    const { lines, seconds, cpuSeconds, peakMib } = work(["lock", scratch]);
    log(
      `${whole(lines! / seconds!)} lines/s  (${whole(lines! / cpuSeconds!)} per CPU second; the lock of the tutorial, ${whole(lines)} lines in five files, peak ${whole(peakMib)} MiB)`,
    );
  }
}

try {
  if (chosen.includes("trace")) trace("make-trace", values.lines);
  if (chosen.includes("long")) trace("make-long-trace", values["long-lines"]);
  if (chosen.includes("vms")) vms();
  if (chosen.includes("follow")) await measurePermanentCheck(join(scratch, "cluster"), log);
  if (chosen.includes("former")) await former();
  if (chosen.includes("models")) {
    model("Counters", join(root, "bench/models"), "1");
    model("Counters", join(root, "bench/models"), "2");
    model("Sort", join(root, "bench/models"), "1");
    model("Lock", join(root, "bench/models"), "1");
    model("MCRaft", join(root, "spec"), "1");
    model("MCRaft", join(root, "spec"), "2");
  }
  if (chosen.includes("foreign")) foreign();
  if (chosen.includes("lock")) lock();
  if (chosen.includes("orders")) measureOrders(root, scratch, Number(values["order-lines"]), log);
} finally {
  rmSync(scratch, { recursive: true });
}
