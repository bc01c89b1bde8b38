/**
 * What running VMs cost one worker, and how soon all of them end when its daemon hangs: `npm run bench -- vms --vms
 * 100`. Each guest is a boot sector under QEMU that waits for a key, because a hundred emulated Linux guests would keep
 * this machine busy.
 */

import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";

import { sinceBootMs } from "../src/drivers/boot-clock.ts";
import { echoDisk } from "../test/system/support/boot-disk.ts";
import { Cluster } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { newId } from "../test/system/support/every-call.ts";
import { guardProcessesIn, isAlive, type OwnProcess } from "../test/system/support/own-processes.ts";
import { processesIn, removeWithProcesses } from "../test/system/support/own-processes.ts";

const { values } = parseArgs({
  options: { vms: { type: "string", default: "100" }, seconds: { type: "string", default: "20" } },
});
const count = Number(values.vms);
const seconds = Number(values.seconds);
const startedAtOnce = 5;
const patienceMs = 120_000;
const directory = mkdtempSync(join(tmpdir(), "blixard-running-vms-"));

const roles = ["QEMU", "guard", "watchdog", "daemon and others"] as const;

function roleOf({ commandLine: [program = "", ...words] }: OwnProcess): (typeof roles)[number] {
  if (words.includes("--watches")) return "watchdog";
  if (words[0]?.endsWith("/guard.pl") === true) return "guard";
  return program.includes("qemu-system") ? "QEMU" : "daemon and others";
}

/** Returns 0 for a process or thread that has ended. */
function numberIn(path: string, pattern: RegExp): number {
  try {
    return Number(pattern.exec(readFileSync(path, "latin1"))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

function cpuMsOf({ pid }: OwnProcess): number {
  const threads = isAlive(pid) ? readdirSync(`/proc/${pid}/task`) : [];
  return sum(threads.map((thread) => numberIn(`/proc/${pid}/task/${thread}/schedstat`, /^(\d+)/))) / 1e6;
}

async function startVms(cluster: Cluster): Promise<void> {
  const node = cluster.any;
  writeFileSync(join(directory, "guest.raw"), echoDisk("\r\nlogin: "));
  await cluster.work("--cpus", String(count), "--memory", String(32 * count));
  await node.json(["image", "import", join(directory, "guest.raw"), "--name", "guest", "--memory", "32"]);
  const beganMs = performance.now();
  await node.ask(async ({ vm }) => {
    for (let made = 1; made <= count; made++) {
      const wanted = { name: `vm-${made}`, driver: "qemu", image: "guest", cpus: 1, memoryMib: 32, start: true };
      await vm.create({ ...newId(), ...wanted }, { timeoutMs: patienceMs });
      if (made % startedAtOnce !== 0 && made < count) continue;
      const allRun = async () => (await vm.list({})).vms.every(({ observed }) => observed === "running");
      await eventually(allRun, patienceMs, `${made} VMs run`);
    }
  });
  console.log(`${count} VMs have started in ${((performance.now() - beganMs) / 1_000).toFixed(0)} s`);
}

async function printCosts(): Promise<void> {
  await delay(5_000);
  const processes = processesIn(directory);
  const before = processes.map(cpuMsOf);
  const beganMs = performance.now();
  await delay(seconds * 1_000);
  const usedMs = processes.map((one, at) => Math.max(0, cpuMsOf(one) - before[at]!));
  const periodMs = performance.now() - beganMs;
  console.log("for each VM: memory with a share of shared pages (PSS); percent of one CPU");
  for (const role of roles) {
    const of = (value: (one: OwnProcess, at: number) => number): number =>
      sum(processes.map((one, at) => (roleOf(one) === role ? value(one, at) : 0))) / count;
    const mib = of(({ pid }) => numberIn(`/proc/${pid}/smaps_rollup`, /^Pss:\s*(\d+)/m)) / 1_024;
    const percent = (100 * of((_, at) => usedMs[at]!)) / periodMs;
    console.log(`${role.padEnd(22)} ${mib.toFixed(1).padStart(6)} MiB ${percent.toFixed(2).padStart(6)} %`);
  }
}

async function printFencing(cluster: Cluster, guests: readonly OwnProcess[]): Promise<void> {
  if (!guests.every(({ pid }) => isAlive(pid))) throw new Error("a VM has ended although its daemon ran");
  cluster.any.pause();
  await delay(1_000);
  const lateMs: number[] = [];
  let left = guests.map(({ pid, directory }) => ({ pid, untilMs: numberIn(join(directory, "lease"), /^(\d+)/) }));
  for (; left.length > 0; await delay(20)) {
    const ended = left.filter(({ pid }) => !isAlive(pid));
    lateMs.push(...ended.map(({ untilMs }) => sinceBootMs() - untilMs));
    left = left.filter((one) => !ended.includes(one));
  }
  const [first, last] = [Math.min, Math.max].map((bound) => Math.round(bound(...lateMs)));
  console.log(`with a daemon that hangs, the VMs have ended ${first} to ${last} ms after their lease`);
}

const lastWill = guardProcessesIn(directory);
try {
  const cluster = await new Cluster(directory).form(1);
  await startVms(cluster);
  const guests = processesIn(directory).filter((one) => roleOf(one) === "QEMU");
  if (guests.length !== count) throw new Error(`${guests.length} QEMUs run`);
  await printCosts();
  await printFencing(cluster, guests);
} finally {
  await removeWithProcesses(directory);
  lastWill();
}
