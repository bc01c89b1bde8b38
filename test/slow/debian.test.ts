/** Debian as people use it: an image with cloud-init, an SSH server and QEMU's guest agent. */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { processState, startedMs } from "../../src/drivers/vm-process.ts";
import { type Cluster, patientLeases } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { freeAddress } from "../system/support/free-port.ts";
import { succeeded } from "../system/support/program.ts";
import { useRun } from "../system/support/run.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { debianImage, greetingAt, quick, saveMemory, ssh, underSavedMemory } from "./guest.ts";

const run = useRun();
const bootMs = 900_000;
let cluster: Cluster;
let node: TestNode;
let key: string;

const file = (name: string, text: string): string => {
  const path = join(run.directory, name);
  writeFileSync(path, text);
  return path;
};
const freePort = async (): Promise<number> => Number((await freeAddress()).split(":")[1]);
const report = (text: string): void => void process.stdout.write(`${text}\n`);
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/** Creates a VM as users do, and returns the port of its SSH server. */
async function create(name: string, ...flags: readonly string[]): Promise<number> {
  const port = await freePort();
  const publish = ["--publish", `127.0.0.1:${port}:22`];
  const start = Date.now();
  const greeting = greetingAt(port, bootMs);
  const limits = ["--boot-deadline", "15m", "--timeout", "15m"];
  const memory = ["--memory", "512"];
  const settings = [...memory, ...publish, "--ssh-key", `${key}.pub`, ...flags];
  const options = { environment: { BLIXARD_ADDR: node.address }, deadlineMs: 16 * 60_000 };
  succeeded(await run.cli(["vm", "create", name, ...settings, "--wait", ...limits], options));
  const returned = Date.now();
  const greeted = await greeting;
  const { pid } = await cluster.vmWithPid(name);
  const { startTime } = processState(pid)!;
  const bootedAt = Date.now() - Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]) * 1_000;
  const qemuStart = bootedAt + startedMs({ startTime });
  report(
    `${name}: QEMU started after ${seconds(qemuStart - start)}, SSH answered ${seconds(greeted - qemuStart)} later, the command returned ${seconds(returned - greeted)} after that`,
  );
  return port;
}

beforeAll(async () => {
  key = join(run.directory, "key");
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key]);
  cluster = await run.cluster(1, { ...patientLeases, under: underSavedMemory(run.directory) });
  await cluster.work();
  node = cluster.any;
});

/** Imports an image, and waits until the disk for the first VM is ready. */
async function importImage(path: string, name: string): Promise<void> {
  await node.json(["image", "import", path, "--name", name, "--timeout", "15m"]);
  const { manifest } = await node.json(["image", "inspect", name]);
  const spare = join(node.dataDir, "images/spare", manifest.disk.sha256);
  await eventually(() => existsSync(spare), 300_000, `a disk for the first VM of ${name}`);
}

test("a new VM has its name, its password and its metadata, and later VMs start from its memory", async () => {
  await importImage(debianImage(), "debian");
  const password = file("password", "correct horse\n");
  const settings = ["--hostname", "shop", "--password-file", password, "--meta-data", file("meta", "zone: a\n")];
  const userData = file("user-data", "#cloud-config\nwrite_files: [{ path: /etc/from-user-data, content: hello }]\n");
  const port = await create("web", "--image", "debian", ...settings, "--user-data", userData);
  expect(await ssh(key, port, "cloud-init status --wait | tail -1; hostname; cat /etc/from-user-data")).toBe(
    "status: done\nshop\nhello",
  );
  expect(await ssh(key, port, "sudo cloud-init query ds.meta_data.zone")).toBe("a");
  const shadow = await ssh(key, port, "sudo getent shadow debian");
  expect(shadow.split(":")[1]).toBe((await node.json(["vm", "inspect", "web"])).record.spec.cloudInit.passwordHash);
  expect(succeeded(await node.cli(["vm", "exec", "web", "--", "hostname"])).stdout).toBe("shop\n");

  await ssh(key, port, "sync");
  await node.json(["vm", "pause", "web", "--wait"]);
  const { uuid } = await cluster.vm("web");
  const disk = await saveMemory(run.directory, join(node.dataDir, "vms", uuid));
  await node.json(["vm", "delete", "web", "--wait"]);
  await importImage(disk, "booted");
});

