/**
 * Transfers the memory of a running QEMU as a stream of bytes, by its live migration. The guest runs during most of the
 * transfer and is paused for the last part. QEMU uses a socket in the run directory, because its sandbox does not allow
 * it to start programs (`exec:` would kill it).
 */

import { rm } from "node:fs/promises";
import type { Socket } from "node:net";
import { once } from "node:events";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

import { nextBackoffMs } from "../../base/backoff.ts";
import { assert } from "../../base/assert.ts";
import { fallBack, reportedElsewhere, sleep } from "../../base/os/expected-errors.ts";
import { UserError } from "../../base/errors.ts";
import { briefMs, hangMs, within } from "../../base/time-limits.ts";
import type { PauseReasons } from "../../core/state-machine/model/vms/pause-reasons.ts";
import type { MemoryProgress, OnProgress, RunDir, SendOptions, VmMemory } from "../driver.ts";
import type { PointInTimeView } from "../disks/snapshots/point-in-time-view.ts";
import { closeIn, connectIn, listenIn } from "../run-directory.ts";
import { DiskMirror } from "./disks/disk-mirror.ts";
import { usesCephVolume } from "./disks/qemu-admission.ts";
import { acceleratorOf } from "./accelerator.ts";
import { memorySocket } from "./qemu-arguments.ts";
import type { QemuLink } from "./links/qemu-link.ts";
import { isQmpError, type Qmp, QmpError } from "./qmp-commands.ts";
import { recordedState } from "./recorded-state.ts";

const pollMs = 5;
const endPoll = { firstMs: pollMs, lastMs: 200, factor: 1.3 };
/**
 * Longest pause of the guest for the last part, which QEMU estimates from the transfer so far. While the pause would be
 * longer, QEMU repeats the pages that the guest has changed.
 *
 * Without KVM, QEMU before 9.0 misses changes when it repeats pages while the guest runs, which damages the memory of
 * the guest (fixed by "physmem: Fix migration dirty bitmap coherency with TCG memory access"). With a limit of 0 it
 * does not repeat them: it sends all pages once, then suspends the guest and sends those that have changed.
 */
const downtimeLimitMs = { default: 100, lossy: 0 } as const;
const firstWithoutLoss = 9;
/** In effect no limit. QEMU's default is that of a gigabit network. */
const bandwidth = 16 * 1024 * 1024 * 1024;
const progressEveryMs = 500;

/** QMP's MigrationStatus (qapi/migration.json) when no transfer is in progress. */
const settledWords: ReadonlySet<string> = new Set(["none", "completed", "failed", "cancelled"]);

/** The part of QMP's MigrationInfo that is used here. */
interface MigrationInfo {
  readonly status?: string;
  readonly "error-desc"?: string;
  readonly downtime?: number;
  readonly ram?: { readonly total: number; readonly remaining: number; readonly "dirty-sync-count": number };
  readonly "cpu-throttle-percentage"?: number;
}

export class QemuMemory implements VmMemory {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;
  readonly #pause: PauseReasons;
  /** Whether this daemon has begun a transfer. */
  #hasBegun = false;
  /** Whether a backup or a snapshot reads the volume, or the guest gets other disks. Only assertions read it. */
  #hasOpenView = false;
  readonly #disk: DiskMirror;
  readonly #link: Pick<QemuLink, "beginMove">;
  /** Resolves when QEMU has ended the last transfer that has failed. */
  #cancelled: Promise<void> = Promise.resolve();
  /** Settles when the last mirror of the disks is complete, or QEMU has removed it after a failure. */
  #mirrored: Promise<void> = Promise.resolve();
  /** Resolves when QEMU has ended what an earlier daemon has begun. */
  #formerEnded: Promise<void> = Promise.resolve();
  #acceptsVolume = false;

  constructor(dir: RunDir, qmp: Qmp, link: Pick<QemuLink, "beginMove">, pause: PauseReasons) {
    this.#pause = pause;
    this.#link = link;
    this.#dir = dir;
    this.#qmp = qmp;
    this.#disk = new DiskMirror(dir, qmp);
  }

  /** A point-in-time view and a mirror both sit between guest and volume, so one of them would miss writes. */
  #assertNoView(): void {
    assert(!this.#hasOpenView, "the table of jobs admits one backup, snapshot, resize or live migration at a time");
  }

