/**
 * Times what each worker does to compare two copies of a disk after a failover: `npm run bench -- comparison --mib 2048`.
 * The copies are equal, so nothing is sent. A plain read of the file is the floor.
 */

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import type { Section } from "../src/base/os/disk-section.ts";
import { chunkBytes, ChunkReader } from "../src/drivers/disks/volumes/chunk-reader.ts";
import { hashSection, readSection, SectionFetcher } from "../src/drivers/disks/volumes/volume-transfer.ts";

const { values } = parseArgs({
  options: { mib: { type: "string", default: "2048" }, directory: { type: "string", default: tmpdir() } },
});
const chunks = Number(values.mib);
const total = chunks * chunkBytes;
const directory = mkdtempSync(join(values.directory, "blixard-bench-"));
const path = join(directory, "disk.raw");

/** The first round starts the thread, and does not count. */
async function time(what: string, work: () => Promise<void>): Promise<void> {
  await work();
  const before = { ms: performance.now(), cpu: process.cpuUsage() };
  await work();
  const { user, system } = process.cpuUsage(before.cpu);
  const seconds = [(performance.now() - before.ms) / 1e3, (user + system) / 1e6];
  console.log(`| ${what} | ${seconds.map((all) => ((all * 1_024) / chunks).toFixed(2)).join(" s | ")} s |`);
}

try {
  execFileSync("dd", ["if=/dev/urandom", `of=${path}`, "bs=1M", `count=${chunks}`, "conv=fsync", "status=none"]);
  await using reader = await ChunkReader.open(path);
  let sections: Section[] = [];
  console.log("| for each GiB | time | CPU time |\n|---|---:|---:|");
  await time("a plain read", async () => {
    for (let index = 0; index < chunks; index += 1) await reader.read(index, total);
  });
  await time("the worker of the replica", async () => {
    sections = [];
    for (let first = 0; first < chunks; first = sections.at(-1)?.until ?? chunks)
      sections.push(await hashSection(reader, first, chunks, total));
  });
  await time("the worker of the VM", async () => {
    const fetcher = new SectionFetcher((request) => readSection(path, request), total);
    for (const known of sections) await fetcher.fetch(known, () => Promise.reject(new Error("the copies differ")));
  });
} finally {
  rmSync(directory, { recursive: true });
}
