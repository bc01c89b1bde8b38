/**
 * Random runs of writes, stops, kills, moves and failed backups around one VM. Each backup is restored, and must equal
 * the file of the disk as it was when the backup held it. Each run continues with the disk and the chains of the former
 * one.
 */

import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { directoryStore, type FileStore } from "../../../src/client/backup/file-store.ts";
import { latestArchive } from "../../../src/client/backup/vm-archive.ts";
import { writeArchive } from "../../../src/client/backup/vm-backup.ts";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { Progress } from "../../../src/cli/terminal/progress.ts";
import { Chance } from "../../../src/sim/world/chance.ts";
import type { Cluster } from "./cluster.ts";
import { hasDirectVolume } from "./direct-files.ts";
import { eventually } from "./eventually.ts";
import { endProcessesIn, killIfThere, processesIn } from "./own-processes.ts";
import { succeeded } from "./program.ts";
import type { TestNode } from "./test-node.ts";
import { mib, waitMs, WrittenVm } from "./written-vm.ts";

export const diskMib = 12;
const hashOf = (path: string): string => createHash("sha256").update(fs.readFileSync(path)).digest("hex");

/** What may happen between two backups, so that the second one still reads only what was written. */
const harmlessFaults = [
  ...(["nothing", "failed backup", "lost file", "other series", "kill daemon", "kill daemon in backup"] as const),
  ...(["restart", "backup while stopped", "live move"] as const),
];
/** After these, it reads the whole disk. */
const doubtfulFaults = [
  ...(["snapshot", "restore in place", "kill QEMU", "forced restart", "cold move", "write while stopped"] as const),
  ...(["change disks", "resize while stopped"] as const),
];
/** Only for a VM with a replica. The first one is harmless. */
const faultsOfCopy = ["break link", "repair"] as const;
/** A failover needs three nodes, and a silent change needs frequent scrubs, so they are not drawn. */
export type Fault =
  | (typeof harmlessFaults | typeof doubtfulFaults | typeof faultsOfCopy)[number]
  | "failover"
  | "silent change";
const harmless: ReadonlySet<Fault> = new Set<Fault>([...harmlessFaults, "break link"]);

export class BackupRuns {
  /** Number of backups that were restored, and of those that have not read the whole disk. */
  readonly counts = { restored: 0, byBitmap: 0 };
  readonly #cluster: Cluster;
  readonly #vm: WrittenVm;
  readonly #folder: string;
  #chance = new Chance(0);
  #files = 0;
  /** The offsets of the deleted disks in the volume. */
  readonly #deletedAtMib: number[] = [];
  #taken: { readonly file: string; readonly hash: string }[] = [];

  private constructor(cluster: Cluster, vm: WrittenVm, folder: string) {
    this.#cluster = cluster;
    this.#vm = vm;
    this.#folder = folder;
  }

  static async create(cluster: Cluster, directory: string, name: string, ...flags: string[]): Promise<BackupRuns> {
    const vm = await WrittenVm.create(cluster, name, diskMib, "--restart", "always", ...flags);
    const folder = join(directory, name);
    for (const series of ["main", "other"]) fs.mkdirSync(join(folder, series), { recursive: true });
    await vm.io([`write -P 1 ${mib} ${(diskMib - 1) * mib}`]);
    const runs = new BackupRuns(cluster, vm, folder);
    await runs.#backUp();
    return runs;
  }