  /** Waits for QEMU to clean up after a cancelled live migration, whose job ends early so that a stop never waits. */
  async #beginView(): Promise<void> {
    await within(hangMs, Promise.allSettled([this.#mirrored, this.#cancelled, this.#formerEnded]), []);
    if (this.#disk.isActive || this.#pause.has("leaving"))
      throw new UserError("CONFLICT", "QEMU has not confirmed the end of the VM's live migration", {
        next: "See `blixard vm status`, and run the command again.",
      });
    this.#assertNoView();
    this.#hasOpenView = true;
  }

  async openView(openView: () => Promise<PointInTimeView>): Promise<PointInTimeView> {
    await this.#beginView();
    try {
      const view = await openView();
      return { ...view, release: () => view.release().finally(() => (this.#hasOpenView = false)) };
    } catch (error) {
      this.#hasOpenView = false;
      throw error;
    }
  }

  async changeDisks<T>(change: () => Promise<T>): Promise<T> {
    await this.#beginView();
    return change().finally(() => (this.#hasOpenView = false));
  }

  mirrorDisk(target: Duplex, signal: AbortSignal, onProgress: OnProgress): Promise<void> {
    const formerEnds = [this.#mirrored.catch(reportedElsewhere), this.#cancelled, this.#formerEnded];
    this.#mirrored = Promise.all(formerEnds).then(() => {
      this.#assertNoView();
      return this.#disk.begin(target, signal, onProgress);
    });
    return this.#mirrored;
  }

  acceptVolume(): Promise<Duplex> {
    assert(!this.#hasBegun, "no other worker writes the volume of the source of a live migration");
    this.#acceptsVolume = true;
    return this.#disk.accept();
  }

  async *send({ signal, onProgress, linkedSince }: SendOptions): AsyncGenerator<Buffer> {
    await Promise.all([this.#cancelled, this.#formerEnded]);
    await rm(join(this.#dir.path, memorySocket), { force: true });
    const server = await listenIn(this.#dir, memorySocket);
    const over = new AbortController();
    let sent = false;
    let begun = Promise.resolve();
    let socket: Socket | undefined;
    server.once("connection", (accepted: Socket) => (socket = accepted.on("error", () => undefined)));
    // A reader that has stalled never continues this generator, so the signal must end the transfer by itself.
    const end = (): void => {
      if (over.signal.aborted) return;
      over.abort();
      closeIn(this.#dir, memorySocket, server);
      socket?.destroy(); // QEMU may answer nothing while it waits for a reader
      if (!sent) this.#cancelled = begun.catch(reportedElsewhere).then(() => this.#cancel());
    };
    try {
      signal.throwIfAborted();
      signal.addEventListener("abort", end, { once: true });
      const connected = once(server, "connection", { signal: over.signal }) as Promise<[Socket]>;
      connected.catch(reportedElsewhere); // it is awaited below
      await (begun = this.#begin(linkedSince));
      const [stream] = await within(hangMs, connected, []);
      if (stream === undefined) throw new UserError("DRIVER_FAILED", "QEMU has not begun to send the memory");
      if (onProgress !== undefined) void this.#watch(onProgress, over.signal);
      if (this.#disk.isActive) this.#finishVolume().catch((error: Error) => stream.destroy(error));
      for await (const piece of stream) yield piece as Buffer;
      await this.#settled("query-migrate", "completed");
      sent = true;
    } finally {
      end();
      await this.#cancelled;
    }
  }

  async #begin(linkedSince: number | undefined): Promise<void> {
    await this.#link.beginMove(linkedSince, () => {
      this.#assertNoView();
      this.#hasBegun = true;
      this.#pause.add("leaving");
    });
    const hasTargetAll = this.#disk.isActive || linkedSince !== undefined || usesCephVolume(this.#dir);
    if (!hasTargetAll && (await this.#disk.exists()))
      throw new UserError("DRIVER_FAILED", "the disk of the VM was not sent");
    const isLossy = await this.#missesChanges();
    const downtimeLimit = downtimeLimitMs[isLossy ? "lossy" : "default"];
    await this.#qmp.must("migrate-set-parameters", { "downtime-limit": downtimeLimit, "max-bandwidth": bandwidth });
    const capabilities = [
      // QEMU suspends the guest before the last part of the memory, and waits until the volumes are equal.
      { capability: "pause-before-switchover", state: this.#disk.isActive },
      // QEMU slows down a guest that changes its memory faster than it is sent.
      { capability: "auto-converge", state: !isLossy },
      // For `recordedState`.
      { capability: "events", state: true },
    ];
    await this.#qmp.must("migrate-set-capabilities", { capabilities });
    await this.#qmp.must("migrate", { uri: `unix:${memorySocket}` });
  }

  async #watch(onProgress: (progress: MemoryProgress) => void, over: AbortSignal): Promise<void> {
    while (await sleep(progressEveryMs, { signal: over })) {
      const answer = await this.#qmp.must<MigrationInfo>("query-migrate").catch(fallBack(null, QmpError)); // no progress is known
      if (answer?.ram === undefined || over.aborted) continue;
      const { total: totalBytes, remaining: leftBytes, "dirty-sync-count": pass } = answer.ram;
      const throttlePercent = answer["cpu-throttle-percentage"] ?? 0;
      onProgress({ totalBytes, leftBytes, pass: Math.max(1, pass), throttlePercent });
    }
  }

  async #cancel(): Promise<void> {
    this.#disk.disconnect(); // QEMU may answer nothing while it waits for the target
    await this.#qmp.cleanUp((qmp) => qmp.attempt("migrate_cancel"));
    await this.#endFormer();
    this.#pause.end("cancel-move");
  }

  /** Whether QEMU misses changes of the guest if it repeats pages. */
  async #missesChanges(): Promise<boolean> {
    const accelerator = await acceleratorOf(this.#qmp);
    const { qemu } = await this.#qmp.must<{ readonly qemu: { major: number } }>("query-version");
    return accelerator !== "kvm" && qemu.major < firstWithoutLoss;
  }

  async #finishVolume(): Promise<void> {
    await this.#settled("query-migrate", "pre-switchover", Infinity);
    await this.#disk.finish();
    await this.#qmp.must("migrate-continue", { state: "pre-switchover" });
  }

  /**
   * Connects only when the first piece is there. From 10.1 on, QEMU does nothing else between the connection and its
   * first bytes, so it would not accept the disks, which come before the memory.
   */
  async receive(pieces: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#qmp.runState(); // fails early if QEMU ends while it starts
    let socket: Socket | undefined;
    let broken: Promise<never> | undefined;
    try {
      for await (const piece of pieces) {
        socket ??= await this.#connect();
        broken ??= failureOf(socket);
        if (!socket.write(piece)) await Promise.race([once(socket, "drain"), broken]);
      }
      if (socket === undefined) throw new UserError("DRIVER_FAILED", "the source has sent no memory");
      socket.end();
      await this.#settled("query-status", "paused");
      if (this.#acceptsVolume) await this.#disk.seal();
    } catch (error) {
      throw error instanceof UserError
        ? error
        : new UserError("DRIVER_FAILED", `QEMU did not receive the memory: ${String(error)}`);
    } finally {
      socket?.destroy();
      await rm(join(this.#dir.path, memorySocket), { force: true });
    }
  }

  /** Returns false if QEMU does not answer: it may have received its memory, so the caller must keep the process. */
  async isAwaited(): Promise<boolean> {
    return (await this.#qmp.runState().catch(fallBack(null, QmpError))) === "inmigrate";
  }

  /** Falls back to the recorded events if QEMU does not answer, because the adoption of all VMs waits for this. */
  async sent(): Promise<{ readonly pausedMs: number } | null> {
    await this.#cancelled;
    const isOwn = this.#hasBegun && this.#pause.has("leaving");
    if (!isOwn) this.#formerEnded = this.#formerEnded.then(() => this.#endFormer());
    const asked = this.#formerEnded
      .then(async () => {
        if ((await this.#qmp.runState()) !== "postmigrate") return null;
        return { pausedMs: (await this.#qmp.must<MigrationInfo>("query-migrate")).downtime ?? 0 };
      })
      .catch((error: unknown) => (isQmpError(error, "ended") ? null : fallBack("unknown" as const, QmpError)(error)));
    const answer = await within(briefMs, asked, "unknown" as const);
    if (answer !== "unknown") return answer;
    return (await recordedState(this.#dir)) === "sent" ? { pausedMs: 0 } : null;
  }

  /** Ends a migration that an earlier daemon left unfinished. A guest suspended for the switchover continues. */
  async #endFormer(): Promise<void> {
    await this.#qmp.cleanUp(async (qmp) => {
      // Skip a target in `inmigrate`: the migration that it reports may be the one that it still waits for.
      for (let pauseMs = pollMs; (await qmp.runState()) !== "inmigrate"; pauseMs = nextBackoffMs(endPoll, pauseMs)) {
        const { status = "none" } = await qmp.must<MigrationInfo>("query-migrate");
        if (settledWords.has(status)) break;
        if (status === "pre-switchover") await qmp.attempt("migrate_cancel");
        await delay(pauseMs);
      }
    });
    await this.#disk.abandon();
  }

  /** Connects to the socket, which QEMU opens while it starts. */
  async #connect(): Promise<Socket> {
    const end = performance.now() + briefMs;
    for (;;) {
      const socket = connectIn(this.#dir, memorySocket);
      try {
        await once(socket, "connect");
        return socket;
      } catch (error) {
        if (performance.now() >= end)
          throw new UserError("DRIVER_FAILED", `QEMU does not wait for memory: ${String(error)}`);
        await delay(pollMs * 4);
      }
    }
  }

  /** Waits until QEMU reports the status `wanted`. */
  async #settled(query: "query-migrate" | "query-status", wanted: string, withinMs = hangMs): Promise<void> {
    const end = performance.now() + withinMs;
    for (;;) {
      const { status = "none", "error-desc": why = "" } = await this.#qmp
        .withLimit(withinMs)
        .must<MigrationInfo>(query);
      if (status === wanted) return;
      if (status === "failed" || status === "cancelled" || performance.now() >= end) {
        throw new UserError(
          "DRIVER_FAILED",
          `QEMU did not move the memory: it is ${status}${why === "" ? "" : `, ${why}`}`,
        );
      }
      await delay(pollMs);
    }
  }
}

/** Returns a promise that rejects with the first error of the socket. Nobody has to wait for it. */
function failureOf(socket: Socket): Promise<never> {
  const failure = new Promise<never>((_, reject) => socket.once("error", reject));
  failure.catch(reportedElsewhere);
  return failure;
}
