/** Clock for leases: milliseconds since the machine booted. */

import { openSync, readSync } from "node:fs";

/**
 * Returns the time since boot, in steps of 10 ms. All processes of the machine read the same value, so deadlines can be
 * passed between them. The clock never goes back, and it includes the time in which the machine is suspended
 * (CLOCK_BOOTTIME, which /proc/uptime shows): other machines continue then, so a clock that stopped would let a VM run
 * beyond its lease.
 */
export function sinceBootMs(): number {
  // The file stays open, because an idle worker reads it thirty times a second.
  const length = readSync((file ??= openSync("/proc/uptime", "r")), text, 0, text.length, 0);
  return Number(text.toString("latin1", 0, length).split(" ", 1)[0]) * 1000;
}

let file: number | undefined;
const text = Buffer.alloc(64);
