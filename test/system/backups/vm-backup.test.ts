/** VMs are backed up, restored, and imported by another cluster, with their disks (row D6). */

import { createHash, randomBytes } from "node:crypto";
import { execFileSync, spawnSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { keeperTools } from "../../../src/drivers/supervision/guard.ts";
import { findKernel } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { kernelOf } from "../support/kernel-file.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const withoutQemu = missingForQemu();
const waitMs = 180_000;
let cluster: Cluster;
let archives: string;

beforeAll(async () => {
  cluster = await run.cluster(2, steadyVms);
  await cluster.work("--disk", "400GiB");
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
    expectRefusal(await n1.cli(["vm", "backup", archives]), 2, "INVALID_ARGUMENT", /no file or directory is named/);
    expect(readdirSync(archives)).toEqual([]);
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

const hasPerl = spawnSync("perl", ["-e", "1"]).status === 0;
const gib = 2 ** 30;
const bytesRead = (pid: number): number => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);

function textAt(path: string, position: number, length: number): string {
  const file = openSync(path, "r");
  const buffer = Buffer.alloc(length);
  readSync(file, buffer, 0, length, position);
  closeSync(file);
  return buffer.toString();
}

test.skipIf(!hasPerl)("snapshots, clones, backups and moves do not read holes (needs Perl)", async () => {
  const [n1, n2] = cluster.nodes as [TestNode, TestNode];
  await n1.json(["vm", "create", "wide", "--driver", "process", "--disk", "2GiB", "--node", "n2", "--wait"]);
  await inGuest("wide", `printf precious | dd of=disk.raw seek=${gib - 4} bs=1 conv=notrunc 2>/dev/null`);
  await n1.json(["vm", "stop", "wide", "--wait"]);
  const before = bytesRead(n2.pid);
  await n1.json(["snapshot", "create", "wide", "first"]);
  await n1.json(["snapshot", "restore", "wide", "first"]);
  await n1.json(["vm", "clone", "wide", "twin"]);
  const { file } = await n1.json(["vm", "backup", "twin", archives]);
  await n1.json(["vm", "restore", file, "--name", "third", "--node", "n2", "--start", "--wait"]);
  await n1.json(["vm", "migrate", "third", "--to", "n1", "--wait"]);
  expect(bytesRead(n2.pid) - before).toBeLessThan(gib);
  expect(await inGuest("third", `dd if=disk.raw skip=${gib - 4} bs=1 count=8 2>/dev/null`)).toBe("precious");
  await n1.json(["vm", "delete", "wide", "twin", "third", "--wait"]);
});

test.skipIf(missingForQemu() !== null || !hasPerl)(
  "data and holes of a running VM are those of the point in time",
  async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const { vm } = await n1.json(["vm", "create", "thin", "--disk", "8GiB", "--node", "n2", "--wait"]);
    const write = (text: string, mib: number): Promise<string> =>
      inGuest("thin", `printf ${text} | dd of=/dev/vda bs=1M seek=${mib} conv=fsync 2>/dev/null`);
    const files = join(n2.dataDir, "vms", vm.uuid);
    await write("early", 5_000);
    await write("early", 5_015);
    const before = bytesRead(n2.pid);
    await n1.json(["snapshot", "create", "thin", "now"]);
    expect(bytesRead(n2.pid) - before).toBeLessThan(gib);
    expect(textAt(join(files, "snapshots/now.raw"), 5_000 * 2 ** 20, 5)).toBe("early");

    const chunks = await n2.ask(async (client) => {
      const found: string[] = [];
      for await (const { id, nodeId } of client.vm.holdDisk({ name: "thin" })) {
        // A hole takes the place of data, data that of a hole, and other data that of data.
        await inGuest("thin", "dd if=/dev/zero of=/dev/vda bs=1M seek=5000 count=1 conv=fsync 2>/dev/null");
        execFileSync("fallocate", ["--punch-hole", "--offset", "5000MiB", "--length", "1MiB", join(files, "disk.raw")]);
        await write("later", 5_010);
        await write("later", 5_015);
        for await (const piece of client.vm.readHeldDisk({ id, nodeId, first: 4_990, hashes: Buffer.alloc(32 * 32) }))
          if (piece.kind === "chunk") found.push(`${piece.place} ${piece.data.subarray(0, 5).toString()}`);
        break;
      }
      return found;
    });
    expect(chunks).toEqual(["5000 early", "5015 early"]);
    await n1.json(["vm", "delete", "thin", "--wait"]);
  },
);

test.skipIf(missingForQemu("qemu-nbd") !== null)(
  "a resize and a live migration during a backup name it, and succeed after it",
  async () => {
    const [n1] = cluster.nodes as [TestNode];
    await n1.json(["vm", "create", "busy", "--disk", "8", "--replicas", "2", "--node", "n2", "--wait"]);
    const job = "backup or clone by a local administrator";
    const migrate = ["vm", "migrate", "busy", "--to", "n1", "--live", "--wait"];
    await n1.ask(async (client) => {
      for await (const _ of client.vm.holdDisk({ name: "busy" })) {
        const resized = await n1.cli(["vm", "resize", "busy", "--disk", "16"]);
        expect(resized.stderr).toMatch(new RegExp(`new size at the latest when VM busy starts again: .*${job}`));
        const { stdout } = await n1.cli(["vm", "status", "busy"]);
        expect(stdout).toContain(`change of the disks, waiting for the ${job}`);
        const refused = await n1.cli(migrate);
        expect(refused.stderr).toContain(`VM busy is busy with another job: ${job}`);
        expect(refused.stderr).toContain("CONFLICT");
        break;
      }
    });
    const sectors = async (): Promise<number> => Number(await inGuest("busy", "cat /sys/block/vda/size"));
    await eventually(async () => (await sectors()) === 32_768, waitMs, "the guest has its new size");
    await n1.json(migrate);
    await n1.json(["vm", "delete", "busy", "--wait"]);
  },
);

test("--timeout ends commands that copy disks or follow output, and with them the work of the worker", async () => {
  const { nodes } = await run.cluster(2, steadyVms);
  const [n1, n2] = nodes as [TestNode, TestNode];
  // The search for holes fails, so this worker reads them all, which takes minutes.
  const bin = join(run.directory, "bin");
  mkdirSync(bin);
  const blindPerl = `#!/bin/sh\n[ "$1" = -e ] && exit 1\nexec ${keeperTools().perl} "$@"\n`;
  writeFileSync(join(bin, "perl"), blindPerl, { mode: 0o755 });
  n2.launchOptions = { ...n2.launchOptions, environment: { PATH: `${bin}:${process.env["PATH"]}` } };
  await n2.restart();
  await n2.json(["worker", "register", "--disk", "8000GiB"]);
  const { vm } = await n1.json(["vm", "create", "vast", "--driver", "process", "--disk", "2000GiB", "--wait"]);
  await n1.json(["vm", "stop", "vast", "--wait"]);
  const file = join(run.directory, "vast.vmbackup");
  const commands = [
    ["snapshot", "create", "vast", "one"],
    ["vm", "backup", "vast", file],
    ["vm", "clone", "vast", "twin"],
    ["vm", "logs", "vast", "--follow"],
    ["events", "--follow"],
  ];
  const outcomes = await Promise.all(commands.map((command) => n1.cli([...command, "--timeout", "2s"])));
  for (const { status, stderr } of outcomes)
    expect({ status, stderr }).toEqual({
      status: 5,
      stderr: expect.stringMatching(/longer than the 2 s of --timeout/),
    });
  const vms = join(n2.dataDir, "vms");
  const parts = (): readonly string[] =>
    readdirSync(vms, { recursive: true, encoding: "utf8" }).filter((path) => /snapshots\/|\.part/.test(path));
  await eventually(() => parts().length === 0 && readdirSync(vms).join() === vm.uuid, waitMs, "no copy remains");
  expect(existsSync(file)).toBe(false);

  // Without a quorum, the command gives up like any request, also without the flag.
  await n2.kill9();
  const { status, stderr } = await n1.cli(["snapshot", "create", "vast", "two"]);
  expect({ status, stderr }).toEqual({
    status: expect.toBeOneOf([4, 5]),
    stderr: expect.stringMatching(/leader|quorum/),
  });
});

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
    expect(numbers).toEqual(numbers.map((_, index) => index + 1));
  },
  waitMs,
);

