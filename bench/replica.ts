/**
 * What a replica costs, with real daemons and microVMs: `npm run bench -- copy --rounds 5`. Two equal guests, one
 * of them with a copy, do the same work in turn. Then the VM moves to its copy, the copy fails, and at last the machine
 * of the VM. Before that, `qemu-io` makes overlapping writes. `--only overlap,writes,move,copy,soon,machine` selects
 * among these parts.
 */

import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";

import { Cluster } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { traceLines } from "../test/system/support/evidence.ts";
import { endProcessesIn, guardProcessesIn, killIfThere, processesIn } from "../test/system/support/own-processes.ts";
import { succeeded } from "../test/system/support/program.ts";
import { SlowDisk } from "../test/system/support/slow-disk.ts";
import { median } from "./medians.ts";
import { measureOverlappingWrites } from "./overlapping-writes.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "5" }, only: { type: "string" } } });
const rounds = Number(values.rounds);
const waitMs = 300_000;
const log = (line: string): void => void process.stdout.write(`${line}\n`);

/** With `write through`, QEMU flushes each write. */
const cache = (mode: string): string => `echo 'write ${mode}' > /sys/block/vda/cache_type`;
const write = "dd if=/dev/zero of=/dev/vda oflag=direct";
const works: Readonly<Record<string, readonly [prepare: string, work: string]>> = {
  "1,000 writes of 4 KiB, each flushed": [cache("through"), `${write} bs=4k count=1000`],
  "2,000 writes of 4 KiB, one flush": [cache("back"), `${write} bs=4k count=2000 conv=fsync`],
  "128 writes of 1 MiB, one flush": [cache("back"), `${write} bs=1M count=128 conv=fsync`],
  "2,000 reads of 4 KiB": [":", "dd if=/dev/vda of=/dev/null iflag=direct bs=4k count=2000"],
};

const directory = mkdtempSync(join(tmpdir(), "blixard-bench-copy-"));
const lastWill = guardProcessesIn(directory);
const cluster = new Cluster(directory);
const slowDisk = new SlowDisk(directory);
const inGuest = async (vm: string, script: string): Promise<string> =>
  succeeded(await cluster.any.cli(["vm", "exec", vm, "--timeout", "120s", "--", "sh", "-ec", script])).stdout;
const copyIs = (state: string): Promise<unknown> =>
  eventually(async () => (await cluster.vm("two")).secondCopy.state === state, waitMs, `the copy is ${state}`);

let writing: Promise<unknown> | undefined;
const keepWriting = (): Promise<unknown> =>
  (writing ??= inGuest("two", `while ${write} bs=4k count=4000; do :; done >/dev/null 2>&1 &`));

async function secondsOf(vm: string, [prepare, work]: readonly [string, string]): Promise<number> {
  const script = `${prepare}; read a x </proc/uptime; ${work} 2>/dev/null; read b x </proc/uptime; echo $a $b`;
  const [from = 0, to = 0] = (await inGuest(vm, script)).split(" ").map(Number);
  return to - from;
}

async function compareGuests(): Promise<void> {
  for (const [title, work] of Object.entries(works)) {
    const pairs: (readonly [number, number])[] = [];
    for (let round = 0; round < rounds; round++)
      pairs.push([await secondsOf("one", work), await secondsOf("two", work)]);
    const [one, two, ratio] = [pairs.map(([a]) => a), pairs.map(([, b]) => b), pairs.map(([a, b]) => b / a)].map(
      (all) => median(all).toFixed(2),
    );
    log(`${title}: ${one} s with one copy, ${two} s with two, × ${ratio}`);
  }
}

/** Returns the longest time for which the file was not written, until `done` resolves. */
async function longestGapMs(path: string, done: Promise<unknown>): Promise<number> {
  const over = new AbortController();
  void done.catch(() => undefined).then(() => over.abort());
  let writtenMs = Date.now();
  let longestMs = 0;
  for (; !over.signal.aborted; await delay(1)) {
    const { mtimeMs } = statSync(path);
    [writtenMs, longestMs] = [Math.max(writtenMs, mtimeMs), Math.max(longestMs, mtimeMs - writtenMs)];
  }
  await done;
  return longestMs;
}

