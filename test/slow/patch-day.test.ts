/**
 * Three machines with the Debian package under systemd reboot, by a round of maintenance and by hand, while a client
 * has one TCP connection to a guest that writes flushed records (rows W14, W15). A reboot is the end of the namespaces
 * of a machine, which this test then starts again.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, expect } from "vitest";
import { eventually } from "../system/support/eventually.ts";
import { makeNetwork } from "../system/support/machine-network.ts";
import { Machine, missingForMachines } from "../system/support/machine.ts";
import { memoryDirectory } from "../system/support/memory-disk.ts";
import { packages } from "../system/support/packages.ts";
import { blixard, type Json, succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { story } from "../system/support/story.ts";

const reason = missingForMachines() ?? missingForQemu();
if (reason !== null) process.stdout.write(`no machine is rebooted: ${reason}\n`);

const prefix = `blixard-${process.pid}`;
const directory = memoryDirectory("blixard-patch-day-");
const answers = join(directory, "answers");
const names = ["n1", "n2", "n3"] as const;
type Name = (typeof names)[number];
const machines = {} as Record<Name, Machine>;
const waitMs = 180_000;
let removeNetwork: (() => void) | undefined;
let client: ChildProcess | undefined;

const hostOf = (name: Name): string => `192.0.2.${name.slice(1)}`;
const json = (name: Name, ...command: readonly string[]): Json =>
  machines[name].json(...command.slice(0, 2), "--addr", `${hostOf(name)}:7100`, ...command.slice(2));
const boot = async (name: Name) => void (machines[name] = await Machine.boot(directory, name, `${prefix}-${name}`));
/** The condition holds only on a machine of this test. */
const guarded = (command: string): string => `grep -qa container=blixard /proc/1/environ && ${command}`;
const ownerOf = (via: Name, vm = "db"): string => json(via, "vm", "status", vm, "--consistent").ownerName;
const events = (via: Name): string => machines[via].do("blixard", "events", "--addr", `${hostOf(via)}:7100`);

/** Writes each number into a sector of its own, flushes it, and answers with the number and the uptime. */
const server = `while read n; do
  printf %08d $n | dd of=/dev/vda bs=512 seek=$n conv=notrunc,fsync 2>/dev/null || exit
  read up idle </proc/uptime; echo $n $up
done`;

function records(): readonly (readonly number[])[] {
  const lines = readFileSync(answers, "utf8").split("\n").slice(0, -1);
  return lines.map((line) => line.split(" ").map(Number));
}

/** Checks that the first connection still works, that the guest has never booted again, and that its disk is whole. */
async function expectUndisturbed(via: Name): Promise<void> {
  const before = records().length;
  await eventually(() => records().length > before + 2 || client?.exitCode !== null, waitMs, "the guest answers");
  expect(client?.exitCode).toBeNull();
  const all = records();
  expect(all.map(([number]) => number)).toEqual(all.map((_, at) => at + 1));
  expect(all.filter(([, uptime], at) => at > 0 && uptime! <= all[at - 1]![1]!)).toEqual([]);
  const { ownerName, uuid } = json(via, "vm", "status", "db", "--consistent");
  const disk = readFileSync(machines[ownerName as Name].path(`/var/lib/blixard/vms/${uuid}/disk.raw`));
  expect(all.filter(([n = 0]) => Number(disk.toString("latin1", n * 512, n * 512 + 8)) !== n)).toEqual([]);
  const gapMs = Math.max(...all.slice(1).map(([, , ms], at) => ms! - all[at]![2]!));
  process.stdout.write(`${all.length} records, at most ${gapMs} ms apart\n`);
}

async function off(name: Name): Promise<void> {
  await eventually(() => !machines[name].isOn, waitMs, `${name} is off`);
  await machines[name].end();
}

async function on(name: Name): Promise<void> {
  await boot(name);
  json(name, "cluster", "wait", "--leader");
}

afterAll(async () => {
  client?.kill("SIGKILL");
  await Promise.all(Object.values(machines).map((machine) => machine.end()));
  removeNetwork?.();
  rmSync(directory, { recursive: true, force: true });
});

const step = story("three machines reboot, and a guest does not notice", { skip: reason !== null, stepMs: 600_000 });

