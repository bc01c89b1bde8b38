/**
 * Three machines with systemd, the Debian package and addresses of their own. They become a cluster by the commands of
 * docs/how-to/setup.md, exactly as they are printed there.
 */

import { execFileSync } from "node:child_process";
import { appendFileSync, closeSync, mkdirSync, openSync, readdirSync, readFileSync } from "node:fs";
import { rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { blocksIn, commandsIn } from "../../manual.ts";
import { atThisPace, eventually } from "./eventually.ts";
import { makeNetwork } from "./machine-network.ts";
import { Machine, missingForMachines } from "./machine.ts";
import { memoryDirectory } from "./memory-disk.ts";
import { packages } from "./packages.ts";
import { type Json, type Outcome, succeeded } from "./program.ts";

export const reason = missingForMachines();
if (reason !== null) process.stdout.write(`no cluster is formed by several machines: ${reason}\n`);

export const prefix = `blixard-${process.pid}`;
export const directory = memoryDirectory("blixard-machines-");
export const names = ["n1", "n2", "n3"] as const;
export type Name = (typeof names)[number];
export const machines = {} as Record<Name, Machine>;
export const waitMs = 60_000;
let removeNetwork: (() => void) | undefined;

/** The commands for the first machine, and those for each other one. */
const [forFirst = [], forSecond = []] = blocksIn("docs/how-to/setup.md", "console")
  .filter((block) => block.includes("192.0.2."))
  .map((block) => commandsIn(block).map(({ line }) => line));

/** Types commands on a machine. Returns the output of the last one. */
function type(name: Name, lines: readonly string[]): string {
  return lines.map((line) => machines[name].do("sh", "-c", line)).at(-1) ?? "";
}

export const json = (name: Name, ...command: readonly string[]): Json =>
  machines[name].json(...command, "--addr", `192.0.2.${name.slice(1)}:7100`);
export const vm = (name: string, via: Name = "n1"): Json => json(via, "vm", "status", name, "--consistent");
/** The status lacks the process id if the worker of the VM does not answer n1 at once. */
export const pidOf = (name: string): Promise<number> =>
  eventually(() => vm(name).pid, waitMs, `${name} has a process id`);
export const boot = (name: Name): Promise<Machine> => Machine.boot(directory, name, `${prefix}-${name}`);

/**
 * Shorter leases than by default, because the test waits until one has ended. On a slow machine they are as long. The
 * heartbeats are those of `steadyLeader`.
 */
function furtherSettings(): string {
  const pace = Math.min(2, atThisPace(1));
  const [lease = 0, budget = 0, failover = 0] = [8_000, 1_600, 10_200].map((ms) => Math.ceil(ms * pace));
  return `heartbeat: 200ms\nelection-timeout: 1200ms\nworker-lease: ${lease}ms\nkill-budget: ${budget}ms\nfailover-after: ${failover}ms\n`;
}

export const install = (name: Name, file: string): Outcome => succeeded(machines[name].install(file));

export async function bootAll(): Promise<void> {
  removeNetwork = makeNetwork({
    ...Object.fromEntries(names.map((name, at) => [`${prefix}-${name}`, `192.0.2.${at + 1}`])),
    [`${prefix}-client`]: "192.0.2.9",
  });
  const booted = names.map(async (name) => void (machines[name] = await boot(name)));
  const [{ old }] = await Promise.all([packages(), ...booted]);
  const settings = furtherSettings();
  for (const name of names) {
    const unit = machines[name].path("/etc/systemd/system/blixard.service.d");
    mkdirSync(unit, { recursive: true });
    writeFileSync(join(unit, "check.conf"), "[Service]\nEnvironment=BLIXARD_CHECK_AFTER=5s\n");
    install(name, old);
    appendFileSync(machines[name].path("/etc/blixard/node.yaml"), settings);
  }
}

export async function endAll(): Promise<void> {
  await Promise.all(Object.values(machines).map((machine) => machine.end()));
  removeNetwork?.();
  rmSync(directory, { recursive: true, force: true });
}

export function formCluster(): void {
  const token = type("n1", forFirst);
  type(
    "n2",
    forSecond.map((line) => line.replace("TOKEN", token)),
  );
  const next = json("n1", "cluster", "token", "n3").token;
  type(
    "n3",
    forSecond.map((line) => line.replaceAll("n2", "n3").replaceAll("192.0.2.2", "192.0.2.3").replace("TOKEN", next)),
  );
  json("n1", "cluster", "wait", "--formed", "3", "--leader");
}

/** The check has a low priority, so on a busy machine it gets little time. */
export const checkMs = 300_000;

/** Cuts the cable of a machine, or connects it again. */
export const setCable = (name: Name, state: "up" | "down"): void =>
  void execFileSync("ip", ["-n", `${prefix}-n1-bridge`, "link", "set", `port${names.indexOf(name)}`, state]);

/** Metrics take less processor time than a command. */
export function metricsOf(name: Name): string {
  const script = `exec 3<>/dev/tcp/192.0.2.${name.slice(1)}/7100; printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
  return machines[name].do("bash", "-c", script);
}

/** Returns the state of the check on a machine. */
export const checkOn = (name: Name): string | undefined =>
  /blixard_verify_state\{state="(\w+)"\} 1/.exec(metricsOf(name))?.[1];

/** Returns the path of the trace file that a machine writes. */
export function openTraceOf(name: Name): string {
  const traces = machines[name].path("/var/lib/blixard/traces");
  return join(
    traces,
    readdirSync(traces)
      .filter((file) => file.endsWith(".jsonl"))
      .sort()
      .at(-1) ?? "",
  );
}

/** Changes a field of the first line after `offset` with this event. Returns the number of that line. */
export function changeTrace(path: string, offset: number, event: string): number | false {
  const text = readFileSync(path, "latin1").slice(offset);
  const found = new RegExp(String.raw`"seq":(\d+),.*"${event}".*"lastLogIndex":\d*(\d)\D`, "d").exec(text);
  if (found === null) return false;
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, String(Number(found[2]) ^ 1), offset + found.indices![2]![0]);
  closeSync(descriptor);
  return Number(found[1]);
}

export interface Partition {
  readonly checker: Name;
  readonly cutOff: Name;
}

/**
 * Returns the only member that checks, and the other one that does not lead. The checker must be the preferred one:
 * a member that stands in for a restarted one hands the check back later.
 */
export function followers(): Partition | false {
  const states = names.map(checkOn);
  if (states.filter(Boolean).join() !== "following") return false;
  const checker = names[states.indexOf("following")]!;
  const { leaderId, members } = json(checker, "node", "status").groups[0];
  const others = members
    .filter(({ id }: Json) => id !== leaderId)
    .toSorted((a: Json, b: Json) => (a.id < b.id ? -1 : 1));
  return others.length === 2 && others[0].name === checker && { checker, cutOff: others[1].name };
}
