/**
 * Of three machines, one fails and returns, one is cut off, and all are upgraded, while a VM and a client go on. All
 * the time one of them checks the traces, and at last it finds a changed one.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect } from "vitest";
import { eventually } from "./eventually.ts";
import { boot, bootAll, changeTrace, checkMs, checkOn, directory, endAll, followers } from "./machine-cluster.ts";
import { formCluster, install, json, machines, metricsOf, type Name, names, openTraceOf } from "./machine-cluster.ts";
import { type Partition, pidOf, prefix, reason, setCable, vm, waitMs } from "./machine-cluster.ts";
import { packages } from "./packages.ts";
import { type Json, blixard, programUnderTest, succeeded } from "./program.ts";
import { story } from "./story.ts";

/** The lease that a worker with VMs gets for an upgrade. */
const longLeaseMs = 300_000;
let client: ChildProcess | undefined;
/** The VM that may run on any machine. */
let freeUuid = "";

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

function endClient(): void {
  if (client?.pid !== undefined && client.exitCode === null) process.kill(-client.pid, "SIGKILL");
}

async function formAndUse(): Promise<void> {
  formCluster();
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
  const seq = await eventually(() => changeTrace(trace, size, "BecomePreCandidate"), waitMs, "the machine seeks votes");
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
 * Registers the test. The first partition outlasts the time limits of connections, of the usual lease, and of a round
 * of the check. If `isLong`, the second one lasts for minutes, until the long lease of the upgrade has ended.
 */
export function testSeveralMachines({ isLong }: { readonly isLong: boolean }): void {
  if (reason === null) beforeAll(bootAll);
  afterAll(() => {
    endClient();
    return endAll();
  });
  const step = story("three machines form a cluster, fail, are upgraded and are cut off", { skip: reason !== null });
  step("three machines become a cluster by the commands of the manual", formAndUse);
  step("a machine fails and returns: its VMs run again", failAndReturn);
  step("a machine is cut off, loses its lease and returns: the check finds no violation", cutOffAndReturn);
  step("all machines are upgraded while a VM and a client go on", upgradeAll);
  step("the check finds a field that was changed on a machine while it was cut off", () => findChangedField(isLong));
}
