/**
 * Overlapping writes to a replica over TCP, as a database makes them: a part of `replica.ts`. An emulated guest is
 * too slow to show their cost, so `qemu-io` stands for it, on the block nodes and with the server of a real link.
 */

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { rawOver, volumeBlockdev, volumeFileNode, volumeNode } from "../src/drivers/qemu/qemu-arguments.ts";
import { keyName, writeKey } from "../src/drivers/qemu/links/link-key.ts";
import { quorumOptions } from "../src/drivers/qemu/links/link-nodes.ts";
import { NbdProcess, priority } from "../src/drivers/qemu/links/nbd-process.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { freeAddress } from "../test/system/support/free-port.ts";
import { median } from "./medians.ts";

const bytes = 64 * 2 ** 20;
const blockBytes = 4_096;
const host = "127.0.0.1";
/** With a flush, both disks set the pace. Without, the link does. */
const batches = [true, false].flatMap((isFlushed) => [1, 4, 32].map((depth) => ({ depth, isFlushed })));
type Batch = (typeof batches)[number];
const roundMs = 2_000;
const mostWrites = 64_000;

interface Server {
  readonly port: number;
  readonly key: Buffer;
  end(): Promise<unknown>;
}

async function serveAsWorker(directory: string, path: string): Promise<Server> {
  const server = new NbdProcess(directory);
  const served = await server.start({ link: "link", bytes, host, ports: { first: 7300, last: 7999 } }, path);
  return { ...served, end: () => server.end() };
}

/** A `qemu-nbd` that opens its socket itself. Before 8.0, it leaves Nagle's algorithm on. */
async function serveWithOwnSocket(directory: string, path: string): Promise<Server> {
  const key = randomBytes(32);
  const port = (await freeAddress()).split(":")[1] ?? "";
  const pidFile = join(directory, "own-pid");
  await writeKey(directory, key);
  rmSync(pidFile, { force: true });
  // prettier-ignore
  const server = spawn("qemu-nbd", [
    "--object", `tls-creds-psk,id=key,endpoint=server,dir=${directory},priority=${priority}`, "--tls-creds", "key",
    "--bind", host, "--port", port, "--export-name", "link", "--pid-file", pidFile, "--format", "raw", path,
  ], { cwd: directory, stdio: "ignore" });
  const ended = once(server, "exit");
  await eventually(() => existsSync(pidFile), 60_000, "qemu-nbd listens");
  return { port: Number(port), key, end: () => (server.kill("SIGKILL"), ended) };
}

/** Returns the writes a second. Each batch has `depth` scattered writes at once. */
async function rateOf(nodes: object, { depth, isFlushed }: Batch, ...options: readonly string[]): Promise<number> {
  const write = (index: number): string => `aio_write -q ${(index * 1_021 * blockBytes) % bytes} ${blockBytes}\n`;
  const flush = isFlushed ? "flush\n" : ""; // `aio_flush` only waits for the writes
  // Only `length` prints a line, unless a write fails.
  const batch = (index: number): string =>
    `length\n${Array.from({ length: depth }, (_, at) => write(index * depth + at)).join("")}aio_flush\n${flush}`;
  const io = spawn("qemu-io", [...options, "--cache", "writeback", `json:${JSON.stringify(nodes)}`]);
  const ended = once(io, "exit");
  io.stderr.pipe(process.stderr);
  io.stdin.on("error", () => undefined).end(Array.from({ length: mostWrites / depth }, (_, at) => batch(at)).join(""));
  const timesMs: number[] = [];
  const elapsedMs = (): number => (timesMs.at(-1) ?? 0) - (timesMs[0] ?? 0);
  try {
    for await (const line of createInterface({ input: io.stdout })) {
      if (line.includes("failed")) throw new Error(line);
      if (line.endsWith("MiB")) timesMs.push(performance.now());
      if (elapsedMs() > roundMs) break;
    }
  } finally {
    io.kill("SIGKILL");
    await ended;
  }
  if (timesMs.length < 2) throw new Error("qemu-io has written nothing");
  return (1_000 * depth * (timesMs.length - 1)) / elapsedMs();
}

export async function measureOverlappingWrites(parent: string, rounds: number, log: (line: string) => void) {
  const [owner = "", keeper = ""] = ["owner", "keeper"].map((name) => join(parent, name));
  const [volume = "", copy = ""] = [owner, keeper].map((directory) => join(directory, "disk.raw"));
  for (const directory of [owner, keeper]) mkdirSync(directory);
  for (const path of [volume, copy]) writeFileSync(path, Buffer.alloc(bytes, 1), { flush: true });
  const withReplica = async (serve: typeof serveAsWorker, batch: Batch): Promise<number> => {
    const server = await serve(keeper, copy);
    await writeKey(owner, server.key);
    const address = { type: "inet", host, port: String(server.port) };
    const children = [volumeFileNode(volume), { driver: "nbd", server: address, export: "link", "tls-creds": "key" }];
    const key = `tls-creds-psk,id=key,endpoint=client,username=${keyName},dir=${owner}`;
    return rateOf(rawOver(volumeNode, { ...quorumOptions, children }), batch, "--object", key).finally(server.end);
  };
  log("| writes of 4 KiB at once | one copy | replica | time ratio | qemu-nbd's own socket | gain |");
  for (const batch of batches) {
    const rates: { readonly one: number; readonly two: number; readonly own: number }[] = [];
    for (let round = 0; round < rounds; round++)
      rates.push({
        one: await rateOf(volumeBlockdev(volumeNode, volume, true), batch),
        two: await withReplica(serveAsWorker, batch),
        own: await withReplica(serveWithOwnSocket, batch),
      });
    const rate = (name: "one" | "two" | "own"): string => `${Math.round(median(rates.map((all) => all[name])))}/s`;
    const title = `${batch.depth}${batch.isFlushed ? ", then a flush" : ""}`;
    const cost = median(rates.map(({ one, two }) => one / two)).toFixed(1);
    const gain = median(rates.map(({ two, own }) => two / own)).toFixed(1);
    log(`| ${title} | ${rate("one")} | ${rate("two")} | × ${cost} | ${rate("own")} | × ${gain} |`);
  }
}
