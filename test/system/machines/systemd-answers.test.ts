/** What the answers of a real systemd prove about the scope of a VM: with the unit there, gone, or changed. */

import { rmSync } from "node:fs";
import { afterAll, expect } from "vitest";

import { scopeCommand } from "../../../src/drivers/vm-scope.ts";
import { eventually } from "../support/eventually.ts";
import { Machine, missingForMachines } from "../support/machine.ts";
import { memoryDirectory } from "../support/memory-disk.ts";
import { story } from "../support/story.ts";

const step = story("the answers of systemd", { skip: missingForMachines() !== null });
const directory = memoryDirectory("blixard-systemd-");
const waitMs = 60_000;
const unit = "blixard-vm-db.scope";
const inScope = scopeCommand({ service: "daemon.service", mayExpand: false }, unit, { name: "db", cpus: 1 } as never);
let machine: Machine;
let pid = "";

afterAll(async () => {
  await machine?.end();
  rmSync(directory, { recursive: true });
});

const cgroupOf = (): string => machine.run("cat", `/proc/${pid}/cgroup`).stdout;
const runsOnce = (): string => machine.run(...inScope, "echo", "runs").stdout;

step("the process that is started is the one in the scope, so its pid can be killed", async () => {
  machine = await Machine.boot(directory, "n1");
  const daemon = ["sh", "-c", '"$@" & echo $! >/run/guest; exec sleep 600', "sh", ...inScope, "sleep", "600"];
  const escaped = daemon.map((word) => word.replaceAll("$", "$$$$"));
  machine.do("systemd-run", "--unit=daemon.service", "--property=KillMode=process", "--", ...escaped);
  pid = await eventually(() => machine.do("cat", "/run/guest") || null, waitMs, "the guest starts");
  await eventually(() => machine.do("cat", `/proc/${pid}/comm`) === "sleep", waitMs, "the guest runs");
  expect(cgroupOf()).toContain(`/blixard.slice/${unit}`);
});

step("no program runs if the scope exists", () => {
  expect(runsOnce()).toBe("");
});

step("a service that an admin freezes or stops does not take the scope along", () => {
  machine.do("systemctl", "freeze", "daemon.service");
  expect(machine.do("cat", `/sys/fs/cgroup/blixard.slice/${unit}/cgroup.events`)).toContain("frozen 0");
  machine.do("systemctl", "thaw", "daemon.service");
  machine.do("systemctl", "stop", "daemon.service");
  expect(cgroupOf()).toContain(unit);
});

step("the watchdog can kill a guest whose scope an admin has frozen, and the scope is then gone", async () => {
  machine.do("systemctl", "freeze", unit);
  machine.do("sh", "-c", `kill -KILL ${pid}`);
  await eventually(() => cgroupOf() === "", waitMs, "the guest ends");
  machine.run("systemctl", "thaw", unit);
  await eventually(() => runsOnce() === "runs\n", waitMs, "the name is free");
});
