/**
 * Counts what a scheduled backup reads after 1 % of a disk full of random data has changed:
 * `npm run bench -- backup --mib 4096`. The changes are extents of one size at random places. Fails if the backup after
 * those of 1 MiB reads more than 5 % of the disk, or as much from the target.
 */

import { createCipheriv, randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { Chance } from "../src/sim/world/chance.ts";
import { Cluster } from "../test/system/support/cluster.ts";
import { hasDirectVolume } from "../test/system/support/direct-files.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { importLoader, mib, withTestMonitor, WrittenVm } from "../test/system/support/written-vm.ts";

const { values } = parseArgs({
  options: { mib: { type: "string", default: "4096" }, directory: { type: "string", default: tmpdir() } },
});
const diskMib = Number(values.mib);
const goalPercent = 5;
const directory = fs.realpathSync(fs.mkdtempSync(join(values.directory, "blixard-bench-")));
const lastWill = guardProcessesIn(directory);
const chance = new Chance(1);

/** The first MiB keeps the boot loader. */
function fill(path: string): void {
  const noise = createCipheriv("aes-128-ctr", randomBytes(16), randomBytes(16));
  const file = fs.openSync(path, "r+");
  const zeros = Buffer.alloc(mib);
  for (let at = 1; at < diskMib; at += 1) fs.writeSync(file, noise.update(zeros), 0, mib, at * mib);
  fs.closeSync(file);
}

async function change(vm: WrittenVm, extentBytes: number): Promise<void> {
  const source = join(directory, "extent");
  fs.writeFileSync(source, randomBytes(extentBytes));
  const commands = Array.from({ length: Math.round((diskMib * mib) / 100 / extentBytes) }, () => {
    const position = mib + 4_096 * chance.below(((diskMib - 1) * mib - extentBytes) / 4_096);
    return `write -s ${source} ${position} ${extentBytes}`;
  });
  await vm.io(commands);
  // The monitor does not report a command that has failed.
  const file = fs.openSync(await vm.diskPath(), "r");
  const last = Buffer.alloc(extentBytes);
  fs.readSync(file, last, 0, extentBytes, Number(commands.at(-1)?.split(" ")[3]));
  fs.closeSync(file);
  if (!last.equals(fs.readFileSync(source))) throw new Error("QEMU has not written the changes");
}

/** Prints a row. Returns the largest share of the disk's size that was read, in percent. */
async function measure(cluster: Cluster, vm: WrittenVm, what: string): Promise<number> {
  const pid = (await vm.qemuPid()) ?? 0;
  // `rchar` lacks what io_uring reads, and `read_bytes` what the page cache has.
  const counter = hasDirectVolume(pid) ? /read_bytes: (\d+)/ : /rchar: (\d+)/;
  const readByQemu = (): number => Number(counter.exec(fs.readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);
  const before = readByQemu();
  const [{ lastAttempt, lastGood }] = (await cluster.any.json(["backup", "run", "nightly", "--wait"])).backups;
  const read: number[] = [lastAttempt.diskReadBytes, readByQemu() - before, lastAttempt.targetReadBytes];
  const percentOf = (bytes: number): number => (100 * bytes) / (diskMib * mib);
  const cells = [...read, lastGood.bytes].map(
    (bytes) => `${Math.round(bytes / mib)} MiB, ${percentOf(bytes).toFixed(1)} %`,
  );
  console.log(`| ${what} | ${cells.join(" | ")} |`);
  return percentOf(Math.max(...read));
}

try {
  const cluster = await new Cluster(directory).form(1, withTestMonitor(directory));
  const node = cluster.any;
  await cluster.work();
  await importLoader(node, directory);
  const vm = await WrittenVm.create(cluster, "db", diskMib);
  await node.json(["vm", "stop", "db", "--force", "--wait"]);
  fill(await vm.diskPath());
  await node.json(["vm", "start", "db", "--wait"]);
  const at = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
  const settings = ["--vms", "db", "--at", at, "--zone", "UTC", "--to", directory, "--local", "--encrypt"];
  await node.json(["backup", "schedule", "nightly", ...settings]);
  console.log(
    "| backup | read of the disk | read by QEMU (`/proc`) | read from the target | written |\n|---|---:|---:|---:|---:|",
  );
  await measure(cluster, vm, "full");
  await change(vm, mib);
  if ((await measure(cluster, vm, "1 % changed, in extents of 1 MiB")) > goalPercent) process.exitCode = 1;
  await change(vm, mib / 16);
  await measure(cluster, vm, "1 % changed, in extents of 64 KiB");
} finally {
  await endProcessesIn(directory);
  lastWill();
  fs.rmSync(directory, { recursive: true, force: true });
}
