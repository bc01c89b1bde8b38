/**
 * Finds out in which processes the guest of a VM runs. During a live migration, the VM has a second process: QEMU at
 * the target waits for the memory, and QEMU at the source stays suspended after it has sent it.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { guestsIn } from "../system/support/evidence.ts";
import { isFrozen } from "../system/support/freezer-here.ts";
import type { OwnProcess } from "../system/support/own-processes.ts";

/** Returns the processes in `directory` in which the guest of the VM `uuid` runs. More than one is an error. */
export function runningGuests(directory: string, uuid: string): readonly OwnProcess[] {
  const first = guestsIn(directory, uuid).filter(isRunning);
  if (first.length < 2) return first;
  // The guest may have gone from one process to the other between the two checks. It does not return that soon.
  const second = guestsIn(directory, uuid).filter(isRunning);
  return first.filter(({ pid }) => second.some((other) => other.pid === pid));
}

function isRunning({ pid, directory, commandLine }: OwnProcess): boolean {
  return !isFrozen(pid) && doesGuestRun(commandLine, eventsIn(directory));
}

/**
 * Whether QEMU runs its guest, according to its events (qapi/run-state.json), which it writes itself. A process without
 * events, such as that of another driver, runs its guest unless it was started to wait for memory.
 */
export function doesGuestRun(commandLine: readonly string[], events: string): boolean {
  const last = [...events.matchAll(/"event": ?"(STOP|RESUME)"/g)].at(-1)?.[1];
  return last === undefined ? !commandLine.includes("-incoming") : last === "RESUME";
}

function eventsIn(directory: string): string {
  try {
    return readFileSync(join(directory, "events.out"), "utf8");
  } catch {
    return "";
  }
}
