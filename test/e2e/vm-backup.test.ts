/** VMs are backed up, restored, and imported by another cluster, with their disks (row D6). */

import { randomBytes } from "node:crypto";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { findKernel } from "../../src/vm/qemu/guest-image.ts";
import { type Cluster, steadyVms } from "./cluster.ts";
import { kernelOf } from "./kernel-file.ts";
import { type Json, expectRefusal, succeeded } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { useRun } from "./run.ts";
import type { TestNode } from "./test-node.ts";

const run = useRun();
const withoutQemu = missingForQemu();
const waitMs = 180_000;
let cluster: Cluster;
let archives: string;

beforeAll(async () => {
  cluster = await run.cluster(2, steadyVms);
  await cluster.work();
  archives = join(run.directory, "archives");
  mkdirSync(archives);
});

async function inGuest(name: string, command: string): Promise<string> {
  const { stdout } = succeeded(await cluster.any.cli(["vm", "exec", name, "--", "sh", "-c", command]));
  return stdout.trim();
}

test(
  "a stopped VM is backed up through a daemon on another node, and restored under a new name on another worker",
  async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const create = ["vm", "create", "db", "--driver", "process", "--disk", "20", "--node", "n2", "--wait"];
    await n1.json(create);
    await inGuest("db", "printf precious | dd of=disk.raw seek=9000000 bs=1 conv=notrunc 2>/dev/null");
    expectRefusal(await n1.cli(["vm", "backup", "db", archives]), 6, "WRONG_STATE", /VM db runs/);
    await n1.json(["vm", "stop", "db", "--wait"]);
    await n1.json(["vm", "clone", "db", "elsewhere", "--node", "n1", "--start", "--wait"]);
    expect(await inGuest("elsewhere", "dd if=disk.raw skip=9000000 bs=1 count=8 2>/dev/null")).toBe("precious");
    await n1.json(["vm", "delete", "elsewhere"]);
    await n1.json(["snapshot", "create", "db", "first"]);
    const { backups, failed } = await n1.json(["vm", "backup", "--all", archives]);
    expect(failed).toEqual([]);
    expect(backups).toMatchObject([{ vm: "db", diskBytes: 20 * 2 ** 20 }]);
    const [{ file }] = backups as [Json];
    const { vm } = await n1.json(["vm", "restore", file, "--name", "copy", "--node", "n1", "--start", "--wait"]);
    expect(vm).toMatchObject({ observed: "running", ownerName: "n1", diskMib: 20 });
    expect(await inGuest("copy", "dd if=disk.raw skip=9000000 bs=1 count=8 2>/dev/null")).toBe("precious");

    await n1.json(["vm", "start", "db", "--wait"]);
    await inGuest("db", "printf mistaken | dd of=disk.raw seek=9000000 bs=1 conv=notrunc 2>/dev/null");
    const goBack = ["snapshot", "restore", "db", "first"];
    expectRefusal(await n1.cli(goBack), 6, "WRONG_STATE", /must be stopped/);
    await n1.json(["vm", "stop", "db", "--wait"]);
    const { former } = await n1.json(goBack);
    await n1.json(["vm", "start", "db", "--wait"]);
    expect(await inGuest("db", "dd if=disk.raw skip=9000000 bs=1 count=8 2>/dev/null")).toBe("precious");
    expect((await n1.json(["snapshot", "list", "db"])).snapshots).toMatchObject([
      { snapshot: former },
      { snapshot: "first" },
    ]);
    expectRefusal(await n2.cli(["vm", "restore", file, "--name", "copy"]), 6, "ALREADY_EXISTS", /copy/);
  },
  waitMs,
);