test("VMs whose images have died with their machine are exported, and start in another cluster", async ({ skip }) => {
  skip(withoutQemu !== null, withoutQemu ?? "");
  const own = await run.cluster(3, steadyVms);
  await own.work();
  const [n1, , n3] = own.nodes as [TestNode, TestNode, TestNode];
  const disk = join(run.directory, "os.raw");
  // A boot sector that prints a line with "!" on the serial port.
  const sector = Buffer.from("baf803b00aeeb021eeb00aeef4ebfd".padEnd(1_020, "0") + "55aa", "hex");
  writeFileSync(disk, Buffer.concat([sector], 2 ** 20));
  await n3.json(["image", "import", disk, "--name", "os", "--memory", "16", "--ready", "!"]);
  await n3.json(["image", "list"]); // creates the built-in image
  const initrd = readdirSync(join(n3.dataDir, "images")).find((name) => name.endsWith(".cpio")) ?? "";
  const files = [await findKernel("/boot"), join(n3.dataDir, "images", initrd), disk];
  await n3.json(["image", "import", ...files, "--name", "direct"]);
  for (const name of ["os", "direct"]) {
    await n3.json(["vm", "create", name, "--image", name, "--disk", "2", "--offline", "--node", n3.name, "--wait"]);
    await n3.json(["vm", "stop", name, "--force", "--wait"]);
    await n3.json(["vm", "migrate", name, "--to", n1.name, "--wait"]);
  }
  const holders = async () => (await n1.json(["image", "list"])).images.find(({ name }: Json) => name === "direct");
  await eventually(async () => (await holders()).holders.length === 2, 30_000, "the kernel has followed its VM");
  await n3.kill9();
  await own.leader();
  // The two images have the same disk, and it has come with the kernel.
  rmSync(join(n1.dataDir, "images/blobs", createHash("sha256").update(readFileSync(disk)).digest("hex")));

  const other = await run.cluster(1, steadyVms);
  await other.work();
  for (const name of ["os", "direct"]) {
    const file = join(run.directory, `${name}.vm`);
    expect((await n1.json(["vm", "export", name, file])).warning).toContain(`lacks the disk of the image ${name}`);
    const { stderr } = succeeded(await other.any.cli(["vm", "import", file, "--start", "--wait"]));
    expect(stderr).toMatch(new RegExp(`left out the .*image ${name}, which the backup lacks`));
    expect(await other.vm(name)).toMatchObject({ observed: "running" });
  }
  await n1.json([
    "vm",
    "import",
    join(run.directory, "os.vm"),
    "--name",
    "back",
    "--node",
    n1.name,
    "--start",
    "--wait",
  ]);
});
