/** One measurement for `verify.ts`. It has a process of its own, so that its memory is measured separately. */

import { closeSync, mkdirSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { simulate } from "../src/sim/simulate.ts";
import { writeTraces } from "../src/sim/write-traces.ts";
import { fromJson } from "../src/checker/tla/values/values.ts";
import { verifyTraces } from "../src/checker/verify/check.ts";
import { verifyForeignRuns } from "../src/checker/verify/foreign/foreign-runs.ts";
import { runModel } from "../src/checker/verify/model/model-run.ts";
import { LongTrace } from "../test/unit/checker/verify/long-trace.ts";
import { changesVm, otherVms, stretchOf, withNewVms, withVms } from "../test/unit/checker/verify/many-vms.ts";
import { median } from "./medians.ts";

const [work = "", ...args] = process.argv.slice(2);
const log = (answer: Record<string, unknown>): void =>
  void process.stdout.write(`${JSON.stringify({ ...answer, peakMib: process.resourceUsage().maxRSS / 1024 })}\n`);

/** Writes the trace of a three-node run without faults that has at least `atLeast` lines. Default: the newest level. */
function makeTrace(directory: string, atLeast: number, level?: string): void {
  const options = { seed: 1, nodes: 3, faults: [], clients: 8, ...(level !== undefined && { level: Number(level) }) };
  for (let seconds = Math.ceil(atLeast / 250); ; seconds *= 2) {
    const result = simulate({ ...options, seconds });
    if (result.stats.lines < atLeast && result.problems.length === 0) continue;
    writeTraces(result, directory);
    log({ lines: result.stats.lines, problems: result.problems });
    return;
  }
}

/**
 * Writes a trace of writes without faults that has at least `atLeast` lines. Lines go to the files as they are made.
 */
function makeLongTrace(directory: string, atLeast: number): void {
  const files = new Map<string, { readonly descriptor: number; text: string }>();
  const flush = (file: { readonly descriptor: number; text: string }): void => {
    writeSync(file.descriptor, file.text);
    file.text = "";
  };
  const trace = new LongTrace((node, line) => {
    let file = files.get(node);
    if (file === undefined) {
      mkdirSync(join(directory, node), { recursive: true });
      files.set(
        node,
        (file = { descriptor: openSync(join(directory, node, "trace-000001-0001.jsonl"), "w"), text: "" }),
      );
    }
    file.text += `${JSON.stringify(line)}\n`;
    if (file.text.length > 1 << 20) flush(file);
  });
  for (let writes = 0; trace.lines < atLeast; writes++) trace.write(1 + (writes % 3));
  for (const file of files.values()) {
    flush(file);
    closeSync(file.descriptor);
  }
  log({ lines: trace.lines });
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000_000;
}

/**
 * Verifies a trace. Reports lines per second of elapsed time, and lines per CPU second for the first, second and last
 * tenth.
 */
async function verify(directory: string, specDirectory: string): Promise<void> {
  const marks: { lines: number; seconds: number }[] = [{ lines: 0, seconds: cpuSeconds() }];
  const verdict = await verifyTraces({
    paths: [directory],
    specDirectory,
    onProgress: ({ lines }) => marks.push({ lines, seconds: cpuSeconds() }),
  });
  marks.push({ lines: verdict.lines, seconds: cpuSeconds() });
  const rate = (from: number, to: number): number => {
    const inside = marks.filter(({ lines }) => lines >= verdict.lines * from && lines <= verdict.lines * to);
    const first = inside[0]!;
    const last = inside.at(-1)!;
    return (last.lines - first.lines) / (last.seconds - first.seconds);
  };
  // The first lines include the time to load the specification and to compile the code.
  const cpuLinesPerSecond = verdict.lines / (cpuSeconds() - marks[0]!.seconds);
  log({
    verdict: verdict.kind,
    lines: verdict.lines,
    cpuLinesPerSecond,
    seconds: verdict.seconds,
    linesPerSecond: verdict.lines / verdict.seconds,
    first: rate(0, 0.1),
    second: rate(0.1, 0.2),
    last: rate(0.9, 1),
  });
}

/**
 * Checks the lines of a sample run in clusters with different numbers of other VMs, in turns. Reports the median time
 * of a line that changes a VM, in microseconds.
 */
async function changeAmongMany(directory: string, specDirectory: string, counts: readonly number[]): Promise<void> {
  const clusters = [];
  for (const count of counts) {
    const stretch = await stretchOf(directory, specDirectory);
    clusters.push({ count, stretch, state: withVms(stretch, otherVms(stretch, count)), times: [] as number[] });
  }
  for (let pass = 0; pass < 30; pass++)
    for (const { stretch, state, times } of clusters) {
      const checker = stretch.checkerFrom(state);
      for (const line of withNewVms(stretch, `-${pass}`)) {
        const beganMs = performance.now();
        if (checker.check(fromJson(line)) !== undefined) throw new Error(`line ${line.seq} is rejected`);
        // The first passes visit all VMs, and compile the code.
        if (pass >= 10 && changesVm(line)) times.push((performance.now() - beganMs) * 1000);
      }
    }
  log(Object.fromEntries(clusters.map(({ count, times }) => [count, median(times)])));
}

async function model(file: string, configurationFile: string, workers: string): Promise<void> {
  const begunCpu = cpuSeconds();
  const report = await runModel({ file, configurationFile, workers: Number(workers) });
  const { distinct, generated, depth, seconds, complete, violation } = report;
  log({
    distinct,
    generated,
    depth,
    seconds,
    complete,
    violation: violation?.name ?? null,
    cpuSeconds: cpuSeconds() - begunCpu,
    statesPerMinute: (distinct / seconds) * 60,
    cpuStatesPerMinute: (distinct / (cpuSeconds() - begunCpu)) * 60,
  });
}

async function lock(directory: string): Promise<void> {
  const paths = [join(directory, "run")];
  const { verdict } = await verifyForeignRuns({ spec: join(directory, "Lock.tla"), paths, mergeBy: "clock" });
  if (verdict.kind !== "accepted") throw new Error(`the run is ${verdict.kind}: ${verdict.what}`);
  log({ lines: verdict.lines, seconds: verdict.seconds, cpuSeconds: cpuSeconds() });
}

if (work === "make-trace") makeTrace(args[0]!, Number(args[1]), args[2]);
else if (work === "make-long-trace") makeLongTrace(args[0]!, Number(args[1]));
else if (work === "verify") await verify(args[0]!, args[1]!);
else if (work === "vms") await changeAmongMany(args[0]!, args[1]!, args.slice(2).map(Number));
else if (work === "model") await model(args[0]!, args[1]!, args[2]!);
else if (work === "lock") await lock(args[0]!);
else throw new Error(`there is no work called ${work}`);
