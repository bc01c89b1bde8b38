/** Judges and describes the progress of a transfer of memory. */

import type { MemoryProgress } from "../../../drivers/driver.ts";

const mebibyte = 2 ** 20;

/** QEMU raises the throttle only after two passes in which the guest has changed too much. */
const passesWithoutGain = 2;

/**
 * Detects whether a memory transfer converges. A busy guest causes traffic forever, and every pass ends with almost
 * nothing left, so passes are compared by the dirty memory at their start. One pass of a large guest takes minutes, so
 * progress within a pass counts too.
 */
export class Convergence {
  #last = { pass: 0, leftMib: Infinity };
  #smallestPassMib = Infinity;
  #mostThrottle = 0;
  #passOfGain = 0;

  /**
   * Returns true if the transfer converges: a pass begins with less dirty memory than all earlier ones, or the throttle
   * is at a new high. For `passesWithoutGain` passes after such a gain, progress within a pass counts too.
   */
  advances({ leftBytes, pass, throttlePercent }: MemoryProgress): boolean {
    const leftMib = Math.ceil(leftBytes / mebibyte);
    const isNewPass = pass !== this.#last.pass;
    const shrinks = !isNewPass && leftMib < this.#last.leftMib;
    const isGain = (isNewPass && leftMib < this.#smallestPassMib) || throttlePercent > this.#mostThrottle;
    this.#last = { pass, leftMib };
    if (isNewPass) this.#smallestPassMib = Math.min(this.#smallestPassMib, leftMib);
    this.#mostThrottle = Math.max(this.#mostThrottle, throttlePercent);
    if (isGain) this.#passOfGain = pass;
    return isGain || (shrinks && pass - this.#passOfGain <= passesWithoutGain);
  }
}

export function progressText({ totalBytes, leftBytes, pass, throttlePercent }: MemoryProgress): string {
  const [left, total] = [leftBytes, totalBytes].map((bytes) => Math.round(bytes / mebibyte));
  const again = pass > 1 ? ` in pass ${pass}` : "";
  const slowed = throttlePercent > 0 ? `; the guest is slowed down by ${throttlePercent} %` : "";
  return `${left} of ${total} MiB of memory left to send${again}${slowed}`;
}
