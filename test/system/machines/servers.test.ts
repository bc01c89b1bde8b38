/**
 * The Debian package on a machine like a real server: its data is on a disk of its own, its address comes late, and
 * its packages have the faults of some distributions.
 */

import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect } from "vitest";
import { lackingPackages } from "../../../src/drivers/qemu/qemu-description.ts";
import { firmwareFiles } from "../../../src/drivers/disks/volumes/uefi-variables.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { Machine, missingForMachines } from "../support/machine.ts";
import { memoryDirectory } from "../support/memory-disk.ts";
import { type Packages, packages } from "../support/packages.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { story } from "../support/story.ts";

const unit = "blixard.service";
const host = "192.0.2.1";
const disk = "/mnt/second disk";
const data = `${disk}/blixard`;
const usualData = "/var/lib/blixard";
const notes = "/etc/blixard/nodes";
const waitMs = 60_000;

const reason = missingForMachines();
if (reason !== null) process.stdout.write(`the Debian package is not installed on a server: ${reason}\n`);
const hasPc = missingForQemu() === null && lackingPackages().length === 0;
const directory = memoryDirectory("blixard-servers-");
let machine: Machine;
let files: Packages;

const stateOf = (property: string): string => machine.do("systemctl", "show", "--property", property, "--value", unit);
const mount = (): string => machine.do("mount", "--bind", "/root/disk", disk);
const address = (verb: "add" | "del"): string => machine.do("ip", "address", verb, `${host}/32`, "dev", "lo");
const init = (...flags: readonly string[]) => machine.run("blixard", "init", "--no-web", "--no-qemu", ...flags);
const waitsFor = (text: string) => eventually(() => stateOf("StatusText").includes(text), waitMs, `a wait for ${text}`);

beforeAll(async () => {
  if (reason !== null) return;
  [machine, files] = await Promise.all([Machine.boot(directory, "n1"), packages()]);
  succeeded(machine.install(files.old));
  machine.do("mkdir", "-p", "/root/disk", disk);
  mount();
  address("add");
});

afterAll(async () => {
  await machine?.end();
  rmSync(directory, { recursive: true });
});

const step = story("a server boots, is upgraded, and loses the package", { skip: reason !== null });

step("the daemon waits for its disk and for its address, and says so", async () => {
  succeeded(init("--id", "n1", "--listen", host, "--data-dir", data));
  const { nodeId } = machine.json("node", "status");
  machine.do("systemctl", "stop", unit);
  machine.do("umount", disk);
  address("del");

  machine.do("systemctl", "start", "--no-block", unit);
  await waitsFor(`${data}: ${disk} is not mounted`);
  expectRefusal(init(), 6, "WRONG_STATE", /second disk is not mounted; nothing was changed/);
  expect(readdirSync(machine.path(disk))).toEqual([]);
  mount();
  await waitsFor(`the address ${host}`);
  address("add");
  await eventually(() => stateOf("ActiveState") === "active", waitMs, "the daemon starts");
  expect([machine.json("node", "status").nodeId, stateOf("StatusText")]).toEqual([nodeId, ""]);
});

step("an upgrade notes a node that has no note", () => {
  rmSync(machine.path(notes), { recursive: true });
  succeeded(machine.install(files.new));
  expect(machine.do("sh", "-c", `cat ${notes}/*`)).toContain(`data-dir: ${data}\nmount-point: ${disk}`);
});

step.skipIf(!hasPc)("a forbidden swtpm and old certificates for Secure Boot are named, with the way out", async () => {
  const template = machine.path(firmwareFiles.secure.variables);
  writeFileSync(template, readFileSync(template, "latin1").replaceAll("CA 2023", "CA 2011"), "latin1");
  mkdirSync(machine.path("/etc/apparmor.d"), { recursive: true });
  writeFileSync(machine.path("/etc/apparmor.d/usr.bin.swtpm"), "");
  // Only a VM that uses Secure Boot is warned of the certificates.
  expect(succeeded(init()).stderr).not.toMatch(/Secure Boot|AppArmor/);

  // The kernel of the tests may have no AppArmor. As another user, the real swtpm gets the same error.
  machine.do("mv", "/usr/bin/swtpm", "/usr/bin/swtpm.real");
  const confined = '#!/bin/sh\nexec setpriv --reuid 65534 /usr/bin/swtpm.real "$@"\n';
  writeFileSync(machine.path("/usr/bin/swtpm"), confined, { mode: 0o755 });
  const advice = /AppArmor profile of swtpm forbids .*"\/mnt\/second disk\/blixard\/\*\*\/tpm\/.* -r \S+usr.bin.swtpm/;
  expect(succeeded(init()).stderr).toMatch(advice);
  writeFileSync(machine.path("/root/plain.raw"), bootDisk("plain"));
  machine.json("image", "import", "/root/plain.raw", "--name", "plain");
  const flags = ["--image", "plain", "--memory", "128", "--offline", "--firmware", "secure", "--tpm", "--wait"];
  expectRefusal(machine.run("blixard", "vm", "create", "win", ...flags), 1, "DRIVER_FAILED", advice);
  expect(machine.do("journalctl", "--unit", unit)).toMatch(/"win".*UEFI CA 2023.*the guest may not boot/);
  machine.json("vm", "delete", "win", "--wait");
});

step("a removal ends the VMs of another data directory, and a purge says that it keeps it", () => {
  machine.json("vm", "create", "db", "--driver", "process", "--failover", "never", "--wait");
  const { pid } = machine.json("vm", "status", "db");
  machine.do("systemctl", "stop", unit);
  expect(existsSync(machine.path(`/proc/${pid}`))).toBe(true);
  machine.do("dpkg", "--remove", "blixard");
  expect(existsSync(machine.path(`/proc/${pid}`))).toBe(false);
  expect(machine.do("dpkg", "--purge", "blixard")).toContain(`${data} is kept`);
  expect([`${data}/log`, "/etc/blixard"].map((path) => existsSync(machine.path(path)))).toEqual([true, false]);
});

step("a directory that was cleared on purpose gets a new node from init", async () => {
  succeeded(machine.install(files.old));
  const { clusterId } = succeeded(init("--id", "n1", "--listen", host, "--json")).json;
  machine.do("systemctl", "stop", unit);
  machine.do("mv", usualData, "/root/former");
  machine.do("systemctl", "start", "--no-block", unit);
  await waitsFor("the directory is empty");
  expect(succeeded(init("--json")).json.clusterId).not.toBe(clusterId);
});

step("join notes a node without systemd, too, and a purge keeps the data of a voter", async () => {
  const { token } = machine.json("cluster", "token", "n2");
  const second = ["--listen", `${host}:7102`, "--data-dir", `${disk}/n2`];
  machine.do("blixard", "join", token, "--witness", ...second);
  expect(machine.do("sh", "-c", "cat /root/.config/blixard/nodes/*")).toContain(`data-dir: ${disk}/n2\n`);
  const { members } = machine.json("cluster", "members", "--addr", `${host}:7100`);
  expect(members.map(({ role }: Json) => role)).toEqual(["voter", "voter"]);

  const said = machine.do("dpkg", "--purge", "blixard");
  expect(said).toMatch(/node n1 is still a member of the cluster of n2[^]*blixard cluster remove n1/);
  expect(said).toContain(`${usualData} is kept, because other nodes may count on its log and its vote`);
  expect(existsSync(machine.path(`${usualData}/log`))).toBe(true);
});
