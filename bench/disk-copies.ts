/**
 * Compares the move of a disk to another worker, a clone and a snapshot with `cp` and `qemu-img convert` on the same
 * machine: `npm run bench -- disk --mib 1024 --data 512 --rounds 5`. All copies are synced. `--directory` selects the
 * file system.
 */

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, statfsSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { Cluster } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: {
    mib: { type: "string", default: "1024" },
    data: { type: "string", default: "512" },
    rounds: { type: "string", default: "5" },
    directory: { type: "string", default: tmpdir() },
  },
});
const mib = Number(values.mib);
const dataMib = Number(values.data);
const rounds = Number(values.rounds);
const mibBytes = 1024 * 1024;
/** The data is written in pieces of this size, with holes between them. */
const pieceMib = 8;
const moveWithinMs = 600_000;

interface Cost {
  readonly ms: number;
  readonly spaceMib: number;
}
type Costs = Readonly<Record<string, Cost>>;

async function fill(path: string): Promise<void> {
  const file = await open(path, "r+");
  const everyMib = Math.floor(mib / (dataMib / pieceMib));
  for (let written = 0; written < dataMib; written += 1) {
    const at = Math.floor(written / pieceMib) * everyMib + (written % pieceMib);
    await file.write(randomBytes(mibBytes), 0, mibBytes, at * mibBytes);
  }
  await file.sync();
  await file.close();
}

/** Measures the time of `work`, and the space that it takes. */
async function costOf(directory: string, work: () => unknown): Promise<Cost> {
  const used = (): number => {
    execFileSync("sync", ["-f", directory]);
    const { blocks, bfree, bsize } = statfsSync(directory);
    return ((blocks - bfree) * bsize) / mibBytes;
  };
  const before = used();
  const start = performance.now();
  await work();
  const ms = performance.now() - start;
  return { ms, spaceMib: used() - before };
}

/** Measures each way once, with a new VM. */
async function round(cluster: Cluster, directory: string, name: string): Promise<Costs> {
  const [from, to] = cluster.live;
  if (from === undefined || to === undefined) throw new Error("a move needs two workers");
  const wish = ["--driver", "process", "--disk", String(mib), "--node", from.name, "--wait"];
  const { vm } = await from.json(["vm", "create", name, ...wish]);
  const disk = join(from.dataDir, "vms", vm.uuid, "disk.raw");
  await fill(disk);
  await from.json(["vm", "stop", name, "--wait"]);
  const copy = join(directory, "copy.raw");
  const copyBy = (command: string) => () => {
    execFileSync("sh", ["-c", `${command} "$1" "$2" && sync "$2"`, "sh", disk, copy]);
  };
  const costs: Record<string, Cost> = {};
  costs["cp"] = await costOf(directory, copyBy("cp --reflink=never"));
  rmSync(copy);
  costs["qemu-img convert"] = await costOf(directory, copyBy("qemu-img convert -f raw -O raw"));
  rmSync(copy);
  costs["snapshot create"] = await costOf(directory, () => from.json(["snapshot", "create", name, "one"]));
  costs["vm clone"] = await costOf(directory, () => from.json(["vm", "clone", name, `${name}-clone`]));
  costs["vm clone --node"] = await costOf(directory, () =>
    from.json(["vm", "clone", name, `${name}-other`, "--node", to.name]),
  );
  costs["vm migrate"] = await costOf(directory, async () => {
    await from.json(["vm", "migrate", name, "--to", to.name]);
    await eventually(async () => (await cluster.vm(name)).ownerId === to.id, moveWithinMs, "the disk moves");
  });
  await from.json(["vm", "delete", name, `${name}-clone`, `${name}-other`, "--wait"]);
  return costs;
}

const directory = mkdtempSync(join(values.directory, "blixard-disk-copies-"));
const lastWill = guardProcessesIn(directory);
try {
  const cluster = await new Cluster(directory).form(2);
  await cluster.work();
  const all: Costs[] = [];
  for (let at = 0; at < rounds; at += 1) all.push(await round(cluster, directory, `disk-${at}`));
  for (const way of Object.keys(all[0] ?? {})) {
    const of = (field: keyof Cost): number => median(all.map((costs) => costs[way]?.[field] ?? Number.NaN));
    const seconds = (of("ms") / 1_000).toFixed(2);
    const space = Math.round(of("spaceMib"));
    process.stdout.write(`${way.padEnd(18)} ${seconds.padStart(6)} s  ${String(space).padStart(5)} MiB\n`);
  }
} finally {
  await endProcessesIn(directory);
  rmSync(directory, { recursive: true, force: true });
  lastWill();
}
