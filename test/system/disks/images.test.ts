/**
 * Images, identified by the hash of their content: import, transfer between nodes, boot, damage and removal (rows V1,
 * O1).
 */

import { execFileSync, spawnSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { existsSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { isoImage } from "../../../src/drivers/images/iso-image.ts";
import { bootDisk, bootIso, deafLoader } from "../support/boot-disk.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { kernelOf } from "../support/kernel-file.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;
const bootMs = 180_000;
const reason = missingForQemu("qemu-img");

const hashOf = (content: Buffer): string => createHash("sha256").update(content).digest("hex");
const blobOf = (node: TestNode, content: Buffer): string => join(node.dataDir, "images/blobs", hashOf(content));
const blobsOf = (node: TestNode): readonly string[] =>
  existsSync(join(node.dataDir, "images/blobs")) ? readdirSync(join(node.dataDir, "images/blobs")).sort() : [];

function flipBit(path: string): void {
  const content = readFileSync(path);
  content[content.length >> 1]! ^= 1;
  writeFileSync(path, content);
}

function write(name: string, content: Buffer): string {
  const path = join(run.directory, name);
  writeFileSync(path, content);
  return path;
}

beforeAll(async () => {
  cluster = await run.cluster(2, steadyVms);
  await cluster.work();
});

test("an imported image is fetched, verified and repaired by other nodes, and removed from all", async () => {
  const [n1, n2] = cluster.nodes as [TestNode, TestNode];
  const kernel = kernelOf(randomBytes(3_000_000));
  const initrd = randomBytes(10);
  const disk = randomBytes(700_000);
  const files = [write("kernel", kernel), write("initrd", initrd), write("disk", disk)];
  const all = [kernel, initrd, disk].map(hashOf).sort();

  const imported = succeeded(
    await n1.cli(["image", "import", ...files, "--name", "data", "--cmdline", "a b", "--memory", "256", "--json"]),
  );
  expect(imported.stderr).toMatch(/sending kernel .*: all of 2.9 MiB is there/);
  expect(blobsOf(n1)).toEqual(all);
  expect(statSync(blobOf(n1, kernel)).mode & 0o777).toBe(0o600);
  expect(
    await n1.json(["image", "import", ...files, "--name", "data", "--cmdline", "a b", "--memory", "256"]),
  ).toMatchObject({ changed: false });
  expectRefusal(
    await n1.cli(["image", "import", ...files, "--name", "data"]),
    6,
    "ALREADY_EXISTS",
    /another image named data, with the content sha256/,
  );
  expectRefusal(await n1.cli(["image", "import", ...files, "--name", "default"]), 6, "ALREADY_EXISTS", /built in/);
  expectRefusal(
    await n1.cli(["image", "import", write("empty", Buffer.alloc(0)), files[1]!, "--name", "x"]),
    2,
    "INVALID_ARGUMENT",
    /empty/,
  );
  const inspected = await n2.json(["image", "inspect", "data", "--consistent"]);
  expect(inspected).toMatchObject({
    digest: imported.json.digest,
    bytes: 3_700_010,
    holders: [{ name: "n1" }],
    manifest: { cmdline: "a b", memoryMib: 256 },
  });

  expect(await n1.json(["image", "pull", "data", "--node", "n2"])).toMatchObject({
    digest: imported.json.digest,
    nodeId: n2.id,
  });
  expect(blobsOf(n2)).toEqual(all);
  expect((await n1.json(["image", "list", "--consistent"])).images).toMatchObject([
    { name: "default", builtIn: true },
    {
      name: "data",
      holders: expect.arrayContaining([
        { id: n1.id, name: "n1" },
        { id: n2.id, name: "n2" },
      ]),
    },
  ]);

  flipBit(blobOf(n2, kernel));
  rmSync(blobOf(n2, disk));
  await n1.json(["image", "pull", "data", "--node", "n2"]);
  expect(readFileSync(blobOf(n2, kernel)).equals(kernel)).toBe(true);
  expect(readFileSync(blobOf(n2, disk)).equals(disk)).toBe(true);

  flipBit(blobOf(n1, kernel));
  flipBit(blobOf(n2, kernel));
  expectRefusal(
    await n2.cli(["image", "pull", "data"]),
    1,
    "IMAGE_DAMAGED",
    new RegExp(`kernel of the image data \\(sha256:${hashOf(kernel)}\\) is damaged on this node, and .*damaged`),
  );
  expect(readdirSync(join(n2.dataDir, "images/partial"))).toEqual([]);
  expect((await n1.json(["image", "inspect", "data", "--consistent"])).holders).toEqual([{ id: n1.id, name: "n1" }]);
  expectRefusal(await n1.cli(["image", "import", ...files, "--name", "other"]), 6, "WRONG_STATE", /kernel .* damaged/);
  expect(await n1.json(["image", "import", ...files, "--name", "other"])).toMatchObject({ changed: true });
  await n1.json(["image", "remove", "other"]);

  await n1.json(["image", "remove", "data"]);
  expectRefusal(await n1.cli(["image", "inspect", "data", "--consistent"]), 3, "NOT_FOUND");
  // Recently imported files are kept in case they are imported again. Fetched files are deleted at once.
  await eventually(() => blobsOf(n2).length === 0, 60_000, "the content is gone from n2");
  expect(succeeded(await n1.cli(["events", "--kind", "image"])).stdout).toMatch(/imported[^]*held[^]*lost[^]*removed/);
});

test.skipIf(reason !== null)("a VM without --memory gets what its image needs, also from `apply`", async () => {
  const [n1, n2] = cluster.nodes as [TestNode, TestNode];
  const disk = write("needs.raw", bootDisk("needs"));
  const images = { large: ["--memory", "300"], tiny: ["--memory", "32"], unstated: [] };
  for (const [name, flags] of Object.entries(images))
    await n1.json(["image", "import", disk, "--name", name, ...flags]);
  const file = write("needs.yaml", Buffer.from("vms:\n  filed: { image: large, start: false }\n"));
  await n2.json(["apply", file]);
  for (const name of Object.keys(images)) await n2.json(["vm", "create", name, "--image", name, "--no-start"]);
  const { vms } = await n2.json(["vm", "list", "--consistent"]);
  expect(vms).toMatchObject([
    { name: "filed", memoryMib: 300 },
    { name: "large", memoryMib: 300 },
    { name: "tiny", memoryMib: 128 },
    { name: "unstated", memoryMib: 512 },
  ]);

  // A VM keeps its version of the image, and so its memory.
  await n1.json(["image", "import", disk, "--name", "large", "--memory", "400", "--new-version"]);
  expect((await n2.json(["apply", file])).changes).toMatchObject([{ action: "none" }]);

  await n1.json(["vm", "delete", "filed", ...Object.keys(images), "--wait"]);
  for (const { name, builtIn } of (await n1.json(["image", "list", "--consistent"])).images)
    if (!builtIn) await n1.json(["image", "remove", name]);
});

test.skipIf(reason !== null)(
  "a VM boots from a qcow2 disk, gets its size, and is up when it asks for a login",
  async () => {
    const [n1] = cluster.nodes as [TestNode];
    const disk = write("boot.raw", bootDisk("\r\ncloud login: ", 3 * 1024 * 1024, deafLoader));
    execFileSync("qemu-img", ["convert", "-O", "qcow2", "-c", disk, `${disk}.qcow2`]);
    await n1.json(["image", "import", `${disk}.qcow2`, "--name", "cloud"]);
    const waits = ["--wait", "--timeout", `${bootMs}ms`];
    await n1.json(["vm", "create", "cloud", "--image", "cloud", "--hostname", "db", ...waits]);
    const { diskMib, hostname, bootDeadlineMs, ownerId } = await cluster.vm("cloud");
    expect([diskMib, hostname, bootDeadlineMs]).toEqual([3, "db", 300_000]);
    const { dataDir } = cluster.node(ownerId);
    const [uuid] = readdirSync(join(dataDir, "vms"));
    expect(readFileSync(join(dataDir, "vms", uuid!, "seed.iso"), "latin1")).toContain('local-hostname: "db"\n');
    // A machine like a PC gets disks, and larger ones, while it runs.
    const volume = ["volume", "create", "cloud", "data", "--size", "1"];
    expect(await n1.json(volume)).toMatchObject({ waitsForRestart: false, waitsFor: null });
    const larger = ["vm", "set", "cloud", "--volume", "data", "--disk", "2"];
    expect(await n1.json(larger)).toMatchObject({ diskMib: 5, nextStart: [] });
    // Such a machine may reboot, but not when it is to stop. Its BIOS answers ctrl-alt-del only, by a reboot.
    const askedMs = performance.now();
    // The end of the wait does not shorten the time of the guest.
    expect((await n1.cli(["vm", "stop", "cloud", "--grace", "30s", "--wait", "--timeout", "3s"])).status).toBe(5);
    await n1.json(["vm", "wait", "cloud", "--for", "stopped", "--timeout", "60s"]);
    expect(performance.now() - askedMs, "the keys come after two thirds of the time").toBeGreaterThan(20_000);
    expect((await cluster.vm("cloud")).exit).toMatchObject({ how: "host-stop" });
    await n1.json(["vm", "delete", "cloud", "--wait"]);
  },
);

test.skipIf(reason !== null)("a VM boots from an ISO image, which is removed when its disk has a system", async () => {
  const [n1] = cluster.nodes as [TestNode];
  await n1.json(["image", "import", write("setup.iso", bootIso("from the CD ")), "--name", "setup"]);
  await n1.json(["vm", "create", "box", "--image", "setup", "--disk", "1", "--node", "n1", "--wait"]);
  const { uuid } = await cluster.vm("box");
  const directory = join(n1.dataDir, "vms", uuid);
  const hasWritten = (text: string) => () => readFileSync(join(directory, "console.log"), "latin1").includes(text);
  await eventually(hasWritten("from the CD"), bootMs, "the ISO image boots");
  expectRefusal(await n1.cli(["vm", "set", "box", "--eject"]), 6, "WRONG_STATE", /can be removed when it has stopped/);
  await n1.json(["vm", "stop", "box", "--force", "--wait"]);
  writeFileSync(join(directory, "disk.raw"), bootDisk("from the disk "));
  await n1.json(["vm", "set", "box", "--eject"]);
  await n1.json(["image", "remove", "setup"]);
  await n1.json(["vm", "start", "box", "--wait"]);
  await eventually(hasWritten("from the disk"), bootMs, "the disk boots");
  await n1.json(["vm", "delete", "box", "--wait"]);
});

test.skipIf(reason !== null)(
  "an ISO image without a boot record is imported, and is the second CD of a VM",
  async () => {
    const [n1] = cluster.nodes as [TestNode];
    const drivers = isoImage("drivers", [{ name: "viostor.inf", content: Buffer.from("[Version]") }]);
    const { stderr } = succeeded(await n1.cli(["image", "import", write("drivers.iso", drivers), "--name", "drivers"]));
    expect(stderr).toContain("no VM can boot from drivers, which has no boot record; insert it with --cdrom drivers");
    await n1.json(["image", "import", write("windows.iso", bootIso("setup ")), "--name", "windows"]);
    const cds = ["--image", "windows", "--cdrom", "drivers"];
    await n1.json(["vm", "create", "win", ...cds, "--disk", "1", "--node", "n1", "--wait"]);
    const { pid } = await cluster.vmWithPid("win");
    // `ls` also fails if QEMU closes any other file meanwhile.
    const openFiles = (): string => spawnSync("ls", ["-l", `/proc/${pid}/fd`], { encoding: "utf8" }).stdout;
    await eventually(() => openFiles().includes(blobOf(n1, drivers)), 60_000, "QEMU has opened the CD");
    await n1.json(["vm", "stop", "win", "--force", "--wait"]);
    await n1.json(["vm", "delete", "win", "--wait"]);
    for (const name of ["drivers", "windows"]) await n1.json(["image", "remove", name]);
  },
);

test.skipIf(reason !== null)("a VM of libvirt comes with its disks, and boots", async () => {
  const [n1] = cluster.nodes as [TestNode];
  const data = randomBytes(1_500_000);
  execFileSync("qemu-img", ["convert", "-O", "qcow2", write("root.raw", bootDisk("from libvirt ")), "system.qcow2"], {
    cwd: run.directory,
  });
  write("data.img", data);
  const disk = (device: string, type: string, file: string): string =>
    `<disk type='file'><driver type='${type}'/><source file='${file}'/><target dev='${device}' bus='virtio'/></disk>`;
  const devices = disk("vda", "qcow2", "/gone/system.qcow2") + disk("vdb", "raw", "data.img");
  const settings = "<name>Old_Web</name><memory unit='MiB'>96</memory><vcpu>1</vcpu><os><type>hvm</type></os>";
  const file = write(
    "web.xml",
    Buffer.from(`<domain type='kvm'>${settings}<devices>${devices}<sound/></devices></domain>`),
  );
  const omitted = { line: 1, what: "<sound>" };
  const plan = await n1.json(["vm", "import", file, "--dry-run"]);
  const listed = [{ what: "name Old_Web" }, omitted, { what: "other settings" }];
  expect(plan).toMatchObject({ vm: { name: "old-web", cpus: 1 }, omitted: listed });
  expectRefusal(await n1.cli(["vm", "status", "old-web", "--consistent"]), 3, "NOT_FOUND");
  const imported = succeeded(await n1.cli(["vm", "import", file, "--node", "n2", "--start", "--wait", "--json"]));
  expect(imported.stderr).toContain("not carried over: line 1: <sound>");
  const { uuid, ownerId, diskMib } = await cluster.vm("old-web");
  const directory = join(cluster.node(ownerId).dataDir, "vms", uuid);
  expect(diskMib).toBe(3);
  const written = readFileSync(join(directory, "disk.raw"));
  expect(written.subarray(1024 * 1024, 1024 * 1024 + data.length).equals(data)).toBe(true);
  const text = (): string => readFileSync(join(directory, "console.log"), "latin1");
  await eventually(() => text().includes("from libvirt"), bootMs, "the imported disk boots");
  await n1.json(["vm", "delete", "old-web", "--wait"]);
});

test.skipIf(reason !== null)(
  "a worker fetches an imported image and boots a VM with its kernel arguments, disk and ready marker",
  async () => {
    const [n1, n2] = cluster.nodes as [TestNode, TestNode];
    const made = (await n1.json(["image", "list"])).images[0];
    expect(made).toMatchObject({ name: "default", digest: expect.stringMatching(/^[0-9a-f]{64}$/) });
    const cache = join(n1.dataDir, "images");
    const initrd = join(
      cache,
      readdirSync(cache).find((name) => name.startsWith("default-"))!,
    );
    const kernel = `/boot/${readdirSync("/boot").find((name) => name.startsWith("vmlinuz-") && hashOf(readFileSync(`/boot/${name}`)) === made.manifest.kernel.sha256)}`;
    const disk = write("root.raw", Buffer.concat([Buffer.from("written by the test\n"), Buffer.alloc(2_000_000)]));

    const { digest } = await n1.json([
      "image",
      "import",
      kernel,
      initrd,
      disk,
      "--name",
      "own",
      "--cmdline",
      "blixard.told=yes",
      "--memory",
      "96",
      "--ready",
      "blixard-guest: re",
    ]);
    expectRefusal(
      await n1.cli(["vm", "create", "small", "--image", "own", "--memory", "80"]),
      2,
      "INVALID_ARGUMENT",
      /96 MiB/,
    );
    expectRefusal(
      await n1.cli(["vm", "create", "small", "--image", `own@sha256:${"0".repeat(64)}`]),
      6,
      "CONFLICT",
      /own is sha256/,
    );
    expectRefusal(await n1.cli(["vm", "create", "small", "--image", "missing"]), 3, "NOT_FOUND", /no image missing/);
    await n1.json([
      "vm",
      "create",
      "booted",
      "--image",
      `own@sha256:${digest}`,
      "--node",
      "n2",
      "--wait",
      "--timeout",
      `${bootMs}ms`,
    ]);
    expect(await cluster.vm("booted")).toMatchObject({ ownerId: n2.id, diskMib: 2, image: "own", imageDigest: digest });
    expect((await n1.json(["image", "inspect", "own", "--consistent"])).holders).toHaveLength(2);
    expect(succeeded(await n1.cli(["vm", "exec", "booted", "--", "cat", "/proc/cmdline"])).stdout).toContain(
      " blixard.told=yes",
    );
    expect(succeeded(await n1.cli(["vm", "exec", "booted", "--", "head", "-n", "1", "/dev/vda"])).stdout).toBe(
      "written by the test\n",
    );
    expectRefusal(await n1.cli(["image", "remove", "own"]), 6, "WRONG_STATE", /used by booted/);

    await n1.json(["vm", "stop", "booted", "--force", "--wait"]);
    for (const node of [n1, n2]) flipBit(join(node.dataDir, "images/blobs", made.manifest.initrd.sha256));
    expectRefusal(
      await n1.cli(["vm", "start", "booted", "--wait"]),
      1,
      "DRIVER_FAILED",
      /initrd of the image own \(sha256:[0-9a-f]{64}\) is damaged/,
    );
    await n1.json(["image", "remove", "own", "--force"]);
    await n1.json(["vm", "delete", "booted", "--wait"]);
  },
  bootMs * 2,
);
