/**
 * Shows what holes cost: `npm run bench -- holes --data 256 --rounds 3`. Two disks, of 10 GiB and of 2 TiB, have the
 * same MiB of data, which lie evenly apart. They take turns in each round. The exit code is 1 if a cold migration of
 * the large one takes more than twice as long. It needs QEMU. `--directory` selects the file system.
 */

import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { Cluster, steadyVms } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { createMarkedVm, diskOf, importMarkedImage, mib, waits } from "../test/system/support/marked-disk.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: {
    data: { type: "string", default: "256" },
    rounds: { type: "string", default: "3" },
    directory: { type: "string", default: tmpdir() },
  },
});
const dataMib = Number(values.data);
const sizesMib = { small: 10 * 1024, large: 2 * 1024 * 1024 } as const;
const imageMib = 8;
const withinMs = 3_600_000;
const coldMove = "vm migrate";
const mostRatio = 2;

/** Milliseconds, by operation. */
type Times = ReadonlyMap<string, number>;

async function fill(path: string, sizeMib: number): Promise<void> {
  const file = await open(path, "r+");
  const everyMib = Math.floor((sizeMib - imageMib) / dataMib);
  for (let at = 0; at < dataMib; at += 1) await file.write(randomBytes(mib), 0, mib, (imageMib + at * everyMib) * mib);
  await file.sync();
  await file.close();
}

/** Measures each operation once, with a new VM. */
async function round(cluster: Cluster, directory: string, sizeMib: number): Promise<Times> {
  const times = new Map<string, number>();
  const give = (line: string, ...more: string[]) => cluster.any.json([...line.split(" "), ...more]);
  const measure = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const start = performance.now();
    await work();
    times.set(name, performance.now() - start);
  };
  const uuid = await createMarkedVm(cluster, "db", "--disk", String(sizeMib));
  await give("vm kill db", ...waits);
  await fill(diskOf(cluster.node("n1"), uuid), sizeMib);
  await measure(coldMove, () => give("vm migrate db --to n2", ...waits));
  await measure("back, over the older copy", () => give("vm migrate db --to n1", ...waits));
  await measure("vm migrate --storage", () => give("vm migrate db --storage other", ...waits));
  await measure("snapshot create", () => give("snapshot create db one"));
  await measure("vm backup", () => give("vm backup db --replace", join(directory, "db.vmbackup")));
  await measure("vm clone --node", () => give("vm clone db twin --node n2 --storage default"));
  await give("vm start twin", ...waits);
  await measure("first sync, while it runs", async () => {
    await give("vm set twin --replicas 2");
    await eventually(async () => (await cluster.vm("twin")).secondCopy.state === "in-sync", withinMs, "it is in sync");
  });
  await give("vm kill twin", ...waits);
  await give("vm delete db twin", ...waits);
  return times;
}

/** Returns the ratio of the cold migration. */
function report(small: readonly Times[], large: readonly Times[]): number {
  const msOf = (all: readonly Times[], name: string): number => median(all.map((one) => one.get(name) ?? Number.NaN));
  const ratioOf = (name: string): number => msOf(large, name) / msOf(small, name);
  const print = (name: string, ...cells: string[]): boolean =>
    process.stdout.write(`${name.padEnd(26)}${cells.map((cell) => cell.padStart(10)).join("")}\n`);
  print("", "10 GiB", "2 TiB", "ratio");
  for (const name of small[0]?.keys() ?? []) {
    const seconds = [small, large].map((all) => `${(msOf(all, name) / 1_000).toFixed(2)} s`);
    print(name, ...seconds, `× ${ratioOf(name).toFixed(2)}`);
  }
  return ratioOf(coldMove);
}

const directory = mkdtempSync(join(values.directory, "blixard-holes-"));
const lastWill = guardProcessesIn(directory);
try {
  const cluster = await new Cluster(directory).form(2, steadyVms);
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "16TiB");
  await importMarkedImage(cluster, directory);
  const pool = join(directory, "pool");
  mkdirSync(pool);
  await cluster.any.json(["pool", "add", "other", pool, "--node", "n1", "--size", "16TiB"]);
  const all = { small: [] as Times[], large: [] as Times[] };
  for (let at = 0; at < Number(values.rounds); at += 1)
    for (const size of at % 2 === 0 ? (["small", "large"] as const) : (["large", "small"] as const))
      all[size].push(await round(cluster, directory, sizesMib[size]));
  if (!(report(all.small, all.large) <= mostRatio)) process.exitCode = 1;
} finally {
  await endProcessesIn(directory);
  rmSync(directory, { recursive: true, force: true });
  lastWill();
}
