/**
 * A volume that real QEMUs without a guest write, one after another. A model knows each write, and whether a backup may
 * know them. Each backup must get the changed blocks of the model.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Chance } from "../../../src/sim/world/chance.ts";
import { takeRestingBitmaps, trackRestingVolume } from "../../../src/drivers/disks/snapshots/dirty-bitmaps.ts";
import { type PointInTimeView, openOfflineView } from "../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { volumeBlockdev, volumeNode } from "../../../src/drivers/qemu/qemu-arguments.ts";
import { QemuControl } from "../../../src/drivers/qemu/qemu-control.ts";
import { Qmp } from "../../../src/drivers/qemu/qmp-commands.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";
import { clearRunDirectory, volumePath } from "../../../src/drivers/run-directory.ts";
import { processState } from "../../../src/drivers/vm-process.ts";
import { eventually } from "../support/eventually.ts";

const mib = 2 ** 20;
const waitMs = 60_000;
const allSeries = ["nightly", "move-db"] as const;

/** What may happen between two backups, so that the second one still knows the changes. */
export const harmlessEvents = [
  ...(["nothing", "failed backup", "new daemon", "restart", "new daemon in stop", "backup at rest"] as const),
  ...(["live move", "cancelled move"] as const),
];
/** After these, it must not. */
export const doubtfulEvents = [
  ...(["kill", "power cut", "write at rest", "write and backup at rest", "replaced file", "damaged marks"] as const),
  ...(["write before the daemon connects", "former release", "bypass", "resize", "resize at rest"] as const),
];
export type BitmapEvent = (typeof harmlessEvents)[number] | (typeof doubtfulEvents)[number];

interface Base {
  readonly id: string;
  readonly bytes: number;
  /** Null: the changes must not be known. */
  written: Set<number> | null;
}

interface Qemu {
  readonly child: ChildProcess;
  readonly exited: Promise<unknown>;
}

/** Plays each event with writes around it. Throws if a backup gets a wrong list of changed blocks. */
export async function play(seed: number, events: readonly BitmapEvent[], diskMib = 64, lasts = true): Promise<void> {
  const volume = new TrackedVolume(seed, diskMib, lasts);
  try {
    await volume.begin();
    for (const [at, event] of events.entries())
      await volume.step(event).catch((error: Error) => {
        throw new Error(`${error.message} (seed ${seed}, after ${events.slice(0, at + 1).join(", ")})`);
      });
  } finally {
    await volume.end();
  }
}

class TrackedVolume {
  readonly #root = fs.mkdtempSync(join(tmpdir(), "blixard-marks-"));
  readonly #chance: Chance;
  readonly #lasts: boolean;
  readonly #bases = new Map<string, Base>();
  readonly #qemus: Qemu[] = [];
  #dir = { path: join(this.#root, randomUUID()) };
  #diskMib: number;
  #control!: QemuControl;
  /** A second monitor, which stands for the guest. */
  #guest!: Qmp;

  constructor(seed: number, diskMib: number, lasts: boolean) {
    this.#chance = new Chance(seed);
    this.#diskMib = diskMib;
    this.#lasts = lasts;
  }

