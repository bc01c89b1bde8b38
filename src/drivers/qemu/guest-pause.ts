/**
 * Keeps the reasons why the guest of one QEMU is paused, and is the only code that resumes it. A restarted daemon finds
 * the reasons again before it sends any command:
 *
 *     user, arriving, awaits-link, link-work      marker files, which former releases read and write too
 *     lease-end                                   a marker file
 *     awaits-admission                            the files of `qemu-admission.ts`
 *     leaving, copy-failed, lost-writes, fenced   the events that QEMU has recorded
 *
 * `disk-error` follows from QEMU's first answer (`disk-errors.ts`).
 */

import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { type PauseReason, PauseReasons, type PauseStep } from "../../core/state-machine/model/vms/pause-reasons.ts";
import type { RunDir } from "../driver.ts";

/** The paths in the run directory. */
export const pauseMarkers = {
  user: "paused",
  arriving: "link/arriving",
  "awaits-link": "link/awaited.json",
  // Only for work on a copy in sync. After other work that was interrupted, the worker unlinks or resumes anyway.
  "link-work": "link/still",
  "lease-end": "lease-end",
} as const satisfies Partial<Record<PauseReason, string>>;

type MarkedReason = keyof typeof pauseMarkers;
const markedReasons = Object.keys(pauseMarkers) as readonly MarkedReason[];

export function hasMarker(dir: RunDir, reason: MarkedReason): boolean {
  return existsSync(join(dir.path, pauseMarkers[reason]));
}

export function writeMarker(dir: RunDir, reason: Exclude<MarkedReason, "awaits-link">): Promise<void> {
  return writeFile(join(dir.path, pauseMarkers[reason]), "", { mode: 0o600 });
}

export function removeMarker(dir: RunDir, reason: MarkedReason): Promise<void> {
  return rm(join(dir.path, pauseMarkers[reason]), { force: true });
}

export class GuestPause extends PauseReasons {
  readonly #dir: RunDir;

  constructor(dir: RunDir) {
    super();
    this.#dir = dir;
    for (const reason of markedReasons) if (hasMarker(dir, reason)) this.add(reason);
  }

  /** Like `end`, but first removes the markers of the reasons that end. */
  async endMarked(step: PauseStep): Promise<void> {
    const ending = this.endingWith(step);
    for (const reason of markedReasons) if (ending.includes(reason)) await removeMarker(this.#dir, reason);
    this.end(step);
  }

  /**
   * Resumes the guest, or returns false if a reason to pause remains. `send` must send synchronously, because a new
   * reason may be added at any time.
   */
  async resumeIfFree(send: (command: string) => Promise<unknown>): Promise<boolean> {
    if (!this.mayResume) return false;
    await send("cont");
    return true;
  }
}
