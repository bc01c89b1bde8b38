/** The scopes of VMs, with the Debian package under a systemd of its own (rows Y8 and W6). */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, expect } from "vitest";
import { bootDisk } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { Machine, missingForMachines } from "../support/machine.ts";
import { memoryDirectory } from "../support/memory-disk.ts";
import { packages } from "../support/packages.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { story } from "../support/story.ts";

const reason = missingForMachines() ?? missingForQemu();
if (reason !== null) process.stdout.write(`no VM gets a scope: ${reason}\n`);
const directory = memoryDirectory("blixard-scopes-");
const address = "127.0.0.1:7300";
const waitMs = 120_000;
let machine: Machine;

const json = (topic: string, verb: string, ...rest: readonly string[]): Json =>
  machine.json(topic, verb, "--addr", address, ...rest);
const pidOfVm = (name = "db"): Promise<number> =>
  eventually(() => json("vm", "status", name).pid, waitMs, `${name} has a process`);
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

function createWithLease(name: string): Promise<number> {
  const flags = ["--image", "loader", "--memory", "32", "--failover", "lease", "--stop-timeout", "1s", "--wait"];
  json("vm", "create", name, ...flags);
  return pidOfVm(name);
}

/** Release 0.4.0 has left the guard in the service. The guard's processes have a process group of their own. */
function moveGuardToService(guest: number): void {
  const [, guard = ""] = machine.do("cat", `/proc/${guest}/cwd/guard`).split(" ");
  const move = 'for pid in $(pgrep -g "$0"); do echo $pid >/sys/fs/cgroup$1/cgroup.procs; done';
  machine.run("sh", "-c", move, guard, property("blixard", "ControlGroup"));
  expect(machine.do("cat", `/proc/${guard}/cgroup`)).toMatch(/^0::.*blixard\.service$/m);
}

const runs = (pid: number): boolean => /^State:\s+[^ZX\s]/m.test(machine.run("cat", `/proc/${pid}/status`).stdout);

step(
  "a guest is frozen below its scope, beside its guard, while the service is frozen, and then continues",
  async () => {
    const pid = await createWithLease("thawed");
    await eventually(() => json("vm", "status", "thawed").onLeaseLoss === "freeze", waitMs, "the guest may be frozen");
    expect(machine.do("cat", `/proc/${pid}/cgroup`)).toMatch(/^0::.*\.scope\/blixard-guest-[^/]+$/m);
    const events = `${machine.do("cat", `/proc/${pid}/cwd/cgroup`)}/cgroup.events`;
    const isFrozen = (): Promise<boolean> => delay(1_000).then(() => machine.do("cat", events).includes("frozen 1"));
    machine.do("systemctl", "daemon-reload");
    // That stops the watchdog, too.
    machine.do("systemctl", "freeze", "blixard");
    await eventually(isFrozen, waitMs, "the guard has frozen the guest").finally(() =>
      machine.do("systemctl", "thaw", "blixard"),
    );
    await eventually(async () => !(await isFrozen()), waitMs, "the guest is thawed");
    expect(await pidOfVm("thawed")).toBe(pid);
    json("vm", "delete", "thawed", "--yes", "--wait");
    json("cluster", "failover", "--on-lease-loss", "kill");
  },
);

step("while the service is frozen, a guest ends with its lease, also one that 0.4.0 has started", async () => {
  const bound = await pidOfVm();
  const former = await createWithLease("former");
  moveGuardToService(former);
  machine.do("systemctl", "restart", "blixard");
  const guests = { former, recent: await createWithLease("recent") };
  const running = () => Object.entries(guests).flatMap(([name, pid]) => (runs(pid) ? [name] : []));
  machine.do("systemctl", "freeze", "blixard");
  try {
    expect(running()).toEqual(["former", "recent"]);
    const haveEnded = async (): Promise<true> => {
      await delay(1_000); // a lease lasts 20 s
      expect(running()).toEqual([]);
      return true;
    };
    await eventually(haveEnded, 60_000, "the guests with a lease have ended");
    expect(runs(bound)).toBe(true);
  } finally {
    machine.do("systemctl", "thaw", "blixard");
  }
  for (const name of Object.keys(guests))
    await eventually(async () => runs(await pidOfVm(name)), waitMs, `${name} runs again`);
});

step("in a frozen scope, a guest ends with its lease, and the thaw leaves its next process alone", async () => {
  json("vm", "delete", "former", "--yes", "--wait");
  const pid = await pidOfVm("recent");
  const scope = scopes().find((unit) => property(unit, "Description") === "VM recent") ?? "";
  machine.do("systemctl", "freeze", scope);
  machine.do("systemctl", "stop", "blixard");
  await eventually(() => delay(1_000).then(() => !runs(pid)), 60_000, "the guest has ended");
  machine.do("systemctl", "start", "blixard");
  const next = await eventually(() => pidOfVm("recent").then((it) => runs(it) && it), waitMs, "the VM runs again");
  // The former guard continues in the run directory of the next process.
  machine.run("systemctl", "thaw", scope);
  await eventually(() => !scopes().includes(scope), waitMs, "the former scope is gone");
  expect(runs(next)).toBe(true);
  expect(machine.do("cat", `/proc/${next}/cwd/guard`)).toMatch(/^\d+ \d+$/);
  json("vm", "delete", "recent", "--yes", "--wait");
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
