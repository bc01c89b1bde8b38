/** The scopes of VMs, with the Debian package under a systemd of its own (row Y8). */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import { bootDisk } from "./boot-disk.ts";
import { eventually } from "./eventually.ts";
import { Machine, missingForMachines } from "./machine.ts";
import { memoryDirectory } from "./memory-disk.ts";
import { packages } from "./packages.ts";
import { type Json, succeeded } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { story } from "./story.ts";

const reason = missingForMachines() ?? missingForQemu();
if (reason !== null) process.stdout.write(`no VM gets a scope: ${reason}\n`);
const directory = memoryDirectory("blixard-scopes-");
const address = "127.0.0.1:7300";
const waitMs = 120_000;
let machine: Machine;

const json = (topic: string, verb: string, ...rest: readonly string[]): Json =>
  machine.json(topic, verb, "--addr", address, ...rest);
const pidOfVm = (): Promise<number> => eventually(() => json("vm", "status", "db").pid, waitMs, "db has a process");
const property = (unit: string, name: string): string => machine.do("systemctl", "show", "-P", name, unit);
const scopes = (): readonly string[] =>
  machine.do("systemctl", "list-units", "--all", "--plain", "blixard-vm-*").match(/blixard-vm-\S+\.scope/g) ?? [];

afterAll(async () => {
  await machine?.end();
  rmSync(directory, { recursive: true });
});

const step = story("a VM runs in a scope of systemd", { skip: reason !== null });

step("it has a share of the processors and a limit of tasks, but none of memory", async () => {
  const [booted, files] = await Promise.all([Machine.boot(directory, "n1"), packages()]);
  machine = booted;
  succeeded(machine.install(files.old));
  writeFileSync(machine.path("/etc/blixard/node.yaml"), `id: n1\ndata-dir: /var/lib/blixard\nlisten: ${address}\n`);
  machine.do("systemctl", "start", "blixard");
  json("cluster", "init");
  json("worker", "register", "--cpus", "4");
  writeFileSync(machine.path("/root/loader.raw"), bootDisk("\r\nlogin: "));
  json("image", "import", "/root/loader.raw", "--name", "loader", "--memory", "32");
  json("vm", "create", "db", "--image", "loader", "--cpus", "2", "--memory", "32", "--stop-timeout", "2s", "--wait");

  const pid = await pidOfVm();
  const [scope = ""] = scopes();
  expect(machine.do("cat", `/proc/${pid}/cgroup`)).toContain(`/blixard.slice/${scope}`);
  expect(machine.do("stat", "-c", "%u", `/proc/${pid}`)).toMatch(/^21\d{8}$/);
  const values = ["Description", "CPUWeight", "TasksMax", "MemoryMax"].map((name) => property(scope, name));
  expect(values).toEqual(["VM db", "200", "1032", "infinity"]);
  // `kvm.test.ts` checks the scores of the processes: a container may not lower its own.
  expect(machine.do("systemctl", "cat", "blixard")).toContain("\nOOMScoreAdjust=-900\n");
});

step("it outlives a restart of the daemon, and ends with its process", async () => {
  const before = { pid: await pidOfVm(), scopes: scopes() };
  machine.do("systemctl", "restart", "blixard");
  expect({ pid: await pidOfVm(), scopes: scopes() }).toEqual(before);
  json("vm", "restart", "db", "--force", "--wait");
  await eventually(
    () => scopes().length === 1 && scopes()[0] !== before.scopes[0],
    waitMs,
    "only the new scope exists",
  );
});

const poolMount = String.raw`mnt-my\x2dpool.mount`;
const holders = (): readonly string[] => property("blixard", "After").match(/blixard-mount-\w+\.service/g) ?? [];
const poolHolders = (): readonly string[] => holders().filter((unit) => property(unit, "After").includes("x2dpool"));

step("the daemon orders itself after the mount of a pool, and starts without it", async () => {
  // With `nofail`, the mount precedes no target.
  const unit = "[Mount]\nWhat=tmpfs\nWhere=/mnt/my-pool\nType=tmpfs\nOptions=nofail\n";
  writeFileSync(machine.path(`/etc/systemd/system/${poolMount}`), unit);
  machine.do("systemctl", "daemon-reload");
  machine.do("systemctl", "start", poolMount);
  machine.do("ln", "-s", "/mnt/my-pool", "/root/pool");
  json("pool", "add", "fast", "/root/pool", "--node", "n1");
  await eventually(() => poolHolders().length === 1, waitMs, "the mount is ordered");
  machine.do("systemctl", "stop", poolMount);
  machine.do("systemctl", "restart", "blixard");
  expect(machine.run("systemctl", "is-active", poolMount).stdout).toBe("inactive\n");
  machine.do("systemctl", "start", poolMount);
  expect(poolHolders().map((holder) => property(holder, "ActiveState"))).toEqual(["active"]);
  expect(machine.do("journalctl", "-u", "blixard")).not.toContain("may unmount");
});

step("at a shutdown, the daemon stops the guest before systemd does, and keeps its pool until then", async () => {
  const { uuid } = json("vm", "status", "db");
  mkdirSync(machine.path("/etc/systemd/system/blixard.service.d"));
  const probe = "[Service]\nExecStopPost=/bin/sh -c 'mountpoint /mnt/my-pool >/var/lib/blixard/at-stop'\n";
  writeFileSync(machine.path("/etc/systemd/system/blixard.service.d/probe.conf"), probe);
  machine.do("systemctl", "daemon-reload");
  machine.run("systemctl", "poweroff");
  await eventually(() => !machine.isOn, waitMs, "the machine is off");
  const events = readFileSync(join(machine.directory, "var/lib/blixard/vms", uuid, "events.out"), "utf8");
  // Only the daemon presses the power button. A scope that stops first ends QEMU by a signal.
  expect(events).toContain('"POWERDOWN"');
  expect(events).not.toContain('"host-signal"');
  expect(readFileSync(join(machine.directory, "var/lib/blixard/at-stop"), "utf8")).toContain("is a mountpoint");
});
