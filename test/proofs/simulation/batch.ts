/**
 * Simulates many hours with all checks: `npm run simulate:ci -- --hours 600 --seed 1`. Two processes share the runs.
 * Each run is one hour of a different cluster. With --crowds it is some seconds of a cluster with many clients, with
 * --volumes half a minute of a cluster whose VMs move with their disks. The results are printed at the end, with --json
 * as JSON. If a run fails, the exit status is 8 and its scenario is written to --out.
 */

import { spawn } from "node:child_process";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { smallestScenario, writeScenario } from "../../../src/cli/checks/simulated-failure.ts";
import { RunsCount, summaryText } from "../../../src/cli/checks/simulated-report.ts";
import type { RunsSummary } from "../../../src/cli/checks/simulated-report.ts";
import { checkedRun, failureOf } from "../../../src/cli/checks/simulated-run.ts";
import { Chance } from "../../../src/sim/world/chance.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";
import { randomOptions } from "./crowd.ts";
import { movingDisksOf } from "./moving-disks.ts";
import { specDirectory } from "./specification.ts";

const { values } = parseArgs({
  options: {
    hours: { type: "string", default: "2" },
    seed: { type: "string", default: process.env["BLIXARD_SEED"] ?? "1" },
    jobs: { type: "string", default: String(Math.min(2, availableParallelism())) },
    minutes: { type: "string", default: "Infinity" },
    crowds: { type: "boolean", default: false },
    volumes: { type: "boolean", default: false },
    /** All clusters have learners, not only some. */
    learners: { type: "boolean", default: false },
    /** Verify the traces of every N-th run. The simulator checks all runs. */
    "verify-every": { type: "string", default: "1" },
    out: { type: "string", default: join(tmpdir(), "blixard-simulation-failures") },
    json: { type: "boolean", default: false },
    part: { type: "string" },
  },
});

const hours = numberOf("hours", 1);
const seed = numberOf("seed", 0);
const jobs = numberOf("jobs", 1);
const minutes = numberOf("minutes", 0);
const verifyEvery = numberOf("verify-every", 1);

function numberOf(name: "hours" | "seed" | "jobs" | "minutes" | "verify-every", least: number): number {
  const value = Number(values[name]);
  if (!(value >= least) || (name !== "minutes" && !Number.isInteger(value)))
    throw new Error(`--${name} needs a number of at least ${least}, not ${values[name]}`);
  return value;
}

/** Share of the clusters that also have learners, which take turns. */
const learnersShare = values.learners ? 1 : 0.2;

/** Returns the options of run number `at`: the cluster, its faults and its load. */
function hourOf(at: number): SimulationOptions {
  const chance = new Chance(seed + at * 7_919).stream("batch");
  const options = clusterOf(chance);
  return chance.happens(learnersShare) ? { ...options, learners: 2 + chance.below(6) } : options;
}

function clusterOf(chance: Chance): SimulationOptions {
  if (values.crowds) return randomOptions(chance);
  if (values.volumes) return movingDisksOf(chance);
  const busy = chance.happens(0.1);
  return {
    seed: chance.below(2 ** 31),
    nodes: 3 + chance.below(4),
    seconds: 3_600,
    faults: "swarm",
    pace: 4,
    clients: 3,
    thinkMs: busy ? 2_000 : 20_000,
  };
}

/**
 * Runs every `jobs`-th hour in this process. Prints a line for each hour to stderr, and the results as JSON to stdout.
 */
async function work(part: number): Promise<number> {
  const count = new RunsCount();
  const began = performance.now();
  let failures = 0;
  for (let at = part; at < hours && performance.now() - began < minutes * 60_000; at += jobs) {
    const options = hourOf(at);
    const verifies = Math.floor(at / jobs) % verifyEvery === 0;
    const run = await checkedRun(options, { specDirectory, storage: "memory", verifies });
    count.add(run);
    const failure = failureOf(run);
    const { stats } = run.result;
    process.stderr.write(
      `${failure === undefined ? "ok  " : "FAIL"} hour ${at} seed ${options.seed} nodes ${options.nodes}: ${stats.faults} faults, ${stats.lines} lines, ${stats.acknowledged} acknowledged ${failure ?? ""}\n`,
    );
    if (failure === undefined) continue;
    failures += 1;
    process.stderr.write(`${run.result.problems.slice(0, 3).join("\n")}\n`);
    const small = await smallestScenario(options, run, {
      specDirectory,
      storage: "memory",
      planted: undefined,
      shrinkSeconds: 120,
    });
    if (small !== undefined) process.stderr.write(`${writeScenario(small, values.out)}\n`);
  }
  process.stdout.write(`${JSON.stringify(count.summary())}\n`);
  return failures === 0 ? 0 : 8;
}

