/**
 * What ordinary events read and write, as a share of the data of one idle VM with a replica:
 * `npm run bench -- events --gib 1,10`. Each worker has its own file system on a loop device, whose counters are read
 * after the page cache was emptied. `--fs` is ext4, xfs or btrfs. `--directory` needs three times the data. Needs root.
 * Fails if an event misses its goal.
 */

import { execFile } from "node:child_process";
import { createCipheriv, randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";

import { Cluster, steadyLeader } from "../test/system/support/cluster.ts";
import { eventually } from "../test/system/support/eventually.ts";
import { endProcessesIn, guardProcessesIn } from "../test/system/support/own-processes.ts";
import { blixard, succeeded } from "../test/system/support/program.ts";
import type { TestNode } from "../test/system/support/test-node.ts";

const { values } = parseArgs({
  options: {
    gib: { type: "string", default: "1" },
    fs: { type: "string", default: "ext4" },
    directory: { type: "string", default: tmpdir() },
  },
});
const mib = 2 ** 20;
const sectorsPerMib = 2_048;
const waitMs = 3_600_000;
const waits = ["--wait", "--timeout", "1h"];
const workers = ["n2", "n3"] as const;
/** In percent of the data. After a kill, each of the two copies is read once. */
const goals = { little: 5, bothCopies: 205 } as const;

const program = async (file: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(file, args)).stdout.trim();

class Scene {
  readonly #directory: string;
  readonly #dataMib: number;
  readonly cluster: Cluster;
  /** The loop devices, by their mount point. */
  readonly #devices = new Map<string, string>();

  constructor(directory: string, dataMib: number) {
    this.#directory = directory;
    this.#dataMib = dataMib;
    this.cluster = new Cluster(directory);
  }

  async prepare(): Promise<void> {
    const first = await this.#start("n1", undefined);
    await first.json(["cluster", "init"]);
    for (const name of workers) {
      const node = await this.#start(name, join(await this.#mount(name), "data"));
      await this.cluster.join(node, first);
      await node.json(["worker", "register", "--timeout", "2m"]);
    }
    const settings = ["--disk", `${2 * this.#dataMib}`, "--failover", "lease", "--offline"];
    await this.command("vm", "create", "db", ...settings, "--node", "n2", ...waits);
    await this.command("vm", "stop", "db", ...waits);
    await this.#fill(join(this.cluster.node("n2").dataDir, "vms", (await this.cluster.vm("db")).uuid, "disk.raw"));
    await this.command("vm", "set", "db", "--replicas", "2");
    await this.command("vm", "start", "db", ...waits);
    await this.inSync();
    const share = join(this.#directory, "share");
    mkdirSync(share);
    const at = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
    await this.command(..."backup schedule nightly --vms db --zone UTC --local --at".split(" "), at, "--to", share);
    await this.backup();
  }

  async #start(name: string, dataDir: string | undefined): Promise<TestNode> {
    const node = await this.cluster.make(name, dataDir);
    node.launchOptions = steadyLeader;
    return node.start();
  }

  async #mount(name: string): Promise<string> {
    const path = join(this.#directory, name);
    const image = `${path}.img`;
    mkdirSync(path);
    await program("truncate", "--size", `${4 * this.#dataMib + 1_024}M`, image);
    const eager = values.fs === "ext4" ? ["-E", "lazy_itable_init=0,lazy_journal_init=0"] : [];
    await program(`mkfs.${values.fs}`, "-q", ...eager, image);
    await program("mount", "-o", "loop", image, path);
    this.#devices.set(path, basename(await program("findmnt", "-no", "SOURCE", path)));
    return path;
  }

  async #fill(path: string): Promise<void> {
    const noise = createCipheriv("aes-128-ctr", randomBytes(16), randomBytes(16));
    const file = await open(path, "r+");
    for (let at = 0; at < this.#dataMib; at += 1) await file.write(noise.update(Buffer.alloc(mib)), 0, mib, at * mib);
    await file.close();
  }

  async end(): Promise<void> {
    await endProcessesIn(this.#directory);
    for (const path of this.#devices.keys()) await program("umount", "--lazy", path);
  }

  async command(...args: string[]): Promise<void> {
    const environment = { BLIXARD_ADDR: this.cluster.node("n1").address };
    succeeded(await blixard(args, { environment, directory: this.#directory, deadlineMs: waitMs }));
  }

  backup(): Promise<unknown> {
    return this.command("backup", "run", "nightly", ...waits);
  }

  /** The guest writes and flushes one block. */
  async write(): Promise<void> {
    const script = "dd if=/dev/urandom of=/dev/vda bs=4k count=1 conv=fsync";
    succeeded(await this.cluster.any.cli(["vm", "exec", "db", "--timeout", "10m", "--", "sh", "-c", script]));
  }

  async inSync(): Promise<void> {
    await this.command("vm", "wait", "db", "--for", "running", "--timeout", "1h");
    await eventually(async () => (await this.cluster.vm("db")).secondCopy.state === "in-sync", waitMs, "the copy");
  }

  /** Kills the daemon of this worker and all its processes, and starts it again after `meanwhile`. */
  async reboot(name: string, meanwhile: () => Promise<unknown>): Promise<void> {
    const node = this.cluster.node(name);
    await node.kill9();
    await endProcessesIn(node.dataDir);
    await meanwhile();
    await node.start();
  }

  /** Returns what the workers read and write until the copy is in sync after `event`, in percent of the data. */
  async measure(event: () => Promise<unknown>): Promise<{ reads: number; writes: number; seconds: number }> {
    await this.cluster.workersAreHealthy();
    await this.write();
    // An end right after a resync is not trusted.
    await delay(2_000);
    const paths = [...this.#devices.keys()];
    await program("sync", "-f", ...paths);
    const drop = ["-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";"];
    await program("find", ...paths, "-type", "f", "-size", "+8M", ...drop);
    const before = { reads: this.#percent(2), writes: this.#percent(6), ms: performance.now() };
    await event();
    await this.inSync();
    const seconds = (performance.now() - before.ms) / 1_000;
    await program("sync", "-f", ...paths);
    return { reads: this.#percent(2) - before.reads, writes: this.#percent(6) - before.writes, seconds };
  }

  /** `field` is one of sectors in the statistics of a block device (Documentation/block/stat.rst of Linux). */
  #percent(field: number): number {
    const sectorsOf = (device: string): number =>
      Number(readFileSync(`/sys/block/${device}/stat`, "utf8").trim().split(/\s+/)[field]);
    const sectors = [...this.#devices.values()].reduce((sum, device) => sum + sectorsOf(device), 0);
    return (100 * sectors) / sectorsPerMib / this.#dataMib;
  }
}

type Event = readonly [title: string, mostReads: number, play: (scene: Scene) => Promise<unknown>];

/** Each event follows those before it. */
const events: readonly Event[] = [
  ["the machine of the copy reboots", goals.little, (scene) => scene.reboot("n3", () => scene.write())],
  ["`vm restart` after that", goals.little, (scene) => scene.command("vm", "restart", "db", ...waits)],
  ["an incremental backup after the restart", goals.little, (scene) => scene.backup()],
  ["a live move to the copy, and back", goals.little, moveThereAndBack],
  ["an incremental backup after the moves", goals.little, (scene) => scene.backup()],
  ["`vm restart` after the moves", goals.little, (scene) => scene.command("vm", "restart", "db", ...waits)],
  ["`vm restart --force`", goals.bothCopies, (scene) => scene.command("vm", "restart", "db", "--force", ...waits)],
  ["a failover, and the return of the machine", goals.bothCopies, failOver],
];

async function moveThereAndBack(scene: Scene): Promise<void> {
  for (const to of workers.toReversed()) await scene.command("vm", "migrate", "db", "--to", to, "--live", ...waits);
}

function failOver(scene: Scene): Promise<void> {
  const hasMoved = async (): Promise<boolean> => (await scene.cluster.vm("db")).ownerName === "n3";
  return scene.reboot("n2", () => eventually(hasMoved, waitMs, "the VM fails over"));
}

async function printTable(gib: number): Promise<void> {
  const directory = realpathSync(mkdtempSync(join(values.directory, "blixard-bench-events-")));
  const lastWill = guardProcessesIn(directory);
  const scene = new Scene(directory, Math.round(gib * 1_024));
  try {
    await scene.prepare();
    console.log(`\n| ${gib} GiB on ${values.fs} | reads | writes | time | goal |\n|---|---:|---:|---:|---|`);
    for (const [title, mostReads, play] of events) {
      const { reads, writes, seconds } = await scene.measure(() => play(scene));
      const isMet = reads <= mostReads && writes <= goals.little;
      if (!isMet) process.exitCode = 1;
      const cells = [title, `${reads.toFixed(1)} %`, `${writes.toFixed(1)} %`, `${seconds.toFixed(0)} s`];
      console.log(`| ${cells.join(" | ")} | ${isMet ? "met" : "missed"} |`);
    }
  } finally {
    await scene.end();
    lastWill();
    rmSync(directory, { recursive: true, force: true });
  }
}

if (process.getuid?.() !== 0) throw new Error("This benchmark mounts file systems. Run it as root.");
for (const gib of values.gib.split(",").map(Number)) {
  if (!(gib > 0)) throw new Error(`--gib takes sizes such as 1,10, and not ${values.gib}.`);
  await printTable(gib);
}
