/** Controls a running QEMU by QMP. The connection stays open: when it breaks, the VM may have ended. */

import { once } from "node:events";
import { existsSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

import type { GuestMachine } from "../../machine/model/qemu-record.ts";
import type { DeviceCount } from "../../usage/meter.ts";
import type { GuestDisks, RunDir, VmStatus, WaitingDisks } from "../driver.ts";
import type { HeldVolume, WriteTracking } from "../held-volume.ts";
import type { VmControl } from "../mechanism.ts";
import { BackupBitmaps } from "./backup-bitmaps.ts";
import { changeCd } from "./cd-drive.ts";
import { DiskErrors } from "./disk-errors.ts";
import { connectIn } from "../run-directory.ts";
import { screenSocket } from "./qemu-arguments.ts";
import { holdRunningVolume, releaseFormerHold } from "./qemu-hold.ts";
import { describeProcess } from "./qemu-description.ts";
import { QemuDisks } from "./qemu-disks.ts";
import { QemuMemory } from "./qemu-memory.ts";
import { type AskQemu, QmpClient } from "./qmp-client.ts";
import { QemuLink } from "./qemu-link.ts";
import { TpmWriter } from "./tpm.ts";
import { UserPorts } from "./user-port.ts";
import type { DiskFault } from "../../machine/model/volume-record.ts";

/** The socket appears some tens of milliseconds after the process. */
const connectRetryMs = 20;
const firstConnectMs = 5_000;

/** QMP's RunState (qapi/run-state.json) as a status of the driver. All other states mean that the guest runs. */
const statusWords: Readonly<Record<string, "paused" | "blocked" | "internal-error">> = {
  paused: "paused",
  "save-vm": "paused",
  "restore-vm": "paused",
  prelaunch: "paused",
  inmigrate: "paused",
  "finish-migrate": "paused",
  postmigrate: "paused",
  "internal-error": "internal-error",
  "io-error": "blocked",
};

interface BlockStats {
  readonly qdev?: string;
  readonly stats: { readonly rd_bytes: number; readonly wr_bytes: number };
}

/** Returns the file of the ISO image with this name, or null if this machine does not have it. */
export type CdPaths = (name: string | undefined) => Promise<string | null>;

export class QemuControl implements VmControl {
  readonly #dir: RunDir;
  readonly #hint: () => void;
  readonly memory: QemuMemory;
  readonly link: QemuLink;
  readonly #disks: QemuDisks;
  readonly #bitmaps: BackupBitmaps;
  readonly #tpm: TpmWriter;
  readonly #cds: CdPaths;
  readonly #userPorts: UserPorts;
  readonly #diskErrors: DiskErrors;
  /** Resolves when nothing is left of what a former daemon did with the disks. */
  readonly #released: Promise<void>;
  #client: Promise<QmpClient> | null = null;
  #closed = false;
  #guest: GuestMachine | undefined;
  #isDescribing = false;

  constructor(dir: RunDir, hint: () => void, pid: number, cds: CdPaths = async () => null) {
    this.#cds = cds;
    this.#dir = dir;
    this.#hint = hint;
    this.#userPorts = new UserPorts((command, args, deadlineMs) => this.#try(command, args, deadlineMs), pid);
    const ask: AskQemu = (command, args, deadlineMs) => this.#try(command, args, deadlineMs);
    this.link = new QemuLink(dir, {
      pid,
      run: async (command, args, ...more) => (await this.#connect(firstConnectMs)).execute(command, args, ...more),
      isMoving: () => this.memory.isSending,
      isHeld: () => this.#closed || this.memory.isSending || this.#diskErrors.isPaused,
    });
    this.memory = new QemuMemory(dir, ask, this.link);
    this.#bitmaps = new BackupBitmaps(dir, ask);
    this.#disks = new QemuDisks(dir, ask, this.link, () => this.#bitmaps.forget());
    this.#tpm = new TpmWriter(dir, (write) => this.link.asGuest(write));
    this.#diskErrors = new DiskErrors(dir, ask, () => this.memory.isSending || this.link.holdsGuest);
    this.memory.isVolumeHeld = true; // until the opposite is known
    this.#released = this.#connect(firstConnectMs)
      .then(() => releaseFormerHold(dir, ask))
      .then(() => this.#disks.finishFormer())
      .catch(() => undefined) // the next command tries again
      .finally(() => (this.memory.isVolumeHeld = false));
    this.#describe();
  }

  /** A guest that may reboot must not do so now: ctrl-alt-del turns its shutdown into a reboot. */
  async askToStop(again: boolean, deadlineMs: number): Promise<void> {
    await this.#try("set-action", { reboot: "shutdown" }, deadlineMs);
    const keys = ["ctrl", "alt", "delete"].map((data) => ({ type: "qcode", data }));
    if (again) await this.#try("send-key", { keys }, deadlineMs);
    else await this.#try("system_powerdown", {}, deadlineMs);
  }

  async quit(deadlineMs: number): Promise<void> {
    await this.#try("quit", {}, deadlineMs);
  }

  async status(deadlineMs: number): Promise<Exclude<VmStatus, "starting" | "gone">> {
    const stops = this.link.stops;
    const answer = await this.#try("query-status", {}, deadlineMs);
    const wasHeld = (this.link.holdsGuest && !this.link.isArriving) || this.link.stops !== stops;
    if (answer === null) return "unresponsive";
    const word = (answer as { readonly status?: unknown }).status;
    if (word === "io-error" && this.#diskErrors.isPaused) return "paused";
    if ((word === "paused" || word === "prelaunch") && wasHeld && !this.#diskErrors.isPaused) return "running";
    return typeof word === "string" ? (statusWords[word] ?? "running") : "unresponsive";
  }

  get diskFault(): DiskFault | null {
    if (this.link.hasLostWrites) return "failed";
    return this.link.hasFailed ? null : this.#diskErrors.fault;
  }

  get blocked(): string | null {
    if (this.diskFault === "failed") return "its disk fails on its worker";
    return this.link.hasFailed
      ? "the second copy of its disk has failed, and is being excluded"
      : this.#diskErrors.reason;
  }

  get guest(): GuestMachine | undefined {
    this.#describe(); // in case that an earlier attempt has failed
    return this.#guest;
  }

  #describe(): void {
    if (this.#guest !== undefined || this.#isDescribing) return;
    this.#isDescribing = true;
    describeProcess(this.#dir, (command) => this.#try(command, {}, firstConnectMs))
      .then((guest) => (this.#guest = guest))
      .catch(() => undefined) // QEMU has ended, or does not answer
      .finally(() => (this.#isDescribing = false));
  }

  async pause(deadlineMs: number): Promise<void> {
    await this.#diskErrors.setPaused(true);
    await this.#try("stop", {}, deadlineMs);
  }

  async resume(deadlineMs: number): Promise<void> {
    await this.#diskErrors.setPaused(false);
    this.memory.isSending = false;
    await this.link.completeJoin();
    if (!this.link.holdsGuest || (await this.#mustLeaveMove(deadlineMs))) await this.#try("cont", {}, deadlineMs);
    // If the guest came from another worker, its bridges still send packets there until they see one from here.
    await this.#try("announce-self", { initial: 50, max: 550, rounds: 5, step: 100 }, deadlineMs);
  }

  /**
   * After a transfer, QEMU changes no block nodes until the guest has continued. That is safe also with a link that has
   * failed: its server takes no second connection, so the next write stops the guest again.
   */
  async #mustLeaveMove(deadlineMs: number): Promise<boolean> {
    if (!this.link.hasFailed || this.link.hasLostWrites) return false;
    const answer = (await this.#try("query-status", {}, deadlineMs)) as { readonly status?: unknown } | null;
    return answer?.status === "postmigrate";
  }

  async holdVolume(atPoint: (hold: () => Promise<void>) => Promise<void>): Promise<HeldVolume> {
    await this.#released;
    await this.#tpm.flush();
    const ask: AskQemu = (command, args, deadlineMs) => this.#try(command, args, deadlineMs);
    return this.memory.holdVolume(() => holdRunningVolume(this.#dir, ask, atPoint));
  }

  async trackWrites(tracking: WriteTracking, hold: () => Promise<HeldVolume>): Promise<HeldVolume> {
    await this.#released;
    return this.#bitmaps.track(tracking, hold);
  }

  async fitDisks(volume: GuestDisks): Promise<WaitingDisks | null> {
    await this.#released;
    return this.#bitmaps.alone(() => this.memory.changeDisks(() => this.#fit(volume)));
  }

  async #fit(volume: GuestDisks): Promise<WaitingDisks | null> {
    const waiting = volume.diskMib === 0 ? null : await this.#disks.fit(volume);
    const hasDrive = await changeCd((...call) => this.#try(...call), await this.#cds(volume.cdrom));
    if (waiting !== null || hasDrive || volume.cdrom === undefined) return waiting;
    return { names: [volume.cdrom], reason: "it has no second CD drive yet" };
  }

  /** These are the requests of the guest, without those of backups, moves and the second copy. */
  async diskCounts(): Promise<readonly DeviceCount[]> {
    const found = ((await this.#try("query-blockstats", {}, firstConnectMs)) ?? []) as readonly BlockStats[];
    const timeMs = performance.now();
    return found.flatMap(({ qdev, stats }) =>
      qdev ? [{ device: qdev, timeMs, input: stats.rd_bytes, output: stats.wr_bytes }] : [],
    );
  }

  /** Only machines like a PC have a screen. */
  async openScreen(): Promise<Duplex | null> {
    if (!existsSync(join(this.#dir.path, screenSocket))) return null;
    const screen = connectIn(this.#dir, screenSocket);
    await once(screen, "connect");
    return screen;
  }

  connectUserPort(port: number): Promise<Socket> {
    return this.#userPorts.connect(port);
  }

  close(): void {
    this.#closed = true;
    this.#tpm.close();
    this.#diskErrors.close();
    void this.#client?.then(
      (client) => client.close(),
      () => undefined,
    );
  }

  /** Runs a command. Returns null if there is no answer within `deadlineMs`, which includes the time to connect. */
  async #try(command: string, args: Readonly<Record<string, unknown>>, deadlineMs: number): Promise<unknown> {
    const end = performance.now() + deadlineMs;
    const late = new AbortController();
    try {
      const client = await Promise.race([this.#connect(deadlineMs), delay(deadlineMs, null, { signal: late.signal })]);
      return client === null ? null : await client.execute(command, args, Math.max(1, end - performance.now()));
    } catch {
      return null; // ended, refused or too late: the caller checks /proc
    } finally {
      late.abort();
    }
  }

  #connect(deadlineMs: number): Promise<QmpClient> {
    this.#client ??= this.#open(performance.now() + deadlineMs).catch((error: unknown) => {
      this.#client = null;
      throw error;
    });
    return this.#client;
  }

  async #open(end: number): Promise<QmpClient> {
    for (;;) {
      let negotiated = false;
      try {
        const leftMs = Math.max(1, end - performance.now());
        const client = await QmpClient.connect(this.#dir, "qmp.sock", leftMs, () => {
          if (negotiated) this.#lost(); // until then, this loop tries again
        });
        negotiated = true;
        client.onEvent = (event) => {
          this.link.noteEvent(event);
          if (event.event === "BLOCK_IO_ERROR" && !this.link.hasFailed)
            this.#diskErrors.check(event.data["nospace"] === true);
        };
        if (this.#closed) client.close();
        else this.#diskErrors.check(); // events may have been missed
        return client;
      } catch (error) {
        if (this.#closed || performance.now() >= end) throw error;
        await delay(connectRetryMs, undefined, { ref: false });
      }
    }
  }

  #lost(): void {
    this.#client = null;
    this.#hint();
  }
}