/** Returns for how long the guest stood still each time, by the events that QEMU has recorded after `offset`. */
function stopsMs(path: string, offset: number): number[] {
  const events = readFileSync(path, "utf8").slice(offset).trim().split("\n").filter(Boolean);
  const stops: number[] = [];
  let stoppedMs = 0;
  for (const { event, timestamp } of events.map((line) => JSON.parse(line))) {
    const ms = timestamp.seconds * 1_000 + timestamp.microseconds / 1_000;
    if (event === "STOP") stoppedMs = ms;
    if (event === "RESUME") stops.push(ms - stoppedMs);
  }
  return stops;
}

async function failCopy(): Promise<void> {
  const { uuid, ownerName, secondCopy } = await cluster.vm("two");
  const volume = join(cluster.node(ownerName).dataDir, "vms", uuid, "disk.raw");
  const events = join(volume, "../events.out");
  await keepWriting();
  const servers = () =>
    processesIn(cluster.node(secondCopy.worker).dataDir).filter((it) => it.commandLine[0] === "qemu-nbd");
  for (const [title, signal] of [
    ["no failure", undefined],
    ["the copy dies", "SIGKILL"],
    ["the copy hangs", "SIGSTOP"],
  ] as const) {
    const gaps: number[] = [];
    const stops: number[][] = [];
    for (let round = 0; round < rounds; round++) {
      // QEMU reports at most one failure of a copy in a second.
      await delay(2_000);
      const offset = statSync(events).size;
      if (signal !== undefined) for (const { pid } of servers()) killIfThere(pid, signal);
      const repaired = signal === undefined ? delay(2_000) : copyIs("behind").then(() => copyIs("in-sync"));
      gaps.push(await longestGapMs(volume, repaired));
      stops.push(stopsMs(events, offset));
    }
    log(`${title}: no write for ${Math.round(median(gaps))} ms, at most ${Math.round(Math.max(...gaps))} ms`);
    const [failed, linked] = [0, -1].map((index) => Math.round(median(stops.map((ms) => ms.at(index) ?? 0))));
    if (signal !== undefined) log(`  the guest is stopped for ${failed} ms by the failure, ${linked} ms by linking`);
  }
}

/** The guest writes all the time. It stands still from the last STOP at the source to the RESUME at the target. */
async function moveLive(): Promise<void> {
  const lastMs = (node: string, uuid: string, event: string): number => {
    const lines = readFileSync(join(cluster.node(node).dataDir, "vms", uuid, "events.out"), "utf8").split("\n");
    const { seconds, microseconds } = JSON.parse(lines.findLast((line) => line.includes(`"${event}"`)) ?? "").timestamp;
    return seconds * 1_000 + microseconds / 1_000;
  };
  await keepWriting();
  const stills: number[] = [];
  for (let round = 0; round < 2 * rounds; round++) {
    await delay(1_000);
    await copyIs("in-sync");
    const { uuid, ownerName, secondCopy } = await cluster.vm("two");
    await cluster.any.json(["vm", "migrate", "two", "--live", "--wait"]);
    stills.push(lastMs(secondCopy.worker, uuid, "RESUME") - lastMs(ownerName, uuid, "STOP"));
  }
  log(
    `a move to the copy: the guest stands still for ${Math.round(median(stills))} ms, at most ${Math.round(Math.max(...stills))} ms`,
  );
}

