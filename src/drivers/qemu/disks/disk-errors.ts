/**
 * Continues guests that QEMU has paused because their disk returned an error. QEMU keeps the failed request and repeats
 * it when the guest continues, so the guest never sees the error. A failed flush is the exception: the kernel may have
 * dropped the writes, so QEMU repeats the error for all later flushes. Its events do not tell flushes from writes.
 */

import { statfs } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

import type { DiskFault } from "../../../core/state-machine/model/disks/volume-record.ts";
import { ignore, isError, logUnexpected } from "../../../base/os/expected-errors.ts";
import type { RunDir } from "../../driver.ts";
import type { GuestPause } from "../guest-pause.ts";
import { usesCephVolume } from "./qemu-admission.ts";
import { type Qmp, QmpError } from "../qmp-commands.ts";
import { volumeDirectory } from "../../disks/volumes/volume-directory.ts";

const retryMs = { full: 1_000, failed: 10_000 } as const;
/** The guest is resumed once this much space is free. */
const leastFreeBytes = 16 * 1024 * 1024;
/** A disk that is full for this long counts as permanently full. */
const staysFullMs = 30_000;
/** Errors that are less than this far apart form one series. */
const calmMs = 60_000;
/** After this many ENOSPC errors despite free space, assume that QEMU is repeating the error of a failed flush. */
const mostFutileRetries = 3;

/** A series of errors. `retries` counts those since the disk was last found full. */
interface Trouble {
  readonly sinceMs: number;
  lastMs: number;
  retries: number;
}

export class DiskErrors {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;
  readonly #pause: GuestPause;
  #reason: string | null = null;
  #fault: DiskFault | null = null;
  #trouble: Trouble = { sinceMs: 0, lastMs: -Infinity, retries: 0 };
  /** The kind of the last error. `query-block` shows only that of the first one. */
  #wasFull: boolean | undefined;
  #isChecking = false;
  #mustCheck = false;
  #closed = false;

  constructor(dir: RunDir, qmp: Qmp, pause: GuestPause) {
    this.#dir = dir;
    // An error is reported only once, so a check that gave up would leave the guest paused.
    this.#qmp = qmp.withLimit(Infinity);
    this.#pause = pause;
  }

  /** Why the guest is paused, or null. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Set while the guest is paused, and that will probably not pass by itself. */
  get fault(): DiskFault | null {
    return this.#fault;
  }

  /** Checks whether a disk error has paused the guest. Called on each error, and if events may have been missed. */
  check(isFull?: boolean): void {
    this.#wasFull = isFull ?? this.#wasFull;
    this.#mustCheck = true;
    if (!this.#isChecking) void this.#checkGuest();
  }

  close(): void {
    this.#closed = true;
  }

  async #checkGuest(): Promise<void> {
    this.#isChecking = true;
    while (this.#mustCheck && !this.#closed) {
      this.#mustCheck = false;
      // QEMU can refuse only a query here. The next disk error repeats the check.
      await this.#qmp.cleanUp(() => this.#continueGuest()).catch(ignore(QmpError));
      this.#pause.end("retry");
      this.#reason = null;
      this.#fault = null;
    }
    this.#isChecking = false;
  }

  async #continueGuest(): Promise<void> {
    while (!this.#closed && (await this.#qmp.runState()) === "io-error") {
      this.#pause.add("disk-error");
      const isFull = await this.#assess();
      await delay(isFull ? retryMs.full : retryMs.failed, undefined, { ref: false });
      if ((isFull && !(await this.#hasSpace())) || this.#closed) continue;
      this.#pause.end("retry");
      if (await this.#pause.resumeIfFree((command) => this.#qmp.attempt(command))) this.#trouble.retries += 1;
    }
  }

  /** Sets the reason and the fault of a paused guest. Returns whether it waits for free space. */
  async #assess(): Promise<boolean> {
    const nowMs = performance.now();
    if (nowMs - this.#trouble.lastMs > calmMs) this.#trouble = { sinceMs: nowMs, lastMs: nowMs, retries: 0 };
    const trouble = this.#trouble;
    trouble.lastMs = nowMs;
    // Local free space is irrelevant for a volume in Ceph, and it has no replica that could take over.
    if (usesCephVolume(this.#dir)) {
      this.#reason = "Ceph has refused to read or write its disk, and its worker tries again";
      return false;
    }
    const wasFull = this.#wasFull ?? (await this.#isFull());
    if (wasFull && !(await this.#hasSpace())) trouble.retries = 0;
    const isFull = wasFull && trouble.retries < mostFutileRetries;
    if (isFull) this.#fault = nowMs - trouble.sinceMs >= staysFullMs ? "full" : null;
    else this.#fault = trouble.retries > 0 ? "failed" : null;
    this.#reason = isFull
      ? "the disk of its worker is full"
      : "its worker cannot read or write its disk, and tries again";
    return isFull;
  }

  async #isFull(): Promise<boolean> {
    const devices = await this.#qmp.must<readonly { "io-status"?: unknown }[]>("query-block");
    return devices.some((device) => device["io-status"] === "nospace");
  }

  async #hasSpace(): Promise<boolean> {
    try {
      const { bavail, bsize } = await statfs(volumeDirectory(this.#dir));
      return bavail * bsize >= leastFreeBytes;
    } catch (error) {
      if (!isError(error, "POOL_UNAVAILABLE")) logUnexpected(error);
      return false;
    }
  }
}