step("three machines with a bridge become a cluster", async () => {
  const addresses = Object.fromEntries(names.map((name) => [`${prefix}-${name}`, hostOf(name)]));
  removeNetwork = makeNetwork({ ...addresses, [`${prefix}-client`]: "192.0.2.9" });
  for (const name of names) {
    const lines = ["link add br0 type bridge", "addr flush dev eth0", "link set eth0 master br0", "link set br0 up"];
    const input = [...lines, `link set br0 address 02:00:00:00:00:0${name[1]}`, `addr add ${hostOf(name)}/24 dev br0`];
    execFileSync("ip", ["-n", `${prefix}-${name}`, "-batch", "-"], { input: input.join("\n") });
  }
  const [{ old }] = await Promise.all([packages(), ...names.map(boot)]);
  for (const name of names) {
    succeeded(machines[name].install(old));
    const own = `id: ${name}\nlisten: ${hostOf(name)}:7100\nheartbeat: 200ms\nelection-timeout: 1200ms\n`;
    const allowed = `maintenance-run: yes\nreboot-command: ${guarded("systemctl reboot")}\n`;
    appendFileSync(machines[name].path("/etc/blixard/node.yaml"), own + allowed);
    machines[name].do("systemctl", "enable", "--now", "blixard");
    if (name === "n1") json(name, "cluster", "init");
    else json(name, "cluster", "join", "192.0.2.1:7100", "--token", json("n1", "cluster", "token", name).token);
    json(name, "worker", "register", "--memory", "1024", "--disk", "512");
  }
  json("n1", "cluster", "wait", "--formed", "3", "--leader");
  json("n1", "cluster", "verify", "--off");
});

step("a client connects to a guest", async () => {
  const network = ["--network", "bridge=br0,address=192.0.2.50/24"];
  const size = ["--memory", "96", "--disk", "8", "--replicas", "2"];
  json("n1", "vm", "create", "db", "--node", "n1", ...size, ...network, "--wait");
  const start = `echo "$0" >/tmp/server; nc -l -p 7000 -e sh /tmp/server </dev/null >/dev/null 2>&1 &`;
  machines.n1.do(
    "blixard",
    "vm",
    "exec",
    "db",
    "--addr",
    "192.0.2.1:7100",
    "--",
    "sh",
    "-c",
    `${start} sleep 1`,
    server,
  );
  writeFileSync(answers, "");
  const script = fileURLToPath(new URL("record-client.mjs", import.meta.url));
  const command = ["netns", "exec", `${prefix}-client`, process.execPath, script, "192.0.2.50", "7000", answers];
  client = spawn("ip", command, { stdio: ["ignore", "ignore", "inherit"] });
  await expectUndisturbed("n1");
});

/** Runs `restart` while a start of the daemon that has the guest takes longer than the failover time. */
async function restartSlowly(owner: Name, other: Name, restart: () => unknown): Promise<void> {
  const dropIn = "/etc/systemd/system/blixard.service.d";
  const slowStart = `mkdir -p ${dropIn}; printf '[Service]\\nExecStartPre=/bin/sleep 35\\n' >${dropIn}/slow.conf`;
  machines[owner].do("sh", "-c", `${slowStart}; systemctl daemon-reload`);
  restart();
  machines[owner].do("sh", "-c", `rm -r ${dropIn}; systemctl daemon-reload`);
  json(owner, "cluster", "wait", "--caught-up");
  expect(ownerOf(other)).toBe(owner);
  await expectUndisturbed(other);
}

step("a restart of the daemon by systemd that takes longer than the failover time ends no guest", () =>
  restartSlowly("n1", "n2", () => machines.n1.do("systemctl", "restart", "blixard")),
);