/** Returns the seconds from the death of the machine of `two` until another worker launches its process. */
async function secondsToLaunch(): Promise<number> {
  await cluster.workersAreHealthy();
  await cluster.any.json(["cluster", "failover", "--wait"]);
  await copyIs("in-sync");
  const { uuid, ownerName, secondCopy } = await cluster.vm("two");
  const owner = cluster.node(ownerName);
  const launched = join(cluster.node(secondCopy.worker).dataDir, "vms", uuid, "guard");
  const launchedMs = (): number => statSync(launched, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const startMs = Date.now();
  await owner.kill9();
  await endProcessesIn(owner.dataDir);
  while (launchedMs() < startMs && Date.now() < startMs + waitMs) await delay(20);
  const seconds = (Date.now() - startMs) / 1_000;
  await owner.start();
  await cluster.any.json(["vm", "wait", "two", "--timeout", "300s"]);
  return seconds;
}

/** A VM with a lease runs on the worker that has neither `two` nor its replica, so its machine never dies. */
async function failMachineSoon(): Promise<void> {
  await copyIs("in-sync");
  const { ownerName, secondCopy } = await cluster.vm("two");
  const third = cluster.nodes.find(({ name }) => name !== ownerName && name !== secondCopy.worker)!;
  await cluster.any.json(["vm", "create", "bystander", "--node", third.name, "--wait", "--timeout", "300s"]);
  await cluster.any.json(["cluster", "failover", "--after", "5s"]);
  const linesOf = (event: string): number =>
    traceLines(third.traces).filter((line) => line.event === event && line["vm"] === "bystander").length;
  for (const writeMs of [0, 1_000]) {
    const before = { frozen: linesOf("FreezeVm"), lost: linesOf("VmEnded") };
    slowDisk.setDelay(writeMs);
    const seconds: number[] = [];
    for (let round = 0; round < rounds; round++) seconds.push(await secondsToLaunch());
    const times = `${median(seconds).toFixed(1)} s, at most ${Math.max(...seconds).toFixed(1)} s`;
    log(`with --after 5s and durable writes that take ${writeMs} ms longer: launched elsewhere after ${times}`);
    log(
      `  another guest was frozen ${linesOf("FreezeVm") - before.frozen} times, and lost ${linesOf("VmEnded") - before.lost} times`,
    );
  }
  slowDisk.setDelay(0);
  await cluster.any.json(["vm", "delete", "bystander", "--yes", "--wait"]);
  await cluster.any.json(["cluster", "failover", "--default", "--wait"]);
  await copyIs("in-sync");
}

async function failMachine(): Promise<void> {
  const { ownerName } = await cluster.vm("two");
  const owner = cluster.node(ownerName);
  const start = performance.now();
  const seconds = (): number => Math.round((performance.now() - start) / 1_000);
  await owner.kill9();
  await endProcessesIn(owner.dataDir);
  await eventually(async () => (await cluster.vm("two")).ownerName !== ownerName, waitMs, "the VM fails over");
  const movedSeconds = seconds();
  await eventually(() => inGuest("two", "echo up"), waitMs, "the guest is up");
  log(`the machine dies: another owner after ${movedSeconds} s, the guest answers after ${seconds()} s`);
}

const isChosen = (part: string): boolean => values.only?.split(",").includes(part) ?? true;

async function measureGuests(): Promise<void> {
  const parts = { writes: compareGuests, move: moveLive, copy: failCopy, soon: failMachineSoon, machine: failMachine };
  if (!Object.keys(parts).some(isChosen)) return;
  await cluster.form(3, { flags: [], ...(isChosen("soon") && { environment: slowDisk.environment }) });
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "4096");
  for (const [name, replicas] of [
    ["one", "1"],
    ["two", "2"],
  ] as const)
    await cluster.any.json([
      "vm",
      "create",
      name,
      "--disk",
      "256",
      "--replicas",
      replicas,
      "--wait",
      "--timeout",
      "300s",
    ]);
  for (const [part, measure] of Object.entries(parts)) if (isChosen(part)) await measure();
}

try {
  if (isChosen("overlap")) await measureOverlappingWrites(directory, rounds, log);
  await measureGuests();
} finally {
  await endProcessesIn(directory);
  rmSync(directory, { recursive: true, force: true });
  lastWill();
}
