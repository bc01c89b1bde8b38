/**
 * Continues guests that QEMU has paused because their disk returned an error. QEMU keeps the failed request and repeats
 * it when the guest continues, so the guest never sees the error.
 */

import { existsSync } from "node:fs";
import { rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import type { RunDir } from "../driver.ts";
import type { AskQemu } from "./qmp-client.ts";

const answerMs = 5_000;
const retryMs = { full: 1_000, failed: 10_000 } as const;
/** Free space from which on the guest continues. */
const leastRoomBytes = 16 * 1024 * 1024;

export class DiskErrors {
  readonly #dir: RunDir;
  readonly #ask: AskQemu;
  /** Whether something else, such as a live migration, decides when the guest continues. */
  readonly #isHeld: () => boolean;
  #reason: string | null = null;
  /** The kind of the last error. `query-block` shows only that of the first one. */
  #wasFull: boolean | undefined;
  #isPaused = false;
  #isChecking = false;
  #mustCheck = false;
  #closed = false;

  constructor(dir: RunDir, ask: AskQemu, isHeld: () => boolean) {
    this.#dir = dir;
    this.#ask = ask;
    this.#isHeld = isHeld;
  }

  /** Why the guest is paused, or null. */
  get reason(): string | null {
    return this.#reason;
  }

  /** Whether a user has paused the guest. QEMU does not show this for a guest that it has paused itself. */
  get isPaused(): boolean {
    return this.#isPaused || existsSync(this.#mark);
  }

  /** Stores this in a file, from which a restarted daemon learns it. */
  async setPaused(isPaused: boolean): Promise<void> {
    this.#isPaused = isPaused;
    if (isPaused)
      await writeFile(this.#mark, "", { mode: 0o600 }).catch(() => undefined); // the disk may be full
    else await rm(this.#mark, { force: true });
  }

  /** Checks the guest. Called when QEMU has reported an error, with its kind, and when it may have done so before. */
  check(isFull?: boolean): void {
    this.#wasFull = isFull ?? this.#wasFull;
    this.#mustCheck = true;
    if (!this.#isChecking) void this.#checkGuest();
  }

  close(): void {
    this.#closed = true;
  }

  get #mark(): string {
    return join(this.#dir.path, "paused");
  }

  async #checkGuest(): Promise<void> {
    this.#isChecking = true;
    while (this.#mustCheck && !this.#closed) {
      this.#mustCheck = false;
      while (!this.#closed && (await this.#isBlocked())) {
        const isFull = this.#wasFull ?? (await this.#isFull());
        this.#reason = isFull
          ? "the disk of its worker is full"
          : "its worker cannot read or write its disk, and tries again";
        await delay(isFull ? retryMs.full : retryMs.failed, undefined, { ref: false });
        if (isFull && !(await this.#hasRoom())) continue;
        // No other step may come between this check and the command, because the guest might already run elsewhere.
        if (!this.#closed && !this.isPaused && !this.#isHeld()) await this.#ask("cont", {}, answerMs);
      }
      this.#reason = null;
    }
    this.#isChecking = false;
  }

  async #isBlocked(): Promise<boolean> {
    const { status } = ((await this.#ask("query-status", {}, answerMs)) ?? {}) as { readonly status?: unknown };
    return status === "io-error";
  }

  async #isFull(): Promise<boolean> {
    const devices = ((await this.#ask("query-block", {}, answerMs)) ?? []) as readonly { "io-status"?: unknown }[];
    return devices.some((device) => device["io-status"] === "nospace");
  }

  async #hasRoom(): Promise<boolean> {
    const found = await statfs(this.#dir.path).catch(() => null);
    return found !== null && found.bavail * found.bsize >= leastRoomBytes;
  }
}
