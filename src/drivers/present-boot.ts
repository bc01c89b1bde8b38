/** Identifies the time since this machine or container was started. */

import { readFileSync } from "node:fs";
import { sinceBootMs } from "./boot-clock.ts";
import { processState, startedMs } from "./vm-process.ts";

/**
 * Returns a text that differs after every restart, which ends all processes. The id of the kernel is not sufficient,
 * because a container that restarts keeps it. Process 1 of the container is then another one.
 */
export function presentBoot(): string {
  boot ??= `${kernelBootId()} ${processState(1)?.startTime ?? ""}`;
  return boot;
}

/** Returns the id that the kernel has drawn at its boot. The page cache lives as long as this id. */
export function kernelBootId(): string {
  return readFileSync("/proc/sys/kernel/random/boot_id", "latin1").trim();
}

/** Returns when that time began, by the wall clock. A container starts later than its kernel. */
export function bootDateMs(): number {
  return Date.now() - sinceBootMs() + startedMs(processState(1) ?? { startTime: "0" });
}

/** Whether the machine has restarted since the process of a stored identity was started. */
export function isOfFormerBoot(stored: { readonly boot?: string }): boolean {
  return stored.boot !== undefined && stored.boot !== presentBoot();
}

let boot: string | undefined;
