/**
 * The block nodes of a VM beside those of Proxmox VE, without a guest: `npm run bench -- data-path --rounds 5`.
 * `qemu-img bench` runs the block layer of QEMU. An I/O thread needs a device, so an NBD export stands in for that.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";

import { directIo, frontOf, rangeOf, volumeBlockdev, volumeNode } from "../src/drivers/qemu/qemu-arguments.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "5" }, directory: { type: "string", default: "/var/tmp" } },
});
const directory = mkdtempSync(join(values.directory, "blixard-bench-data-path-"));
const diskMib = 256;
const files = ["disk.raw", "copy.raw"];
const dropCache = ["iflag=nocache", "count=0"];
const run = promisify(execFile);
const servers: ChildProcess[] = [];

/** The step is a prime number of blocks, so that requests are not merged. */
const scattered = ["-s", "4k", "-S", `${4_096 * 1_021}`];
const reads = [...scattered, "-d", "32", "-c", "32768"];

interface Work {
  readonly args: readonly string[];
  /** The page cache has the disk. Default: it has nothing of it. */
  readonly isCached?: boolean;
}

const works: Readonly<Record<string, Work>> = {
  "4 KiB writes, 32 at once": { args: ["-w", ...scattered, "-d", "32", "-c", "32768", "--flush-interval", "4096"] },
  "4 KiB writes, each flushed": { args: ["-w", ...scattered, "-d", "1", "-c", "1000", "--flush-interval", "1"] },
  "1 MiB writes": { args: ["-w", "-s", "1M", "-d", "4", "-c", "256", "--flush-interval", "64"] },
  "4 KiB reads, 32 at once": { args: reads },
  "the same, cached": { args: reads, isCached: true },
};

const uring = { aio: "io_uring" };
const direct = { cache: { direct: true } };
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

const proxmox = { driver: "raw", file: fileWith({ ...uring, ...direct }) };
/** The benchmark fails if this row is slower in any column. */
const goal = { row: "one copy, as blixard runs it: io_uring, direct", speed: 0.95 };

/** The first row of a table is its baseline. */
const tables: readonly Readonly<Record<string, object>>[] = [
  {
    "Proxmox VE: io_uring, direct": proxmox,
    "the same again, which shows the noise": proxmox,
    [goal.row]: single(directIo),
    "one copy, its fallback: threads, page cache": single({}),
    "one copy, io_uring": single(uring),
    "one copy, direct": single(direct),
    "one copy, native, direct": single({ aio: "native", ...direct }),
  },
  {
    "two copies, as blixard runs them, but without TLS": linked({}),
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
    "--object", "iothread,id=thread", "--blockdev", JSON.stringify(single(directIo)),
    "--nbd-server", `addr.type=unix,addr.path=${socket}`,
    "--export", `nbd,id=disk,name=disk,node-name=range-0,writable=on${thread}`,
  ]);
}

/** NaN: the kernel or the file system lacks what the nodes need. */
async function secondsOf(nodes: object, { args: work, isCached = false }: Work): Promise<number> {
  for (const name of files)
    await run("dd", [`if=${join(directory, name)}`, "of=/dev/null", ...(isCached ? ["bs=1M"] : dropCache)]);
  // QEMU 7.2 can abort when a client of an I/O thread leaves, so each run has a new server.
  const socket = Object.keys(exportOptions).find((name) => JSON.stringify(nodes).includes(`${join(directory, name)}"`));
  if (socket !== undefined) await serveExport(socket, exportOptions[socket] ?? "");
  const args = ["bench", "--pattern", "7", ...work, `json:${JSON.stringify(nodes)}`];
  // The time that it prints lacks the last flush, which would favour the page cache.
  const beganMs = performance.now();
  const seconds = await run("qemu-img", args).then(
    () => (performance.now() - beganMs) / 1_000,
    () => NaN,
  );
  if (socket !== undefined) {
    servers.pop()?.kill("SIGKILL");
    rmSync(join(directory, socket), { force: true });
  }
  return seconds;
}

async function compare(table: Readonly<Record<string, object>>): Promise<void> {
  const rows = Object.keys(table).map((name) => [name]);
  for (const work of Object.values(works)) {
    const rounds: number[][] = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      // Every other round runs backwards, so that no row always follows the same one.
      const entries = [...Object.values(table).entries()];
      const seconds = [] as number[];
      for (const [at, nodes] of round % 2 === 0 ? entries : entries.toReversed())
        seconds[at] = await secondsOf(nodes, work);
      rounds.push(seconds);
    }
    rows.forEach((row, at) => row.push(median(rounds.map((all) => (all[0] ?? 0) / (all[at] ?? 0))).toFixed(2)));
  }
  for (const row of rows) process.stdout.write(`| ${row.join(" | ")} |\n`);
  const [, ...speeds] = rows.find(([name]) => name === goal.row) ?? [];
  if (speeds.some((speed) => Number(speed) < goal.speed)) process.exitCode = 1;
}

try {
  for (const name of files) writeFileSync(join(directory, name), Buffer.alloc(diskMib * 2 ** 20, 1), { flush: true });
  await serve("copy", "qemu-nbd", ["--persistent", "--socket", join(directory, "copy"), "--format", "raw", "copy.raw"]);
  process.stdout.write(`| speed beside the first row | ${Object.keys(works).join(" | ")} |\n`);
  for (const table of tables) await compare(table);
} finally {
  for (const server of servers) server.kill("SIGKILL");
  rmSync(directory, { recursive: true, force: true });
}
