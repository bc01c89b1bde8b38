/**
 * Three machines with systemd, the Debian package and addresses of their own. They become a cluster by the commands of
 * docs/how-to/setup.md, exactly as they are printed there. Then one of them fails and returns, one is cut off, and all
 * are upgraded, while a VM and a client go on. All the time one of them checks the traces, and at last it finds a changed
 * one.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { appendFileSync, closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync } from "node:fs";
import { rmSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect } from "vitest";
import { blocksIn, commandsIn } from "../manual.ts";
import { atThisPace, eventually } from "./eventually.ts";
import { makeNetwork } from "./machine-network.ts";
import { Machine, missingForMachines } from "./machine.ts";
import { memoryDirectory } from "./memory-disk.ts";
import { packages } from "./packages.ts";
import { type Json, type Outcome, blixard, programUnderTest, succeeded } from "./program.ts";
import { story } from "./story.ts";

const reason = missingForMachines();
if (reason !== null) process.stdout.write(`no cluster is formed by several machines: ${reason}\n`);

const prefix = `blixard-${process.pid}`;
const directory = memoryDirectory("blixard-machines-");
const names = ["n1", "n2", "n3"] as const;
type Name = (typeof names)[number];
const machines = {} as Record<Name, Machine>;
const waitMs = 60_000;
/** The lease that a worker with VMs gets for an upgrade. */
const longLeaseMs = 300_000;
let removeNetwork: (() => void) | undefined;
let client: ChildProcess | undefined;
/** The VM that may run on any machine. */
let freeUuid = "";

/** The commands for the first machine, and those for each other one. */
const [forFirst = [], forSecond = []] = blocksIn("docs/how-to/setup.md", "console")
  .filter((block) => block.includes("192.0.2."))
  .map((block) => commandsIn(block).map(({ line }) => line));

/** Types commands on a machine. Returns the output of the last one. */
function type(name: Name, lines: readonly string[]): string {
  return lines.map((line) => machines[name].do("sh", "-c", line)).at(-1) ?? "";
}

const json = (name: Name, ...command: readonly string[]): Json =>
  machines[name].json(...command, "--addr", `192.0.2.${name.slice(1)}:7100`);
const vm = (name: string, via: Name = "n1"): Json => json(via, "vm", "status", name, "--consistent");
/** The status lacks the process id if the worker of the VM does not answer n1 at once. */
const pidOf = (name: string): Promise<number> => eventually(() => vm(name).pid, waitMs, `${name} has a process id`);
const boot = (name: Name): Promise<Machine> => Machine.boot(directory, name, `${prefix}-${name}`);

/**
 * Shorter leases than by default, because the test waits until one has ended. On a slow machine they are as long. The
 * heartbeats are those of `steadyLeader`.
 */
function furtherSettings(): string {
  const pace = Math.min(2, atThisPace(1));
  const [lease = 0, budget = 0, failover = 0] = [8_000, 1_600, 10_200].map((ms) => Math.ceil(ms * pace));
  return `heartbeat: 200ms\nelection-timeout: 1200ms\nworker-lease: ${lease}ms\nkill-budget: ${budget}ms\nfailover-after: ${failover}ms\n`;
}

const install = (name: Name, file: string): Outcome => succeeded(machines[name].install(file));

/** What another machine with the key of a user runs. */
const outside = { under: ["ip", "netns", "exec", `${prefix}-client`], environment: { HOME: directory } };
const written = join(directory, "written");
const lastWritten = (): number => Number(readFileSync(written, "utf8").trim().split("\n").at(-1));

/** Writes one number after the other to a key. A write that fails ends it. */
function startClient(): ChildProcess {
  writeFileSync(written, "0\n");
  const script = fileURLToPath(new URL("counting-client.mjs", import.meta.url));
  const [file = "", ...rest] = [...outside.under, process.execPath, script, programUnderTest, "prod", written];
  const env = { ...process.env, ...outside.environment };
  return spawn(file, rest, { stdio: ["ignore", "ignore", "inherit"], env, detached: true });
}

/** Waits until the client has written again, and has not failed in the meantime. */
async function expectWrites(): Promise<void> {
  const before = lastWritten();
  await eventually(() => lastWritten() > before + 1, waitMs, "the client writes");
  expect(client?.exitCode).toBeNull();
}

