/**
 * The disk of a guest on Ceph beside that of a plain QEMU on the same image: `npm run bench -- ceph --rounds 9`. Both
 * guests are microVMs, and do the same work in turn. That of blixard has two disks, so it has all its block nodes.
 */

import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { GuestAgent } from "../src/drivers/guests/guest-agent.ts";
import { argumentsOf, OpenedImage } from "../test/system/support/ceph-vm.ts";
import { TestCeph } from "../test/system/support/ceph.ts";
import { Cluster, steadyVms } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { guardProcessesIn, removeWithProcesses } from "../test/system/support/own-processes.ts";
import { succeeded } from "../test/system/support/program.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "9" } } });
const waitMs = 300_000;
/** The benchmark fails if blixard is slower in any row. */
const goal = 0.95;
const log = (line: string): void => void process.stdout.write(`${line}\n`);

/** The first disk of blixard's guest is the beginning of the image. */
const device = "$(for d in /sys/block/vd*; do [ $(cat $d/serial) = root ] && echo /dev/${d##*/}; done; :)";
const write = "dd if=/dev/zero of=$disk oflag=direct";
const read = "dd if=$disk of=/dev/null iflag=direct";
const works: Readonly<Record<string, string>> = {
  "64 writes of 1 MiB": `${write} bs=1M count=64 conv=fsync`,
  "500 writes of 4 KiB": `${write} bs=4k count=500 conv=fsync`,
  "256 reads of 1 MiB": `for n in 1 2 3 4; do ${read} bs=1M count=64; done`,
  "2,000 reads of 4 KiB": `${read} bs=4k count=2000`,
};

/** Runs a script in a guest, and returns its output. */
type Guest = (script: string) => Promise<string>;

/** The first request takes the lock of the image from the other guest, so it is not measured. */
async function secondsOf(guest: Guest, work: string): Promise<number> {
  const timed = `read a x </proc/uptime; ${work}; read b x </proc/uptime`;
  const printed = await guest(`disk=${device}; { ${write} bs=4k count=1; ${timed}; } 2>/dev/null; echo $a $b`);
  const [from = NaN, to = NaN] = printed.split(" ").map(Number);
  return to - from;
}

/** Starts the machine of the QEMU with this pid once more, with the image as its only drive. */
async function startPlain(pid: number, ceph: TestCeph, path: string): Promise<Guest> {
  const argv = argumentsOf(pid);
  const valueOf = (option: string): string => argv[argv.indexOf(option) + 1] ?? "";
  const file = (option: string): string => realpathSync(valueOf(option).replace("/proc/self/", `/proc/${pid}/`));
  const drive = `rbd:${new OpenedImage(ceph, pid).spec}:conf=${ceph.adminConfigFile}`;
  // prettier-ignore
  const args = [
    ...["-M", "-cpu", "-m", "-append"].flatMap((option) => [option, valueOf(option)]),
    "-kernel", file("-kernel"), "-initrd", file("-initrd"),
    "-nodefaults", "-nographic", "-serial", "file:console.log", "-device", "virtio-serial-device",
    "-chardev", "socket,id=agent,path=agent.sock,server=on,wait=off",
    "-device", "virtserialport,chardev=agent,name=blixard.agent.0",
    "-drive", `id=disk,if=none,format=raw,cache=none,file=${drive}`,
    "-device", "virtio-blk-device,drive=disk,serial=root",
  ];
  mkdirSync(path);
  spawn("qemu-system-x86_64", args, { cwd: path, stdio: ["ignore", "ignore", "inherit"] });
  const isReady = (): boolean => readFileSync(join(path, "console.log"), "utf8").includes("blixard-guest: ready");
  await eventually(isReady, waitMs, "the plain guest is ready");
  const agent = new GuestAgent("plain", { path });
  return async (script) => {
    let printed = "";
    for await (const output of agent.run(["sh", "-ec", script], AbortSignal.timeout(waitMs)))
      if (output.kind === "stdout") printed += String(output.data);
    return printed;
  };
}

async function compare(own: Guest, plain: Guest): Promise<void> {
  log("| work | blixard | plain QEMU | speed beside plain QEMU | its quartiles |");
  for (const [title, work] of Object.entries(works)) {
    const seconds = new Map<Guest, number[]>([own, plain].map((guest) => [guest, []]));
    await secondsOf(plain, work); // allocates the objects
    // Every other round runs backwards, so that neither guest always follows the other.
    for (let round = 0; round < Number(values.rounds); round++)
      for (const guest of round % 2 === 0 ? [own, plain] : [plain, own])
        seconds.get(guest)?.push(await secondsOf(guest, work));
    const [mine = [], theirs = []] = seconds.values();
    const speeds = mine.map((one, round) => (theirs[round] ?? NaN) / one).sort((a, b) => a - b);
    const quarter = Math.floor(speeds.length / 4);
    const quartiles = [speeds[quarter], speeds.at(-1 - quarter)].map((speed) => speed?.toFixed(2)).join(" to ");
    const times = [mine, theirs].map((all) => `${median(all).toFixed(2)} s`).join(" | ");
    log(`| ${title} | ${times} | ${median(speeds).toFixed(2)} | ${quartiles} |`);
    if (!(median(speeds) >= goal)) process.exitCode = 1;
  }
}

const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-bench-ceph-")));
const lastWill = guardProcessesIn(directory);
const ceph = await TestCeph.start();
try {
  const cluster = await new Cluster(directory).form(1, steadyVms);
  const give = (line: string): Promise<unknown> => cluster.any.json(line.split(" "));
  await cluster.work();
  await cluster.any.json(["pool", "add", "big", ...ceph.flags]);
  await give("vm create own --disk 64 --storage big --offline --boot-deadline 5m --wait");
  await give("volume create own data --size 1");
  await give("vm restart own --wait");
  const own: Guest = async (script) =>
    succeeded(await cluster.any.cli(["vm", "exec", "own", "--timeout", "5m", "--", "sh", "-ec", script])).stdout;
  await compare(own, await startPlain((await cluster.vmWithPid("own")).pid, ceph, join(directory, "plain")));
} finally {
  await removeWithProcesses(directory);
  await ceph.end();
  lastWill();
}
