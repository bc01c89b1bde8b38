/**
 * Three machines with the Debian package under systemd, and a guest with a replica that writes for a minute while
 * it shuts down (row W15). n1 runs the guest, n2 has the copy, and n3 only votes.
 */

import { execFileSync } from "node:child_process";
import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, expect } from "vitest";
import { eventually } from "../system/support/eventually.ts";
import { makeNetwork } from "../system/support/machine-network.ts";
import { Machine, missingForMachines } from "../system/support/machine.ts";
import { memoryDirectory } from "../system/support/memory-disk.ts";
import { packages } from "../system/support/packages.ts";
import { blixard, type Json, type Outcome, succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { story } from "../system/support/story.ts";

const reason = missingForMachines() ?? missingForQemu();
if (reason !== null) process.stdout.write(`no machine loses its power: ${reason}\n`);

const prefix = `blixard-${process.pid}`;
const directory = memoryDirectory("blixard-power-");
const names = ["n1", "n2", "n3"] as const;
type Name = (typeof names)[number];
const machines = {} as Record<Name, Machine>;
const waitMs = 400_000;
const writes = 60;
let removeNetwork: (() => void) | undefined;
let uuid = "";
/** Each shutdown writes other records, so that those of an earlier one do not count. */
let round = 0;

const hostOf = (name: Name): string => `192.0.2.${name.slice(1)}`;
const boot = async (name: Name) => void (machines[name] = await Machine.boot(directory, name, `${prefix}-${name}`));
const attempt = (line: string, via: Name = "n1", ...rest: readonly string[]): Outcome =>
  machines[via].runWithin(waitMs, ["blixard", ...line.split(" "), "--addr", `${hostOf(via)}:7100`, ...rest]);
const give = (line: string, via: Name = "n1"): Outcome => succeeded(attempt(line, via));
const json = (line: string, via: Name = "n1"): Json => give(`${line} --json`, via).json;
const fileOf = (name: Name, file: string): string =>
  join(machines[name].directory, `var/lib/blixard/vms/${uuid}`, file);
const guestConsole = (): string => readFileSync(fileOf("n1", "console.log"), "utf8");
const slowly = (check: () => boolean, what: string) =>
  eventually(async () => (await delay(1_000), check()), waitMs, what);

/** Replaces the handlers of the built-in guest. After the power button, it flushes one record in each second. */
const slowShutdown = `kill $(ps | grep 'dev/input/even[t]' | while read pid rest; do echo $pid; done) $(pidof dd)
trap '' INT; echo $$ >/proc/sys/kernel/cad_pid
for input in /sys/class/input/input*; do [ "$(cat $input/name)" = "Power Button" ] && event=$(echo $input/event*); done
echo armed; dd if=/dev/input/\${event##*/} of=/dev/null bs=24 count=1 2>/dev/null
n=0; while [ $n -lt ${writes} ]; do
  n=$((n + 1)); printf %04d%04d $1 $n | dd of=/dev/vda bs=512 seek=$n conv=notrunc,fsync 2>/dev/null; sleep 1
done
echo "shutdown complete"; poweroff -f`;

async function armGuest(): Promise<void> {
  await slowly(() => attempt("vm status db --json").json?.secondCopy?.state === "in-sync", "the copy is in sync");
  const start = `echo "$0" >/tmp/slow; setsid sh /tmp/slow ${++round} </dev/null >/dev/console 2>&1 & sleep 3`;
  succeeded(attempt("vm exec db --timeout 2m", "n1", "--", "sh", "-c", start, slowShutdown));
  await slowly(() => guestConsole().includes("armed"), "the guest waits for its power button");
}

function expectCompleteShutdown(): void {
  expect(guestConsole()).toContain("shutdown complete");
  const numbers = Array.from({ length: writes }, (_, at) => at + 1);
  for (const name of ["n1", "n2"] as const) {
    const disk = readFileSync(fileOf(name, "disk.raw"));
    const records = numbers.map((n) => Number(disk.toString("latin1", n * 512, n * 512 + 8)));
    expect(records, name).toEqual(numbers.map((n) => round * 10_000 + n));
  }
}

/** The condition holds only on a machine of this test. */
function powerOff(name: Name): void {
  machines[name].do("sh", "-c", "grep -qa container=blixard /proc/1/environ && systemctl poweroff");
}

async function allOff(): Promise<void> {
  await eventually(() => names.every((name) => !machines[name].isOn), waitMs, "all machines are off");
  await Promise.all(names.map((name) => machines[name].end()));
}

/** Returns the lines of the events after the last one that contains `since`. */
const eventsSince = (since: string): string => give("events").stdout.split(since).at(-1) ?? "";
const runs = (vm: string): boolean => attempt(`vm status ${vm} --consistent --json`).json?.observed === "running";
const healthWarnings = (): string => String(attempt("cluster health --json").json?.warnings);

afterAll(async () => {
  await Promise.all(Object.values(machines).map((machine) => machine.end()));
  removeNetwork?.();
  rmSync(directory, { recursive: true, force: true });
});

const step = story("three machines lose their power, and no guest a write", { skip: reason !== null, stepMs: 900_000 });

step("three machines become a cluster with a database and an application", async () => {
  removeNetwork = makeNetwork(Object.fromEntries(names.map((name) => [`${prefix}-${name}`, hostOf(name)])));
  const [{ old }] = await Promise.all([packages(), ...names.map(boot)]);
  for (const name of names) {
    succeeded(machines[name].install(old));
    const own = `id: ${name}\nlisten: ${hostOf(name)}:7100\nheartbeat: 400ms\nelection-timeout: 2s\n`;
    appendFileSync(machines[name].path("/etc/blixard/node.yaml"), own);
    machines[name].do("systemctl", "enable", "--now", "blixard");
    if (name === "n1") give("cluster init");
    else give(`cluster join 192.0.2.1:7100 --token ${json(`cluster token ${name}`).token}`, name);
    if (name !== "n3") give("worker register --memory 1024 --disk 512", name);
  }
  give("cluster wait --formed 3 --leader");
  give("cluster verify --off");
  const size = "--memory 96 --disk 8 --replicas 2 --boot-deadline 5m";
  ({ uuid } = json(`vm create db --node n1 ${size} --stop-timeout 3m --start-order 1 --wait`).vm);
  give("vm create app --node n2 --driver process --start-order 2 --wait");
  give("vm create idle --node n2 --driver process --no-start");
});

step("a stop waits for the guest", async () => {
  await armGuest();
  expect(give("vm stop db --wait").stderr).not.toContain("killed");
  expectCompleteShutdown();
  give("vm start db --wait");
});

step("a stop with a short --grace tells of the kill", async () => {
  await armGuest();
  const killed = /killed.*--stop-timeout/;
  expect(give("vm stop db --wait --grace 30s").stderr).toMatch(killed);
  expect(give("vm status db").stdout).toMatch(killed);
  expect(give("events").stdout).toMatch(killed);
  expect(guestConsole()).not.toContain("shutdown complete");
  give("vm start db --wait");
});

step("a UPS powers all machines off, that of the guest last, and the guest completes its shutdown", async () => {
  await armGuest();
  powerOff("n3");
  powerOff("n2");
  await delay(5_000);
  powerOff("n1");
  await allOff();
  expectCompleteShutdown();
  await Promise.all(names.map(boot));
  await slowly(() => guestConsole().includes("ready") && !guestConsole().includes("armed"), "the guest boots");
  await slowly(() => runs("db") && runs("app"), "the guests run");
});

step("the cluster shuts down in order, and moves nothing", async () => {
  await armGuest();
  expect(give("cluster shutdown --yes").stdout).toContain("machines can be switched off");
  expectCompleteShutdown();
  expect(eventsSince("shutdown-begun")).toMatch(/app.*stopped[^]*db.*stop-asked[^]*db.*stopped[^]*shutdown-done/);
  for (const name of names) powerOff(name);
  await allOff();
});

const addressOfN3 = (verb: string): void =>
  void execFileSync("ip", ["-n", `${prefix}-n3`, "address", verb, `${hostOf("n3")}/24`, "dev", "eth0"]);

step("it waits for the last machine, which boots after the failover time, and then starts in order", async () => {
  await Promise.all([boot("n1"), boot("n3")]);
  await slowly(() => healthWarnings().includes("a new boot of n2;"), "the cluster waits for n2");
  await delay(40_000);
  expect(runs("db")).toBe(false);
  await boot("n2");
  await slowly(() => runs("app"), "the application runs");
  await slowly(() => eventsSince("shutdown-begun").includes("startup-done"), "the startup is complete");
  const events = eventsSince("shutdown-begun");
  expect(events).toMatch(/startup-begun[^]*db.*running[^]*app.*start-asked/);
  expect(events).not.toMatch(/copy-excluded|moved|failed|idle/);
  expect(json("vm status db")).toMatchObject({ ownerName: "n1", secondCopy: { worker: "n2", state: "in-sync" } });
});

step("the traces are accepted", async () => {
  const traces = names.map((name) => join(machines[name].directory, "var/lib/blixard/traces"));
  give("cluster shutdown --yes");
  for (const name of names) powerOff(name);
  await allOff();
  expect(succeeded(await blixard(["verify", ...traces])).stdout).toMatch(/^Accepted: /);
});

step("a machine whose address comes late is waited for, and then the guests start", async () => {
  addressOfN3("delete");
  const booted = Promise.all(names.map(boot));
  await delay(45_000);
  await slowly(() => healthWarnings().includes("a new boot of n3;"), "the cluster waits for n3");
  addressOfN3("add");
  await booted;
  await eventually(async () => (await delay(1_000), runs("db") && runs("app")), 180_000, "the guests run");
});
