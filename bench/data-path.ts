/**
 * The block nodes of a VM beside those of Proxmox VE, without a guest: `npm run bench:data-path -- --rounds 5`.
 * `qemu-img bench` runs the block layer of QEMU. An I/O thread needs a device, so an NBD export stands in for that.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";

import { frontOf, rangeOf, volumeBlockdev, volumeNode } from "../src/vm/qemu/qemu-arguments.ts";
import { eventually } from "../test/system/eventually.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "5" }, directory: { type: "string", default: "/var/tmp" } },
});
const directory = mkdtempSync(join(values.directory, "blixard-bench-data-path-"));
const diskMib = 256;
const servers: ChildProcess[] = [];

/** The step is a prime number of blocks, so that requests are not merged. */
const scattered = ["-s", "4k", "-S", `${4_096 * 1_021}`];
const works = {
  "4 KiB writes, 32 at once": ["-w", ...scattered, "-d", "32", "-c", "8192", "--flush-interval", "4096"],
  "4 KiB writes, each flushed": ["-w", ...scattered, "-d", "1", "-c", "300", "--flush-interval", "1"],
  "1 MiB writes": ["-w", "-s", "1M", "-d", "4", "-c", "128", "--flush-interval", "128"],
  "4 KiB reads, 32 at once": [...scattered, "-d", "32", "-c", "16384"],
};

const [uring, direct] = [{ aio: "io_uring" }, { cache: { direct: true } }];
const disk = volumeBlockdev(volumeNode, join(directory, "disk.raw")) as { readonly file: object };
const fileWith = (options: object): object => ({ ...disk.file, ...options, locking: "off" });
const nbd = (name: string, more = {}): object => ({
  driver: "nbd",
  server: { type: "unix", path: join(directory, name) },
  ...more,
});
const above = (file: object): object => ({
  ...rangeOf({ offsetMib: 0, diskMib }),
  file: { ...frontOf(""), file: { ...disk, file } },
});
const single = (options: object): object => above(fileWith(options));
const linked = (options: object): object =>
  above({ driver: "quorum", "vote-threshold": 2, "read-pattern": "fifo", children: [fileWith(options), nbd("copy")] });

/** The first row of a table is its baseline. */
const tables: readonly Readonly<Record<string, object>>[] = [
  {
    "Proxmox VE: io_uring, direct": { driver: "raw", file: fileWith({ ...uring, ...direct }) },
    "one copy": single({}),
    "one copy, io_uring": single(uring),
    "one copy, direct": single(direct),
    "one copy, io_uring, direct": single({ ...uring, ...direct }),
  },
  {
    "two copies, without TLS": linked({}),
    "two copies, io_uring": linked(uring),
    "two copies, direct": linked(direct),
    "two copies, io_uring, direct": linked({ ...uring, ...direct }),
  },
  { "export, main loop": nbd("main", { export: "disk" }), "export, I/O thread": nbd("thread", { export: "disk" }) },
];

const exportOptions: Readonly<Record<string, string>> = { main: "", thread: ",iothread=thread,fixed-iothread=on" };

function serve(socket: string, program: string, args: readonly string[]): Promise<unknown> {
  servers.push(spawn(program, args, { cwd: directory, stdio: "ignore" }));
  return eventually(() => existsSync(join(directory, socket)), 30_000, `${program} listens`);
}

function serveExport(socket: string, thread: string): Promise<unknown> {
  // prettier-ignore
  return serve(socket, "qemu-storage-daemon", [
    "--object", "iothread,id=thread", "--blockdev", JSON.stringify(single({})),
    "--nbd-server", `addr.type=unix,addr.path=${socket}`,
    "--export", `nbd,id=disk,name=disk,node-name=range-0,writable=on${thread}`,
  ]);
}

/** NaN: the kernel or the file system lacks what the nodes need. */
async function secondsOf(nodes: object, work: readonly string[]): Promise<number> {
  // QEMU 7.2 can abort when a client of an I/O thread leaves, so each run has a new server.
  const socket = Object.keys(exportOptions).find((name) => JSON.stringify(nodes).includes(`${join(directory, name)}"`));
  if (socket !== undefined) await serveExport(socket, exportOptions[socket] ?? "");
  const args = ["bench", "--pattern", "7", ...work, `json:${JSON.stringify(nodes)}`];
  const { stdout } = await promisify(execFile)("qemu-img", args).catch(() => ({ stdout: "" }));
  if (socket !== undefined) {
    servers.pop()?.kill("SIGKILL");
    rmSync(join(directory, socket), { force: true });
  }
  return Number(/completed in ([\d.]+) seconds/.exec(stdout)?.[1]);
}

async function compare(table: Readonly<Record<string, object>>): Promise<void> {
  const rows = Object.keys(table).map((name) => [name]);
  for (const work of Object.values(works)) {
    const rounds: number[][] = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      rounds.push([]);
      for (const nodes of Object.values(table)) rounds.at(-1)?.push(await secondsOf(nodes, work));
    }
    rows.forEach((row, at) => row.push(median(rounds.map((all) => (all[0] ?? 0) / (all[at] ?? 0))).toFixed(2)));
  }
  for (const row of rows) process.stdout.write(`| ${row.join(" | ")} |\n`);
}

try {
  for (const name of ["disk.raw", "copy.raw"])
    writeFileSync(join(directory, name), Buffer.alloc(diskMib * 2 ** 20, 1), { flush: true });
  await serve("copy", "qemu-nbd", ["--persistent", "--socket", join(directory, "copy"), "--format", "raw", "copy.raw"]);
  process.stdout.write(`| speed beside the first row | ${Object.keys(works).join(" | ")} |\n`);
  for (const table of tables) await compare(table);
} finally {
  for (const server of servers) server.kill("SIGKILL");
  rmSync(directory, { recursive: true, force: true });
}