async function bootAll(): Promise<void> {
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

async function endAll(): Promise<void> {
  if (client?.pid !== undefined && client.exitCode === null) process.kill(-client.pid, "SIGKILL");
  await Promise.all(Object.values(machines).map((machine) => machine.end()));
  removeNetwork?.();
  rmSync(directory, { recursive: true, force: true });
}

async function formCluster(): Promise<void> {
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

  const user = json("n2", "user", "add", "anna", "--role", "operator").token;
  succeeded(await blixard(["login", "192.0.2.1:7100", "--token", user, "--context", "prod"], outside));
  client = startClient();
  json("n1", "vm", "create", "steady", "--node", "n2", "--driver", "process", "--wait");
  json("n1", "vm", "create", "box", "--node", "n3", "--driver", "process", "--disk", "8", "--wait");
  // So each machine has a VM, whichever of them is cut off later.
  json("n1", "vm", "create", "anchor", "--node", "n1", "--driver", "process", "--disk", "8", "--wait");
  freeUuid = json("n1", "vm", "create", "free", "--node", "n3", "--driver", "process", "--wait").vm.uuid;
  await expectWrites();
}

async function failAndReturn(): Promise<void> {
  const pid = await pidOf("steady");
  await machines.n3.end();
  await expectWrites();
  // A command takes much processor time, so none is repeated before the lease of the machine has ended.
  const isElsewhere = (): boolean =>
    (["n1", "n2"] as const).some((name) => existsSync(machines[name].path(`/var/lib/blixard/vms/${freeUuid}`)));
  await eventually(isElsewhere, waitMs, "another machine has the VM");
  const runsElsewhere = ({ ownerName, observed }: Json): boolean => ownerName !== "n3" && observed === "running";
  await eventually(() => runsElsewhere(vm("free")), waitMs, "a VM runs elsewhere");
  machines.n3 = await boot("n3");
  await eventually(() => vm("box").pid > 0, waitMs, "the VM of the machine runs again");
  expect(vm("box")).toMatchObject({ ownerName: "n3", observed: "running" });
  expect(await pidOf("steady")).toBe(pid);
  await expectWrites();
}

const leaseMsOf = (name: Name): number =>
  json(name, "cluster", "failover").workers.find((worker: Json) => worker.name === name).leaseMs;

async function upgradeAll(): Promise<void> {
  const pid = await pidOf("steady");
  const { ownerName } = vm("steady");
  const { new: later } = await packages();
  for (const name of ["n3", "n2", "n1"] as const) {
    install(name, later);
    const daemon = machines[name].do("systemctl", "show", "--property", "MainPID", "--value", "blixard");
    expect(machines[name].do("readlink", `/proc/${daemon}/exe`)).toBe("/usr/lib/blixard/program-1.1/node");
    json("n1", "cluster", "wait", "--formed", "3", "--leader");
    if (name === ownerName) expect(leaseMsOf(name)).toBe(longLeaseMs);
    await expectWrites();
  }
  await eventually(() => vm("steady").pid === pid, waitMs, "the VM is adopted");
  const traces = names.map((name) => join(machines[name].directory, "var/lib/blixard/traces"));
  expect(succeeded(await blixard(["verify", ...traces])).stdout).toMatch(/^Accepted: /);
}

/** The check has a low priority, so on a busy machine it gets little time. */
const checkMs = 300_000;

/** Cuts the cable of a machine, or connects it again. */
const setCable = (name: Name, state: "up" | "down"): void =>
  void execFileSync("ip", ["-n", `${prefix}-n1-bridge`, "link", "set", `port${names.indexOf(name)}`, state]);

/** Metrics take less processor time than a command. */
function metricsOf(name: Name): string {
  const script = `exec 3<>/dev/tcp/192.0.2.${name.slice(1)}/7100; printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
  return machines[name].do("bash", "-c", script);
}

/** Returns the state of the check on a machine. */
const checkOn = (name: Name): string | undefined =>
  /blixard_verify_state\{state="(\w+)"\} 1/.exec(metricsOf(name))?.[1];

/** Returns the path of the trace file that a machine writes. */
function openTraceOf(name: Name): string {
  const traces = machines[name].path("/var/lib/blixard/traces");
  return join(
    traces,
    readdirSync(traces)
      .filter((file) => file.endsWith(".jsonl"))
      .sort()
      .at(-1) ?? "",
  );
}

/** Changes a field of the first line after `offset` in which a node seeks votes. Returns the number of that line. */
function changeTrace(path: string, offset: number): number | false {
  const text = readFileSync(path, "latin1").slice(offset);
  const found = /"seq":(\d+),.*"BecomePreCandidate".*"lastLogIndex":\d*(\d)\D/d.exec(text);
  if (found === null) return false;
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, String(Number(found[2]) ^ 1), offset + found.indices![2]![0]);
  closeSync(descriptor);
  return Number(found[1]);
}

interface Partition {
  readonly checker: Name;
  readonly cutOff: Name;
}

/** Returns the only member that checks, and the other one that does not lead. */
function followers(): Partition | false {
  const states = names.map(checkOn);
  if (states.filter(Boolean).join() !== "following") return false;
  const checker = names[states.indexOf("following")]!;
  const { leaderId, members } = json(checker, "node", "status").groups[0];
  const others = names.filter((name) => members.some((one: Json) => one.name === name && one.id !== leaderId));
  return (
    others.length === 2 && others.includes(checker) && { checker, cutOff: others.find((name) => name !== checker)! }
  );
}

/** Returns how many workers have lost their lease. Only the metrics of the leader have this number. */
function failedWorkers(name: Name): number {
  const series = metricsOf(name).matchAll(/^blixard_workers\{health="failed".*\} (\d+)$/gm);
  return [...series].reduce((sum, [, count]) => sum + Number(count), 0);
}

const hasLostLease = ({ cutOff }: Partition): boolean =>
  names.some((name) => name !== cutOff && failedWorkers(name) > 0);

const checkStatus = ({ checker }: Partition): Json => json(checker, "node", "status").traceCheck;

async function cutOffFollower(): Promise<Partition> {
  const partition = await eventually(followers, checkMs, "one member checks, and it does not lead");
  setCable(partition.cutOff, "down");
  return partition;
}

/** The check misses the machine and goes on, until `isOver` holds. */
async function expectNoViolation(partition: Partition, isOver: () => boolean, deadlineMs: number): Promise<void> {
  const { checker, cutOff } = partition;
  const missed = `no answer from ${cutOff}`;
  json(checker, "kv", "put", "/meanwhile", "1");
  await eventually(() => checkStatus(partition).detail.includes(missed), checkMs, "the machine is missed");
  const states = new Set<string | undefined>();
  const hasLasted = async (): Promise<boolean> => {
    await delay(1_000);
    states.add(checkOn(checker));
    return isOver();
  };
  await eventually(hasLasted, deadlineMs, "the lease of the machine has ended");
  expect([...states]).toEqual(["following"]);
  await expectWrites();
  expect(checkStatus(partition)).toMatchObject({ state: "following", detail: expect.stringContaining(missed) });
}

async function cutOffAndReturn(): Promise<void> {
  const partition = await cutOffFollower();
  const { checker, cutOff } = partition;
  await expectNoViolation(partition, () => hasLostLease(partition), waitMs);
  const runsElsewhere = ({ ownerName, observed }: Json): boolean => ownerName !== cutOff && observed === "running";
  for (const name of ["steady", "free"])
    await eventually(() => runsElsewhere(vm(name, checker)), waitMs, `${name} runs on a connected machine`);
  setCable(cutOff, "up");
  const hasJudged = (): Json => {
    const status = checkStatus(partition);
    return (status.state === "violation" || !status.detail.includes(cutOff)) && status;
  };
  expect(await eventually(hasJudged, checkMs, "the check has the lines of the machine")).toMatchObject({
    state: "following",
  });
  json(checker, "cluster", "wait", "--caught-up", "--timeout", `${waitMs}ms`);
}

async function findChangedField(isLong: boolean): Promise<void> {
  const partition = await cutOffFollower();
  const { checker, cutOff } = partition;
  const endMs = performance.now() + 150_000;
  const trace = openTraceOf(cutOff);
  const { size } = statSync(trace);
  const seq = await eventually(() => changeTrace(trace, size), waitMs, "the machine seeks votes");
  const isOver = (): boolean => !isLong || (performance.now() >= endMs && hasLostLease(partition));
  await expectNoViolation(partition, isOver, longLeaseMs + waitMs);
  setCable(cutOff, "up");
  await eventually(() => checkOn(checker) === "violation", checkMs, "the metrics show the violation");

  const address = ["--addr", `192.0.2.${checker.slice(1)}:7100`];
  const health = machines[checker].run("blixard", "cluster", "health", ...address);
  expect(health).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(`BecomePreCandidate of node ${cutOff}`),
  });
  const events = (): string => machines[checker].do("blixard", "events", "--kind", "trace", ...address);
  expect(await eventually(events, waitMs, "an event names the line")).toContain(`line ${seq} of its trace`);
  const fromOutside = await blixard(
    ["verify", "--json", "--context", "prod", "--copies", join(directory, "copies")],
    outside,
  );
  expect(fromOutside).toMatchObject({ status: 8, json: { code: "TRACE_REFUSED", event: { seq } } });
}

/**
 * Registers the test. The first partition outlasts the time limits of connections, of the usual lease, and of a round of
 * the check. If `isLong`, the second one lasts for minutes, until the long lease of the upgrade has ended.
 */
export function testSeveralMachines({ isLong }: { readonly isLong: boolean }): void {
  if (reason === null) beforeAll(bootAll);
  afterAll(endAll);
  const step = story("three machines form a cluster, fail, are upgraded and are cut off", { skip: reason !== null });
  step("three machines become a cluster by the commands of the manual", formCluster);
  step("a machine fails and returns: its VMs run again", failAndReturn);
  step("a machine is cut off, loses its lease and returns: the check finds no violation", cutOffAndReturn);
  step("all machines are upgraded while a VM and a client go on", upgradeAll);
  step("the check finds a field that was changed on a machine while it was cut off", () => findChangedField(isLong));
}