test("a running system is backed up with its file systems frozen, and shuts down by itself", async () => {
  const port = await create(`${quick}-backup`, "--image", "booted");
  expect(await ssh(key, port, "hostname")).toBe("shop");
  const backup = await node.cli(["vm", "backup", `${quick}-backup`, join(run.directory, "a.vmbackup"), "--json"]);
  expect(succeeded(backup).json).toMatchObject({ frozen: true });
  await node.json(["vm", "stop", `${quick}-backup`, "--grace", "5m", "--wait", "--timeout", "6m"]);
  expect((await cluster.vm(`${quick}-backup`)).exit).toMatchObject({ how: "host-stop" });
  await node.json(["vm", "delete", `${quick}-backup`, "--wait"]);
});

test("a disk without a boot loader for a BIOS starts by UEFI, and mounts a folder of the worker", async () => {
  const disk = join(run.directory, "uefi.raw");
  execFileSync("qemu-img", ["convert", "-O", "raw", debianImage(), disk]);
  execFileSync("dd", ["if=/dev/zero", `of=${disk}`, "bs=440", "count=1", "conv=notrunc", "status=none"]);
  await importImage(disk, "uefi");
  expect((await node.json(["image", "inspect", "uefi"])).manifest.boot.firmware).toBe("uefi");
  const folder = join(run.directory, "shared");
  mkdirSync(folder);
  const port = await create("modern", "--image", "uefi", "--share", `data=${folder}`);
  await ssh(key, port, "test -d /sys/firmware/efi && sudo mount -t virtiofs data /mnt");
  await ssh(key, port, "echo from the guest | sudo tee /mnt/note");
  expect(readFileSync(join(folder, "note"), "utf8")).toBe("from the guest\n");
});

test("a restored system keeps its identity and renews its network, and a clone is a new machine", async () => {
  await importImage(debianImage(), "cloud");
  const userData = file("counting", "#cloud-config\nruncmd: ['echo ran >> /etc/first-boots']\n");
  const settings = ["--user-data", userData, "--password-file", file("secret", "correct horse\n")];
  const port = await create("db", "--image", "cloud", ...settings, "--network", "user,mac=52:54:00:aa:bb:cc");
  const facts = async () => {
    const commands = [
      "cloud-init status --wait | tail -1",
      "hostname",
      "cat /var/lib/cloud/data/instance-id",
      "cat /etc/ssh/ssh_host_ed25519_key.pub",
      "wc -l < /etc/first-boots",
      "cat /sys/class/net/[ei]*/address",
      "ls /etc/cloud/cloud.cfg.d | grep -c blixard; sync",
    ];
    const output = await eventually(() => ssh(key, port, commands.join("; ")), bootMs, "cloud-init has ended");
    report(output);
    const [status, hostname, id, hostKey, runs, mac, remains] = output.split("\n");
    return { status, hostname, id, hostKey, runs, mac, remains };
  };
  const original = await facts();
  expect(original).toMatchObject({ status: "status: done", hostname: "db", runs: "1" });
  const backup = join(run.directory, "db.vmbackup");
  await node.json(["vm", "backup", "db", backup, "--timeout", "15m"]);
  await node.json(["vm", "stop", "db", "--force", "--wait"]);
  const start = ["--start", "--wait", "--timeout", "20m"];
  /** The next VM gets the port. */
  const unpublish = (name: string) => node.json(["vm", "set", name, "--unset", "publish"]);
  await unpublish("db");

  // The guest has configured its network for a MAC address that it does not get.
  await node.json(["vm", "restore", backup, "--name", "restored", "--no-address", ...start]);
  const restored = await facts();
  expect(restored).toEqual({ ...original, mac: expect.not.stringContaining("aa:bb:cc") });
  await node.json(["vm", "stop", "restored", "--force", "--wait"]);

  const { vm } = await node.json(["vm", "clone", "restored", "twin", "--timeout", "15m"]);
  await unpublish("restored");
  await node.json(["vm", "set", "twin", "--publish", `127.0.0.1:${port}:22`]);
  await node.json(["vm", "start", "twin", ...start.slice(1)]);
  const clone = await facts();
  expect(clone).toMatchObject({ status: "status: done", hostname: "twin", id: vm.uuid, runs: "1" });
  expect(clone.hostKey).not.toBe(original.hostKey);
  await node.json(["vm", "delete", "db", "restored", "twin", "--wait"]);
}, 3_600_000);