  get #qemu(): Qemu {
    return this.#qemus.at(-1)!;
  }

  get #path(): string {
    return volumePath(this.#dir);
  }

  async begin(): Promise<void> {
    await this.#makeVolume();
    await this.#start();
    for (const series of allSeries) await this.#backUp(series);
  }

  async end(): Promise<void> {
    this.#control?.close();
    for (const { child } of this.#qemus) child.kill("SIGKILL");
    await Promise.all(this.#qemus.map(({ exited }) => exited));
    fs.rmSync(this.#root, { recursive: true });
  }

  /** The second series often misses a backup, so that its marks pass through several events. */
  async step(event: BitmapEvent): Promise<void> {
    await this.#write();
    await this.#inject(event);
    await this.#write();
    await this.#backUp(allSeries[0]);
    if (this.#chance.below(3) === 0) await this.#backUp(allSeries[1]);
  }

  async #inject(event: BitmapEvent): Promise<void> {
    switch (event) {
      case "nothing":
        return;
      case "failed backup":
        return this.#backUp(allSeries[0], { fails: true });
      case "new daemon":
        this.#control.close();
        return this.#connect();
      case "restart":
        return this.#atRest(() => undefined);
      case "new daemon in stop":
        await this.#control.askToStop(false, waitMs);
        this.#control.close();
        await this.#shutDownGuest();
        this.#connect();
        await this.#ended();
        return this.#start();
      case "backup at rest":
        return this.#atRest(() => this.#backUp(allSeries[0], { isResting: true }));
      case "live move":
        return this.#move();
      case "cancelled move":
        return void (await this.#control.bitmapTracker.depart());
      case "kill":
        await this.#kill();
        return this.#start();
      case "power cut":
        return this.#cutPower();
      case "write at rest":
        return this.#atRest(() => this.#writeOutside());
      case "write and backup at rest":
        return this.#atRest(async () => {
          this.#writeOutside();
          await this.#backUp(allSeries[0], { isResting: true });
        });
      case "replaced file":
        return this.#atRest(() => {
          execFileSync("cp", ["--preserve=timestamps", this.#path, `${this.#path}.other`]);
          fs.renameSync(`${this.#path}.other`, this.#path);
          this.#doubt();
        });
      case "damaged marks":
        return this.#atRest(() => this.#damageBitmaps());
      case "write before the daemon connects":
        await this.#stop();
        return this.#start(() => this.#write().then(() => this.#doubt()));
      case "former release":
        return this.#runFormerRelease();
      case "bypass":
        await this.#control.bitmapTracker.forget();
        return this.#writeOutside();
      case "resize":
        await this.#guest.must("block_resize", { "node-name": volumeNode, size: (this.#diskMib += 1) * mib });
        return this.#doubt();
      case "resize at rest":
        return this.#atRest(() => {
          fs.truncateSync(this.#path, (this.#diskMib += 1) * mib);
          this.#doubt();
        });
    }
  }

  #doubt(): void {
    for (const base of this.#bases.values()) base.written = null;
  }

  /** Chooses a MiB that no backup lacks yet, if possible, so that each lost write shows. */
  #nextChunkIndex(): number {
    const isNew = (chunkIndex: number): boolean =>
      [...this.#bases.values()].every(({ written }) => !written?.has(chunkIndex));
    const chunkIndexes = Array.from({ length: 20 }, () => this.#chance.below(this.#diskMib));
    return chunkIndexes.find(isNew) ?? 0;
  }

  async #write(): Promise<void> {
    const chunkIndex = this.#nextChunkIndex();
    const line = `qemu-io ${volumeNode} "write -q -P 7 ${chunkIndex * mib} 512"`;
    await this.#guest.must("human-monitor-command", { "command-line": line });
    for (const { written } of this.#bases.values()) written?.add(chunkIndex);
  }

  #writeOutside(): void {
    const file = fs.openSync(this.#path, "r+");
    fs.writeSync(file, "outside", this.#nextChunkIndex() * mib);
    fs.closeSync(file);
    this.#doubt();
  }

  async #backUp(series: string, { fails = false, isResting = false } = {}): Promise<void> {
    const base = this.#bases.get(series);
    const tracking = { series, id: randomUUID(), since: base?.id ?? "", lasts: this.#lasts };
    const openView = (): Promise<PointInTimeView> => openOfflineView(this.#path, () => false);
    const view = await (isResting
      ? trackRestingVolume(this.#dir, await openView(), tracking, () => false)
      : this.#control.trackWrites(tracking, openView));
    await view.release();
    if (!fails) this.#bases.set(series, { id: tracking.id, bytes: view.bytes, written: new Set() });
    const expected = base?.written == null ? null : [...base.written].sort((one, other) => one - other);
    const told = view.changed === undefined ? null : chunkIndexesIn(view.changed);
    // After a resize, `disk-sections.ts` does not use the marks of a bitmap that has grown with the volume.
    if (String(told) === String(expected) || (base !== undefined && base.bytes !== view.bytes)) return;
    throw new Error(
      `${told === null ? "lost marks" : "wrong marks"}: backup ${series} got ${told}, expected ${expected}`,
    );
  }

  async #makeVolume(): Promise<void> {
    await clearRunDirectory(this.#dir);
    fs.writeFileSync(this.#path, "");
    fs.truncateSync(this.#path, this.#diskMib * mib);
  }

  async #launch(): Promise<void> {
    for (const socket of ["qmp.sock", "guest.sock"]) fs.rmSync(join(this.#dir.path, socket), { force: true });
    // prettier-ignore
    const args = [
      "-M", "none", "-nodefaults", "-display", "none",
      "-name", "db", "-uuid", this.#dir.path.slice(-36),
      "-blockdev", JSON.stringify(volumeBlockdev(volumeNode, "disk.raw")),
      "-qmp", "unix:qmp.sock,server=on,wait=off",
      "-qmp", "unix:guest.sock,server=on,wait=off",
    ];
    const child = spawn("qemu-system-x86_64", args, { cwd: this.#dir.path, stdio: "ignore" });
    this.#qemus.push({ child, exited: once(child, "exit") });
    const connect = () => QmpClient.connect(this.#dir, "guest.sock", waitMs, () => undefined).catch(() => undefined);
    const client = await eventually(connect, waitMs, "QEMU answers");
    this.#guest = new Qmp((...command) => client.ask(...command));
  }

  #connect(bitmaps: Awaited<ReturnType<typeof takeRestingBitmaps>> = null): void {
    const pid = this.#qemu.child.pid!;
    const identity = { pid, startTime: processState(pid)?.startTime ?? "" };
    this.#control = new QemuControl(this.#dir, () => undefined, identity, undefined, bitmaps);
  }

  /** Takes the steps of the driver. */
  async #start(beforeConnection?: () => Promise<void>): Promise<void> {
    await clearRunDirectory(this.#dir);
    const bitmaps = await takeRestingBitmaps(this.#dir);
    await this.#launch();
    await beforeConnection?.();
    this.#connect(bitmaps);
    await this.#control.bitmapTracker.settled();
  }

  /** After `askToStop`, a reset is a shutdown. */
  async #shutDownGuest(): Promise<void> {
    await this.#guest.ask("system_reset");
    if (!this.#lasts) this.#doubt();
  }

  /** The guest still writes after it was asked to stop. */
  async #stop(): Promise<void> {
    await this.#control.askToStop(false, waitMs);
    await this.#write();
    await this.#shutDownGuest();
    await this.#ended();
  }

  async #ended(): Promise<void> {
    await this.#qemu.exited;
    this.#control.close();
  }

  async #kill(): Promise<void> {
    this.#qemu.child.kill("SIGKILL");
    await this.#ended();
    this.#doubt();
  }

  async #atRest(work: () => unknown): Promise<void> {
    await this.#stop();
    await work();
    await this.#start();
  }

  /** The disk keeps a write of the guest, but not the new time of the file. */
  async #cutPower(): Promise<void> {
    const time = join(this.#root, "time");
    await this.#atRest(() => execFileSync("touch", ["-r", this.#path, time]));
    await this.#write();
    await this.#kill();
    execFileSync("touch", ["-r", time, this.#path]);
    await this.#start();
  }

  #damageBitmaps(): void {
    const path = join(this.#dir.path, "resting-marks.json");
    const bitmaps = Buffer.from(JSON.parse(fs.readFileSync(path, "utf8")).marks, "base64");
    // This is the checksum of gzip. Other changes may leave the content as it is.
    bitmaps[bitmaps.length - 8]! ^= 1;
    fs.writeFileSync(path, JSON.stringify({ marks: bitmaps.toString("base64") }));
    this.#doubt();
  }

  /** It runs the VM without a look at the files of marks, and then this release adopts the QEMU. */
  async #runFormerRelease(): Promise<void> {
    await this.#atRest(() => undefined);
    await this.#stop();
    await this.#launch();
    await this.#write();
    this.#doubt();
    this.#connect();
  }

  async #move(): Promise<void> {
    const lastBitmaps = await this.#control.bitmapTracker.depart();
    await this.#write();
    await this.#guest.must("stop");
    const bitmaps = await lastBitmaps();
    this.#qemu.child.kill("SIGKILL");
    await this.#ended();
    this.#dir = { path: join(this.#root, randomUUID()) };
    await this.#makeVolume();
    await this.#start();
    await this.#control.bitmapTracker.arrive(bitmaps);
    if (!this.#lasts) this.#doubt();
  }
}

function chunkIndexesIn(bits: Uint8Array): readonly number[] {
  const chunkIndexes: number[] = [];
  for (const [at, byte] of bits.entries())
    for (let bit = 0; byte >> bit !== 0; bit += 1) if ((byte >> bit) & 1) chunkIndexes.push(8 * at + bit);
  return chunkIndexes;
}