test(
  "another cluster imports a VM with its image",
  async ({ skip }) => {
    skip(withoutQemu !== null, withoutQemu ?? "");
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const disk = randomBytes(3_500_000);
    const files = Object.entries({ kernel: kernelOf(randomBytes(1_500_000)), initrd: randomBytes(10), disk });
    const paths = files.map(([name]) => join(run.directory, name));
    for (const [at, path] of paths.entries()) writeFileSync(path, files[at]?.[1] ?? "");
    const { digest } = await n2.json(["image", "import", ...paths, "--name", "web"]);
    await n1.json(["vm", "create", "www", "--image", "web", "--disk", "8", "--no-start"]);
    const archive = join(run.directory, "www.vm");
    await n1.json(["vm", "export", "www", archive]);

    const other = await run.cluster(1, steadyVms);
    await other.work();
    const { vm } = await other.any.json(["vm", "import", archive]);
    expect(vm).toMatchObject({ name: "www", observed: "pending", diskMib: 8 });
    expect(await other.any.json(["image", "inspect", "web"])).toMatchObject({ digest, vms: ["www"] });
    const blobs = join(other.any.dataDir, "images/blobs");
    expect(readdirSync(blobs).some((name) => readFileSync(join(blobs, name)).equals(disk))).toBe(true);
  },
  waitMs,
);

/** Prints the numbers that the guest has written. */
const numbersIn = async (name: string): Promise<readonly number[]> =>
  (await inGuest(name, "cat /mnt/numbers")).split("\n").map(Number);

test(
  "a microVM is backed up while it writes: the backup is one point in time, with clean file systems",
  async ({ skip }) => {
    skip(withoutQemu !== null, withoutQemu ?? "");
    skip(!existsSync("/usr/sbin/mkfs.ext4"), "mkfs.ext4 is not installed");
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    // The built-in guest cannot create a file system, so its image contains one.
    const disk = join(run.directory, "ext4");
    writeFileSync(disk, "");
    truncateSync(disk, 48 * 2 ** 20);
    execFileSync("/usr/sbin/mkfs.ext4", ["-q", disk]);
    await n2.json(["image", "list"]); // creates the built-in image
    const initrd = readdirSync(join(n2.dataDir, "images")).find((name) => name.endsWith(".cpio")) ?? "";
    const kernel = await findKernel("/boot");
    await n2.json(["image", "import", kernel, join(n2.dataDir, "images", initrd), disk, "--name", "ext4"]);
    await n1.json(["vm", "create", "live", "--image", "ext4", "--disk", "48", "--node", "n2", "--wait"]);

    // Without the pause, the guest would use a whole processor for all the time.
    const count = "n=0; while :; do n=$((n + 1)); echo $n >> /mnt/numbers; sleep 0.05; done";
    await inGuest("live", `mount /dev/vda /mnt; setsid sh -c '${count}' >/dev/null 2>&1 &`);
    const before = (await numbersIn("live")).length;
    const { file, frozen, warning } = await n1.json(["vm", "backup", "live", archives]);
    expect({ frozen, warning }).toEqual({ frozen: true, warning: "" });
    const after = (await numbersIn("live")).length;
    expect(after).toBeGreaterThan(before);
    const second = await n1.json(["vm", "backup", "live", archives, "--incremental"]);
    expect(second).toMatchObject({ base: file, frozen: true });

    expect(await n1.json(["snapshot", "create", "live", "now"])).toMatchObject({ frozen: true });
    await n1.json(["vm", "resize", "live", "--disk", "60"]);
    expect(await inGuest("live", "cat /sys/block/vda/size")).toBe(`${60 * 2048}`);

    await n1.json(["vm", "restore", second.file, "--name", "revived", "--node", "n1", "--start", "--wait"]);
    // A mount without the journal shows that the file systems were clean in the backup.
    await inGuest("revived", "mount -o ro,noload /dev/vda /mnt");
    const numbers = await numbersIn("revived");
    expect(numbers.length).toBeGreaterThanOrEqual(after);
    expect(numbers).toEqual(numbers.map((_, place) => place + 1));
  },
  waitMs,
);
