/**
 * Chaos test with real daemons: `npm run chaos -- --minutes N --seed S`. Hosts are network namespaces, disks are small
 * file systems, and the seed selects the faults. With `--volumes --deaths N`, VMs with disks move while daemons and
 * guests die; with `--replicas`, a disk has a replica. With `--operator`, random commands of operators run between
 * kills and restarts. These three need no namespaces. With `--damage`, an admin damages the files of a VM between
 * commands and kills, and no flushed data may be lost.
 * The exit status is 0 if all checks pass, 1 if not, and 2 if this machine lacks a requirement.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { endProcessesIn, guardProcessesIn } from "../system/support/own-processes.ts";
import { ChaosNode, canSkewClocks } from "./chaos-node.ts";
import { type ChaosReport, ChaosRun } from "./chaos-run.ts";
import { runDamageSearch } from "./damage-search.ts";
import { missingForSite } from "./damage-site.ts";
import { Hosts, clientHost, whyNoHosts } from "./hosts.ts";
import { runOperator } from "./operator.ts";
import { type FaultKind, faultKinds } from "./schedule.ts";
import { runVolumes } from "./volumes.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "6" },
    seed: { type: "string", default: process.env["BLIXARD_SEED"] ?? "1" },
    nodes: { type: "string", default: "5" },
    every: { type: "string", default: "1.5" },
    faults: { type: "string", default: faultKinds.join(",") },
    json: { type: "boolean", default: false },
    volumes: { type: "boolean", default: false },
    replicas: { type: "boolean", default: false },
    operator: { type: "boolean", default: false },
    damage: { type: "boolean", default: false },
    "bad-days": { type: "boolean", default: false },
    commands: { type: "string", default: "200" },
    deaths: { type: "string", default: "100" },
    moves: { type: "string", default: "0" },
    driver: { type: "string" },
    vms: { type: "string", default: "2" },
    // Passed from the first process to the second one, which runs on the host of the clients.
    inside: { type: "string" },
    prefix: { type: "string", default: `blx${process.pid}` },
  },
});

const sizes = { members: Number(values.nodes), spare: 3 + Math.min(12, Math.ceil(2 * Number(values.minutes))) };
const hostCount = 1 + sizes.members + sizes.spare;
const diskMib = 320;
const here = fileURLToPath(import.meta.url);

function refuse(message: string): never {
  process.stderr.write(`chaos: ${message}\n`);
  process.exit(2);
}

function kindsNamed(): readonly FaultKind[] {
  const kinds = values.faults
    .split(",")
    .map(
      (word) =>
        faultKinds.find((kind) => kind === word) ??
        refuse(`there is no fault ${word}; known are ${faultKinds.join(", ")}`),
    );
  if (canSkewClocks || !kinds.includes("clock-skew")) return kinds;
  process.stderr.write("chaos: clocks are not skewed: libfaketime is not installed (apt-get install libfaketime)\n");
  return kinds.filter((kind) => kind !== "clock-skew");
}

const diskOf = (directory: string, host: number): string => join(directory, `disk-${host}`);

/** Makes hosts and disks, and starts this program again on the host of the clients. */
async function outside(): Promise<number> {
  const why = whyNoHosts();
  if (why !== null) refuse(why);
  kindsNamed();
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-chaos-")));
  const lastWill = guardProcessesIn(directory);
  const hosts = new Hosts(values.prefix, hostCount);
  const disks = Array.from({ length: hostCount }, (_, host) => diskOf(directory, host));
  const removeHosts = hosts.make();
  let status = 1;
  try {
    for (const disk of disks) {
      mkdirSync(disk);
      const mounted = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${diskMib}m,mode=700`, "tmpfs", disk], {
        encoding: "utf8",
      });
      if (mounted.status !== 0) refuse(`a small disk cannot be made: ${mounted.stderr}`);
    }
    status = await runInside(hosts, directory);
  } finally {
    await endProcessesIn(directory);
    if (status === 0 || status === 2) {
      for (const disk of disks) spawnSync("umount", ["-l", disk]);
      rmSync(directory, { recursive: true, force: true });
    } else {
      process.stderr.write(`chaos: the data of this run is kept in ${directory} (its disks are mounted there)\n`);
    }
    removeHosts();
    lastWill();
  }
  return status;
}

async function runInside(hosts: Hosts, directory: string): Promise<number> {
  const proxy = await startDelayProxy(hosts);
  const [command = "", ...rest] = [
    ...hosts.under(clientHost),
    process.execPath,
    ...process.execArgv,
    here,
    ...process.argv.slice(2),
    "--inside",
    directory,
    "--prefix",
    values.prefix,
  ];
  // The owner of a daemon on another host cannot be determined.
  const child = spawn(command, rest, { stdio: "inherit", env: { ...process.env, BLIXARD_DAEMON_UID: "any" } });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => child.kill(signal));
  return new Promise((resolve) => {
    child.once("exit", (code) => {
      proxy.stdin?.end();
      resolve(code ?? 1);
    });
  });
}

/** Waits until the proxy listens. Without it, a delayed link would be a broken one. */
function startDelayProxy(hosts: Hosts): Promise<ChildProcess> {
  const [command = "", ...rest] = [
    ...hosts.underBridge,
    process.execPath,
    ...process.execArgv,
    join(here, "../delay-proxy.ts"),
    String(hostCount),
  ];
  const proxy = spawn(command, rest, { stdio: ["pipe", "pipe", "inherit"] });
  return new Promise((resolve, reject) => {
    proxy.stdout.once("data", () => resolve(proxy));
    proxy.once("exit", (status) => reject(new Error(`the proxy for delays ended with ${status}`)));
  });
}

async function inside(directory: string): Promise<number> {
  const hosts = new Hosts(values.prefix, hostCount);
  const nodes = Array.from(
    { length: hostCount - 1 },
    (_, at) => new ChaosNode(at + 1, hosts, directory, diskOf(directory, at + 1)),
  );
  const began = performance.now();
  const log = (line: string): void =>
    void process.stderr.write(`${((performance.now() - began) / 1_000).toFixed(1).padStart(6)} s  ${line}\n`);
  const run = new ChaosRun(
    {
      directory,
      seed: Number(values.seed),
      nodes: sizes.members,
      durationMs: Number(values.minutes) * 60_000,
      everyMs: Number(values.every) * 1_000,
      kinds: kindsNamed(),
      log,
    },
    hosts,
    nodes.slice(0, sizes.members),
    nodes.slice(sizes.members),
  );
  const report = await run.run();
  process.stdout.write(values.json ? `${JSON.stringify(report)}\n` : textOf(report));
  return report.problems.length === 0 ? 0 : 1;
}

function textOf(report: ChaosReport): string {
  const {
    seed,
    seconds,
    faults,
    totalFaults,
    acknowledged,
    unknown,
    longestSilenceMs,
    silenceEndedAtMs,
    wholeAfterMs,
    linearizability,
    traces,
    problems,
  } = report;
  return [
    `seed ${seed}: ${totalFaults} faults in ${seconds} s: ${Object.entries(faults)
      .map(([kind, count]) => `${kind} ${count}`)
      .join(", ")}`,
    `clients       ${acknowledged} answered, ${unknown} of unknown outcome; longest time without a write ${longestSilenceMs} ms, until ${(silenceEndedAtMs / 1_000).toFixed(1)} s`,
    `whole again   after ${wholeAfterMs} ms, equal digests everywhere`,
    `history       ${linearizability}`,
    `traces        ${traces}`,
    problems.length === 0 ? "nothing was lost, nothing was done twice" : `BROKEN:\n${problems.join("\n")}`,
    "",
  ].join("\n");
}

function volumes(): Promise<number> {
  const { seed, deaths, json, driver, vms, replicas } = values;
  const missing = replicas ? missingForQemu("qemu-nbd") : null;
  if (missing !== null) refuse(missing);
  if (driver !== undefined && driver !== "qemu" && driver !== "process") refuse(`there is no driver ${driver}`);
  return runVolumes({
    seed: Number(seed),
    deaths: Number(deaths),
    moves: Number(values.moves),
    vms: Number(vms),
    driver,
    replicas,
    json,
  });
}

function operator(): Promise<number> {
  const seed = Number(values.seed);
  const minutes = Number(values.minutes);
  const commands = Number(values.commands);
  const onlyProcesses = values.driver === "process";
  return runOperator({
    seed,
    minutes,
    commands,
    onlyProcesses,
    onlyBadDays: values["bad-days"],
    json: values.json,
    isInside: values.inside !== undefined,
  });
}

function damage(): Promise<number> {
  const missing = missingForSite();
  if (missing !== null) refuse(missing);
  return runDamageSearch({ seed: Number(values.seed), minutes: Number(values.minutes), json: values.json });
}

if (values.operator) process.exitCode = await operator();
else if (values.damage) process.exitCode = await damage();
else if (values.volumes || values.replicas) process.exitCode = await volumes();
else process.exitCode = values.inside === undefined ? await outside() : await inside(values.inside);