  get #node(): TestNode {
    return this.#cluster.any;
  }

  /** Returns for each fault the bytes that the backup after it has read of the disk. */
  async run(seed: number, chosen?: readonly Fault[]): Promise<readonly number[]> {
    this.#chance = new Chance(seed);
    const read: number[] = [];
    const hasCopy = (await this.#cluster.vm(this.#vm.name)).secondCopy != null;
    const faults = [...harmlessFaults, ...doubtfulFaults, ...(hasCopy ? faultsOfCopy : [])];
    const plan = chosen ?? Array.from({ length: 3 }, () => this.#chance.pick(faults));
    for (const fault of plan) {
      await this.#write();
      await this.#inject(fault);
      await this.#write();
      read.push(await this.#backUp());
      const what = `seed ${seed}, after ${fault} in ${plan.join(", ")}`;
      await this.#check(what);
      expect(read.at(-1)! < diskMib * mib, `only the changes are read: ${what}`).toBe(harmless.has(fault));
    }
    return read;
  }

  async end(): Promise<void> {
    await this.#node.json(["vm", "delete", this.#vm.name, "--wait"]);
  }

  /** Writes data or zeros, or discards; often across the border of two MiB. The boot loader stays. */
  async #write(): Promise<void> {
    const chance = this.#chance;
    const sectors = chance.pick([1, 8, 1 + chance.below(256)]);
    const position = (2 + chance.below(diskMib - 3)) * mib - 512 * chance.pick([0, 1, sectors, chance.below(2_048)]);
    const byte = 2 + chance.below(254);
    const verb = chance.pick([`write -P ${byte}`, `write -P ${byte}`, `write -P ${byte}`, "write -z -u", "discard"]);
    await this.#vm.io([`${verb} ${position} ${512 * sectors}`]);
    // The monitor does not report a command that has failed. A discard need not change anything.
    const written = fs.readFileSync(await this.#vm.diskPath())[position];
    if (verb !== "discard") expect(written, verb).toBe(verb.includes("-P") ? byte : 0);
  }

  /**
   * The VM is written, and `meanwhile` runs, while the disk is held and nothing of it is read yet. Null: it is stopped.
   */
  async #backUp(series = "main", meanwhile: (() => Promise<void>) | null = async () => {}): Promise<number> {
    const path = join(this.#folder, series, `${(this.#files += 1)}.vmbackup`);
    const hash = hashOf(await this.#vm.diskPath());
    const store: FileStore = {
      ...directoryStore(),
      create: async (...file) => {
        if (meanwhile !== null) await this.#write().then(meanwhile);
        return directoryStore().create(...file);
      },
    };
    const meter = { diskReadBytes: 0, targetReadBytes: 0 };
    const source = { vm: this.#vm.name, base: await latestArchive(path, this.#vm.uuid), series, meter };
    const daemon = new DaemonSession({ address: this.#node.address, timeoutMs: null, notify: () => {} });
    const quiet = new Progress({ write: () => true });
    await writeArchive(daemon, source, quiet, () => ({ store, path })).finally(() => daemon.close());
    this.#taken.push({ file: path, hash });
    this.counts.byBitmap += Number(meter.diskReadBytes < diskMib * mib);
    return meter.diskReadBytes;
  }

  async #check(what: string): Promise<void> {
    for (const { file, hash } of this.#taken.splice(0)) {
      const { vm } = await this.#node.json(["vm", "restore", file, "--name", "restored"]);
      const { dataDir } = this.#cluster.node(vm.ownerName);
      expect(hashOf(join(dataDir, "vms", vm.uuid, "disk.raw")), `${file}: ${what}`).toBe(hash);
      await this.#node.json(["vm", "delete", "restored", "--wait"]);
      this.counts.restored += 1;
    }
  }

  /** The worker learns a moment later that a backup has ended, and refuses other work with the disk until then. */
  async #give(...words: string[]): Promise<unknown> {
    const attempt = async () => {
      const outcome = await this.#node.cli(words);
      return !/code +(?:CONFLICT|NO_LEADER)|is busy with another job/.test(outcome.stderr) && outcome;
    };
    return succeeded(await eventually(attempt, waitMs, words.join(" ")));
  }

  async #inject(fault: Fault): Promise<unknown> {
    const { name } = this.#vm;
    const owner = await this.#vm.owner();
    const other = (await this.#target()).name;
    switch (fault) {
      case "nothing":
        return;
      case "failed backup":
        return expect(this.#backUp("main", () => Promise.reject(new Error("no target")))).rejects.toThrow("no target");
      case "lost file":
        await this.#backUp();
        await this.#check(fault);
        return fs.rmSync(join(this.#folder, "main", `${this.#files}.vmbackup`));
      case "other series":
        return this.#backUp("other");
      case "snapshot":
        await this.#give("snapshot", "create", name, `s${this.#files}`);
        await this.#write();
        await this.#backUp();
        return this.#whileStopped(() => this.#give("snapshot", "restore", name, `s${this.#files - 1}`));
      case "restore in place":
        await this.#backUp();
        await this.#write();
        await this.#backUp();
        return this.#whileStopped(() => this.#give("vm", "restore", this.#taken.at(-2)!.file, "--in-place"));
      case "restart":
      case "forced restart":
        await this.#give("vm", "restart", name, "--wait", ...(fault === "restart" ? [] : ["--force"]));
        return this.#settled();
      case "backup while stopped":
        return this.#whileStopped(async () => expect(await this.#backUp("main", null)).toBeLessThan(diskMib * mib));
      case "resize while stopped":
        return this.#whileStopped(() => this.#enlarge());
      case "break link":
        return this.#breakLink();
      case "repair":
        await this.#settled();
        return this.#whileStopped(async () => fs.truncateSync(await this.#vm.diskPath(), mib));
      case "kill QEMU":
        return this.#killQemu();
      case "kill daemon":
        return this.#killDaemon(owner);
      case "kill daemon in backup":
        return expect(this.#backUp("main", () => this.#killDaemon(owner))).rejects.toThrow();
      case "live move":
      case "cold move":
        await this.#settled();
        return this.#give("vm", "migrate", name, "--to", other, "--wait", ...(fault === "live move" ? ["--live"] : []));
      case "write while stopped":
        return this.#whileStopped(() => this.#writeOutside());
      case "silent change":
        await this.#settled();
        await this.#writeOutside();
        return eventually(
          async () => JSON.stringify(await this.#cluster.vm(name)).includes("the two copies differ"),
          waitMs,
          "a scrub finds the change",
        );
      case "change disks":
        return this.#changeDisks();
      case "failover":
        return this.#failOver(owner);
    }
  }

  /** Returns the worker to which the VM would move. */
  async #target(): Promise<TestNode> {
    const owner = await this.#vm.owner();
    return this.#cluster.nodes.find((node) => node !== owner) ?? owner;
  }

  async #writeOutside(): Promise<void> {
    const file = fs.openSync(await this.#vm.diskPath(), "r+");
    fs.writeSync(file, `outside ${this.#files}`, (1 + this.#chance.below(diskMib - 1)) * mib);
    fs.closeSync(file);
  }

  async #whileStopped(work: () => Promise<unknown>): Promise<void> {
    await this.#give("vm", "stop", this.#vm.name, "--wait");
    const bitmaps = join(await this.#vm.directory(), "resting-marks.json");
    expect(fs.existsSync(bitmaps), "the stop was orderly").toBe(true);
    await work();
    await this.#give("vm", "start", this.#vm.name, "--wait");
    await this.#settled();
    expect(fs.existsSync(bitmaps), "no marks at rest are left while the disk is written").toBe(false);
  }

  /** A root disk that has had another one behind it would move to another place, so the VM gets a disk instead. */
  async #enlarge(): Promise<unknown> {
    const { name } = this.#vm;
    if (this.#deletedAtMib.length > 0) return this.#give("volume", "create", name, `more${this.#files}`, "--size", "1");
    const sizeMib = fs.statSync(await this.#vm.diskPath()).size / mib;
    return this.#give("vm", "resize", name, "--disk", String(sizeMib + 1));
  }

  async #breakLink(): Promise<void> {
    await this.#settled();
    const servers = () =>
      this.#cluster.nodes
        .flatMap(({ dataDir }) => processesIn(join(dataDir, "vms", this.#vm.uuid)))
        .filter(({ commandLine }) => commandLine[0]?.endsWith("qemu-nbd"))
        .map(({ pid }) => pid);
    const killed = servers();
    for (const pid of killed) killIfThere(pid, "SIGKILL");
    await eventually(() => servers().some((pid) => !killed.includes(pid)), waitMs, "the copy gets a new link");
    await this.#settled();
  }

  async #killQemu(): Promise<void> {
    const pid = (await this.#vm.qemuPid())!;
    killIfThere(pid, "SIGKILL");
    await eventually(async () => ![undefined, pid].includes(await this.#vm.qemuPid()), waitMs, "QEMU starts again");
    await this.#settled();
  }

  async #killDaemon(owner: TestNode): Promise<void> {
    await owner.kill9();
    await this.#cluster.revive();
    await this.#cluster.workersAreHealthy();
    // The daemon has found its QEMU again when it can hold the disk.
    await this.#give("snapshot", "create", this.#vm.name, "found");
    await this.#give("snapshot", "delete", this.#vm.name, "found", "--yes");
  }

  async #failOver(owner: TestNode): Promise<void> {
    await this.#settled();
    await owner.kill9();
    await endProcessesIn(owner.dataDir);
    const declare = ["worker", "drain", owner.name, "--dead", "--yes", "--assert", "the test has ended it"];
    await eventually(() => this.#node.json(declare), waitMs, "the worker is given up");
    await eventually(async () => (await this.#vm.owner()) !== owner, waitMs, "the VM fails over");
    await this.#cluster.revive();
    await this.#give("worker", "undrain", owner.name);
    await this.#cluster.workersAreHealthy();
    await this.#settled();
  }

  async #settled(): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      const { observed, secondCopy } = await this.#cluster.vm(this.#vm.name);
      return observed === "running" && (secondCopy?.state ?? "in-sync") === "in-sync";
    };
    await eventually(isSettled, waitMs, "the VM runs");
  }

  /** A disk grows past the node with the bitmaps, and the daemon itself frees the room of a deleted one. */
  async #changeDisks(): Promise<void> {
    const { name } = this.#vm;
    const offsetMib = fs.statSync(await this.#vm.diskPath()).size / mib;
    const wasDirect = hasDirectVolume((await this.#vm.qemuPid())!);
    await this.#give("volume", "create", name, "extra", "--size", "1");
    await this.#backUp();
    await this.#give("vm", "resize", name, "--volume", "extra", "--disk", "2");
    await this.#backUp();
    expect(hasDirectVolume((await this.#vm.qemuPid())!)).toBe(wasDirect);
    // A boot loader releases no disk.
    await this.#whileStopped(() => this.#give("volume", "detach", name, "extra"));
    await this.#vm.io([`write -P 9 0 ${2 * mib}`], offsetMib);
    await this.#backUp();
    expect(await this.#knowsChanges()).toBe(true);
    await this.#give("volume", "delete", name, "extra", "--yes");
    this.#deletedAtMib.push(offsetMib);
    for (const path of await this.#copyPaths())
      await eventually(() => fs.readFileSync(path)[offsetMib * mib] === 0, waitMs, `the disk is freed in ${path}`);
    expect(await this.#knowsChanges()).toBe(false);
  }

  /** Returns the file of the VM, and that of its replica if it has one. */
  async #copyPaths(): Promise<string[]> {
    const { uuid, ownerName, secondCopy } = await this.#cluster.vm(this.#vm.name);
    const workers = secondCopy == null ? [ownerName] : [ownerName, secondCopy.worker];
    return workers.map((worker) => join(this.#cluster.node(worker).dataDir, "vms", uuid, "disk.raw"));
  }

  async #knowsChanges(): Promise<boolean> {
    const base = (await latestArchive(join(this.#folder, "main", "next"), this.#vm.uuid))!;
    await base.close();
    const request = { name: this.#vm.name, series: "main", since: base.head.id };
    return this.#node.ask(async (client) => {
      for await (const { since } of client.vm.holdDisk(request)) return since === base.head.id;
      throw new Error("the disk was not held");
    });
  }
}
