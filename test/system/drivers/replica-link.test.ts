/** What the requests of a guest do to both files of a disk with a replica, with a real QEMU and `qemu-nbd`. */

import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { volumeBlockdev, volumeNode } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { writeKey } from "../../../src/drivers/qemu/links/link-key.ts";
import { linkDirectoryName, LinkNodes } from "../../../src/drivers/qemu/links/link-nodes.ts";
import { NbdProcess } from "../../../src/drivers/qemu/links/nbd-process.ts";
import { skipWithout } from "../../optional-programs.ts";
import { eventually } from "../support/eventually.ts";

const mib = 2 ** 20;
const waitMs = 60_000;

/** Returns both files, which have 16 MiB of data, and a function that runs a command of `qemu-io` on the disk. */
async function linkedDisk() {
  const dir = { path: mkdtempSync(join(tmpdir(), "blixard-link-")) };
  const keeper = join(dir.path, "keeper");
  mkdirSync(keeper);
  const files = [join(dir.path, "disk.raw"), join(keeper, "disk.raw")] as const;
  for (const file of files) writeFileSync(file, Buffer.alloc(16 * mib, 1));
  const machine = "-M none -S -nodefaults -display none -qmp unix:qmp.sock,server=on,wait=off -blockdev".split(" ");
  const disk = JSON.stringify(volumeBlockdev(volumeNode, "disk.raw"));
  const qemu = spawn("qemu-system-x86_64", [...machine, disk], { cwd: dir.path, stdio: "ignore" });
  const server = new NbdProcess(keeper);
  onTestFinished(async () => {
    qemu.kill("SIGKILL");
    await server.end();
    rmSync(dir.path, { recursive: true });
  });
  const client = await eventually(() => QmpClient.connect(dir, "qmp.sock", waitMs, () => {}), waitMs, "QEMU answers");
  const qmp = new Qmp((...call) => client.ask(...call));
  const order = { link: "link", bytes: 16 * mib, host: "127.0.0.1", ports: { first: 7300, last: 7999 } };
  const served = await server.start(order, files[1]);
  await writeKey(join(dir.path, linkDirectoryName), served.key);
  const nodes = new LinkNodes(dir, { pid: qemu.pid!, qmp });
  await nodes.requireSupport();
  await nodes.connect({ ...order, ...served, base: "", since: 1 });
  await nodes.enterQuorum();
  const io = (line: string) => qmp.must("human-monitor-command", { "command-line": `qemu-io ${volumeNode} "${line}"` });
  return { files, io };
}

test("zeros that may unmap free their range in both copies, and the copies stay equal", async (context) => {
  skipWithout(context, "qemu-system-x86_64", "qemu-nbd");
  const { files, io } = await linkedDisk();
  const usedMib = (): number[] => files.map((file) => Math.round((statSync(file).blocks * 512) / mib));
  const expected = Buffer.alloc(16 * mib, 1);

  await io("write -q -z -u 0 8M");
  expected.fill(0, 0, 8 * mib);
  expect(usedMib()).toEqual([8, 8]);

  // Neither zeros that must stay allocated nor a part of a block may differ, and a discard changes neither file.
  for (const line of ["write -q -z 8M 2M", `write -q -z -u ${11 * mib + 512} 1536`, "discard -q 12M 2M", "flush"])
    await io(line);
  expected.fill(0, 8 * mib, 10 * mib).fill(0, 11 * mib + 512, 11 * mib + 2_048);
  expect(files.map((file) => readFileSync(file).equals(expected))).toEqual([true, true]);
  expect(usedMib()).toEqual([8, 8]);
});
