/**
 * What the size of a cluster costs: `npm run bench -- fleet --daemons 10,50 --vms-each 10 --idle 20`. For each size,
 * real daemons with default settings rest for `--idle` seconds, start VMs of the process driver, and lose a quarter of
 * their number. With `--vms-each 0`, the run ends after the rest. `--program DIR` measures another build.
 */

import { mkdtempSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { Cluster } from "../test/system/support/cluster.ts";
import { Fleet, roles, traceOf } from "../test/system/support/fleet.ts";
import { guardProcessesIn, removeWithProcesses } from "../test/system/support/own-processes.ts";
import type { TestNode } from "../test/system/support/test-node.ts";
import { machineCpuSeconds, usageOf } from "./children.ts";
import { median, medians } from "./medians.ts";

const { values } = parseArgs({
  options: {
    daemons: { type: "string", default: "10,50" },
    "vms-each": { type: "string", default: "10" },
    idle: { type: "string", default: "20" },
    program: { type: "string" },
  },
});

function wholeNumber(flag: string, text: string, least: number): number {
  if (/^\d+$/.test(text) && Number(text) >= least) return Number(text);
  process.stderr.write(`--${flag} needs a whole number of at least ${least}, not ${text}.\n`);
  process.exit(2);
}

// Five members vote, so the sixth is the first learner.
const sizes = values.daemons.split(",").map((text) => wholeNumber("daemons", text, 6));
const vmsEach = wholeNumber("vms-each", values["vms-each"], 0);
const idleSeconds = wholeNumber("idle", values.idle, 1);
/** Half a minute after its join, a daemon starts a thread that compresses its first trace file. */
const settleMs = 35_000;
const repeats = 3;

type Note = (title: string, figure: number | string, digits?: number) => void;

async function measureRest(fleet: Fleet, note: Note): Promise<void> {
  const nodes = await fleet.byRole();
  await delay(settleMs);
  const sample = (node: TestNode) => ({ ...usageOf([node.pid]), atMs: performance.now(), trace: traceOf(node) });
  const before = new Map(fleet.cluster.live.map((node) => [node, sample(node)]));
  await delay(idleSeconds * 1_000);
  for (const role of roles) {
    const used = nodes[role].map((node) => {
      const first = before.get(node)!;
      const last = sample(node);
      const seconds = (last.atMs - first.atMs) / 1_000;
      const added = last.trace.slice(first.trace.length);
      return {
        percent: (100 * (last.cpuSeconds - first.cpuSeconds)) / seconds,
        megabytes: last.residentBytes / 1e6,
        lines: (added.split("\n").length - 1) / seconds,
        stored: added === "" ? 0 : (gzipSync(added).length * 86_400) / seconds / 1e6,
      };
    });
    const { percent, megabytes, lines, stored } = medians(used);
    note(`idle ${role}: % of a CPU`, percent, 2);
    note(`idle ${role}: memory, MB`, megabytes, 0);
    note(`idle ${role}: trace lines a second`, lines);
    note(`idle ${role}: compressed trace, MB a day`, stored);
  }
}

/** Includes the start of the command's process. */
async function secondsOf(node: TestNode, words: readonly string[]): Promise<number | string> {
  const times: number[] = [];
  while (times.length < repeats) {
    const { status, tookMs } = await node.process(words);
    if (status !== 0) return `exit ${status} after ${(tookMs / 1_000).toFixed(2)}`;
    times.push(tookMs / 1_000);
  }
  return median(times);
}

/** Returns how many seconds continuous verification is behind, or its state if it does not follow. */
async function checkLag(fleet: Fleet): Promise<number | string> {
  const { voter } = await fleet.byRole();
  const statuses = await Promise.all(voter.map((node) => node.ask(({ cluster }) => cluster.nodeStatus({}))));
  const checks = statuses.flatMap(({ traceCheck }) => traceCheck ?? []);
  const check = checks.find(({ state }) => state !== "starting") ?? checks[0];
  return check?.state === "following" ? check.behindMs / 1_000 : (check?.state ?? "not begun");
}

async function measureVms(fleet: Fleet, vms: number, note: Note): Promise<void> {
  await fleet.startVms(vms);
  note("VMs", vms, 0);
  note("`cluster health`, s", await secondsOf(fleet.cluster.any, ["cluster", "health"]), 2);
  note("`vm list`, s", await secondsOf(fleet.cluster.any, ["vm", "list"]), 2);
  // The first check begins a minute after the start of its daemon.
  let lag = await checkLag(fleet);
  for (let tries = 0; tries < 20 && typeof lag === "string"; tries++)
    lag = await delay(2_000).then(() => checkLag(fleet));
  note("continuous verification is behind, s", lag);
  const began = { ms: performance.now(), cpuSeconds: machineCpuSeconds() };
  await fleet.loseRack();
  note("dead quarter: VMs", (await fleet.down()).length, 0);
  try {
    await fleet.allRun();
    note("dead quarter: all run again after, s", (performance.now() - began.ms) / 1_000, 0);
  } finally {
    const busy = (1_000 * (machineCpuSeconds() - began.cpuSeconds)) / (performance.now() - began.ms);
    note("dead quarter: busy CPUs of the machine", busy);
    note("living workers that lost a lease", fleet.lostLeases().length, 0);
  }
}

async function measure(daemons: number): Promise<ReadonlyMap<string, string>> {
  const figures = new Map<string, string>();
  const note: Note = (title, figure, digits = 1) => {
    figures.set(title, typeof figure === "string" ? figure : figure.toFixed(digits));
    process.stderr.write(`${daemons} daemons, ${title}: ${figures.get(title)}\n`);
  };
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-fleet-")));
  const lastWill = guardProcessesIn(directory);
  try {
    const fleet = new Fleet(new Cluster(directory));
    // Test nodes postpone continuous verification. This restores its default.
    const environment = { BLIXARD_CHECK_AFTER: "1m" };
    await fleet.form(daemons, 2 * vmsEach + 1, { environment, ...(values.program && { program: values.program }) });
    note("a join, s", median(fleet.joinsMs.slice(-repeats)) / 1_000, 2);
    await measureRest(fleet, note);
    if (vmsEach > 0) await measureVms(fleet, daemons * vmsEach, note);
  } catch (error) {
    console.error(`The run with ${daemons} daemons has failed, so its further figures are missing:`, error);
    process.exitCode = 1;
  } finally {
    await removeWithProcesses(directory);
    lastWill();
  }
  return figures;
}

const columns: ReadonlyMap<string, string>[] = [];
for (const daemons of sizes) columns.push(await measure(daemons));
console.log(`| daemons | ${sizes.join(" | ")} |\n|---|${"---:|".repeat(sizes.length)}`);
for (const title of new Set(columns.flatMap((figures) => [...figures.keys()])))
  console.log(`| ${title} | ${columns.map((figures) => figures.get(title) ?? "").join(" | ")} |`);