async function share(): Promise<number> {
  const began = performance.now();
  const parts = await Promise.all(Array.from({ length: jobs }, (_, part) => runPart(part)));
  const summary = joinedSummaries(parts.map((part) => part.summary));
  const wallSeconds = Math.round((performance.now() - began) / 1_000);
  process.stdout.write(
    values.json
      ? `${JSON.stringify({ seed, wallSeconds, ...summary }, null, 2)}\n`
      : `seed ${seed}, ${wallSeconds} s of real time\n${summaryText(summary)}\n`,
  );
  return Math.max(...parts.map(({ status }) => status));
}

function runPart(part: number): Promise<{ status: number; summary: RunsSummary }> {
  const given = [
    "--hours",
    values.hours,
    "--seed",
    values.seed,
    "--jobs",
    values.jobs,
    "--minutes",
    values.minutes,
    "--verify-every",
    values["verify-every"],
    "--out",
    values.out,
    "--part",
    String(part),
    ...(values.crowds ? ["--crowds"] : []),
    ...(values.volumes ? ["--volumes"] : []),
    ...(values.learners ? ["--learners"] : []),
  ];
  const child = spawn(process.execPath, [...process.execArgv, fileURLToPath(import.meta.url), ...given], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let text = "";
  child.stdout.on("data", (piece: Buffer) => (text += piece.toString()));
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (status) => {
      if (text.trim() === "") reject(new Error(`part ${part} ended with ${status} and told nothing`));
      else resolve({ status: status ?? 1, summary: JSON.parse(text) as RunsSummary });
    });
  });
}

process.exitCode = values.part === undefined ? await share() : await work(Number(values.part));

/** Joins the summaries of parallel processes. Counts are added, speeds are averaged. */
function joinedSummaries(parts: readonly RunsSummary[]): RunsSummary {
  const sum = (of: (part: RunsSummary) => number): number => parts.reduce((total, part) => total + of(part), 0);
  const kinds = [...new Set(parts.flatMap(({ faultsByKind }) => Object.keys(faultsByKind)))];
  const byKind = kinds
    .map((kind) => [kind, sum(({ faultsByKind }) => faultsByKind[kind] ?? 0)] as const)
    .sort((a, b) => b[1] - a[1]);
  return {
    runs: sum(({ runs }) => runs),
    failedSeeds: parts.flatMap(({ failedSeeds }) => failedSeeds),
    virtualSeconds: sum(({ virtualSeconds }) => virtualSeconds),
    virtualSecondsPerSecond: sum((part) => part.virtualSecondsPerSecond) / parts.length,
    linesVerifiedPerSecond: sum((part) => part.linesVerifiedPerSecond) / parts.length,
    lines: sum(({ lines }) => lines),
    acknowledged: sum(({ acknowledged }) => acknowledged),
    outcomesUnknown: sum(({ outcomesUnknown }) => outcomesUnknown),
    faults: sum(({ faults }) => faults),
    faultsByKind: Object.fromEntries(byKind),
    messagesDropped: sum(({ messagesDropped }) => messagesDropped),
    messagesDuplicated: sum(({ messagesDuplicated }) => messagesDuplicated),
    messagesLate: sum(({ messagesLate }) => messagesLate),
    elections: sum(({ elections }) => elections),
    damageFound: sum(({ damageFound }) => damageFound),
    crashes: sum(({ crashes }) => crashes),
    powerCuts: sum(({ powerCuts }) => powerCuts),
    diskCopies: sum(({ diskCopies }) => diskCopies),
    problems: parts.flatMap(({ problems }) => problems),
    traceHashes: parts.flatMap(({ traceHashes }) => traceHashes),
  };
}