step("a round runs a command that restarts the daemon, and reboots all machines, the leader last", async () => {
  const { leaderId, members } = json("n1", "node", "status").groups[0];
  const leader: Name = members.find(({ id }: Json) => id === leaderId).name;
  const command = "echo $BLIXARD_NODE >>/var/patched; systemctl restart blixard; echo end >>/var/patched";
  json(leader, "cluster", "maintain", "--run", command, "--reboot", "--detach");
  const rebooted: Name[] = [];
  while (rebooted.length < names.length) {
    const name = await eventually(() => names.find((one) => !machines[one].isOn), waitMs, "a machine reboots");
    expect(names.filter((one) => !machines[one].isOn)).toEqual([name]);
    rebooted.push(name);
    await off(name);
    await boot(name);
  }
  expect([[...rebooted].sort(), rebooted.at(-1)]).toEqual([names, leader]);
  const isOver = async () => (await delay(1_000), json("n2", "cluster", "maintain", "--status").state !== "running");
  await eventually(isOver, waitMs, "the round ends");
  expect(json("n2", "cluster", "maintain", "--status")).toMatchObject({ state: "done" });
  for (const name of names) expect(machines[name].do("cat", "/var/patched")).toBe(`${name}\nend`);
  expect(ownerOf("n2")).toBe("n1");
  await expectUndisturbed("n2");
});

step(
  "a plain reboot moves the guest away, shuts down in order what cannot leave, and all are back afterwards",
  async () => {
    // It takes longer than systemd waits by itself.
    const onStop = 'trap "" TERM; sleep 32; echo end >>/var/api; exit';
    const slow = `echo start >>/var/api; trap '${onStop}' TERM; while :; do sleep 1; done`;
    json("n1", "service", "start", "api", "--node", "n1", "--restart", "never", "--wait", "--", "sh", "-c", slow);
    // No other worker has room for this guest.
    json("n1", "worker", "register", "--memory", "2048");
    const { uuid } = json("n1", "vm", "create", "large", "--memory", "1100", "--disk", "8", "--wait").vm;
    machines.n1.do("sh", "-c", guarded("systemctl reboot"));
    await off("n1");
    const lastWords = readFileSync(join(machines.n1.directory, `var/lib/blixard/vms/${uuid}/console.log`), "utf8");
    expect(lastWords).toContain("blixard-guest: shutdown by");
    expect(ownerOf("n2")).not.toBe("n1");
    await on("n1");
    await eventually(async () => (await delay(1_000), ownerOf("n2") === "n1"), waitMs, "the guest returns");
    await eventually(() => /^start\nend\nstart$/.test(machines.n1.do("cat", "/var/api")), waitMs, "the service runs");
    expect(json("n2", "worker", "list").workers.map(({ admin }: Json) => admin)).toEqual(names.map(() => "active"));
    expect(events("n2")).toMatch(/draining.*because its machine shuts down/);
    json("n1", "service", "remove", "api", "--wait");
    json("n1", "vm", "wait", "large", "--for", "running");
    json("n1", "vm", "delete", "large", "--yes", "--wait");
    await expectUndisturbed("n2");
  },
);

step("with the setting off, a machine powers off without a drain", async () => {
  const drains = (): number => events("n2").split("because its machine shuts down").length;
  const before = drains();
  appendFileSync(machines.n3.path("/etc/blixard/node.yaml"), "drain-on-shutdown: no\n");
  machines.n3.do("systemctl", "reload", "blixard");
  machines.n3.do("sh", "-c", guarded("systemctl poweroff"));
  await off("n3");
  await on("n3");
  expect(drains()).toBe(before);
  await expectUndisturbed("n2");
});

step("an upgrade of the package that takes longer than the failover time ends no guest", async () => {
  const { new: later } = await packages();
  // n1 may still have the long lease of its restart.
  json("n1", "cluster", "wait", "--caught-up", "--timeout", "120s");
  json("n1", "vm", "migrate", "db", "--live", "--wait");
  const owner = ownerOf("n1") as Name;
  const { workers } = json("n1", "cluster", "failover");
  expect(workers).toContainEqual(expect.objectContaining({ name: owner, leaseMs: 20_000 }));
  await restartSlowly(owner, "n1", () =>
    expect(succeeded(machines[owner].install(later)).stdout).not.toContain("former version"),
  );
});

step("the traces are accepted", async () => {
  for (const name of names) machines[name].do("systemctl", "stop", "blixard");
  const traces = names.map((name) => join(machines[name].directory, "var/lib/blixard/traces"));
  expect(succeeded(await blixard(["verify", ...traces])).stdout).toMatch(/^Accepted: /);
});
