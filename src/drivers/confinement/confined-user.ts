/**
 * The users of confined programs. Each run gets a random number as its uid and gid, without an account. A number that
 * is derived from the pid would be the same in two pid namespaces of one machine.
 */

import { randomInt } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { setImmediate } from "node:timers/promises";

import { isError, logUnexpected, recover, tryOr } from "../../base/os/expected-errors.ts";

/** Above the subordinate ids of `useradd` and the containers of systemd, and below 2^31. */
export const confinedIds = { first: 2_100_000_000, last: 2_139_999_999 } as const;

/** All confined programs are in this group. The directories decide which of its files each of them reaches. */
export const fileGroup = 65524;

export function isConfinedId(id: number | undefined): id is number {
  return id !== undefined && id >= confinedIds.first && id <= confinedIds.last;
}

/** Returns a user that no process has. */
export function newUser(): number {
  for (;;) {
    const user = randomInt(confinedIds.first, confinedIds.last + 1);
    if (processesOf(user).length === 0) return user;
  }
}

/**
 * Whether the process runs as this user. Unlike its command line, a process cannot change that. The threads of a killed
 * process may still write when its first thread has ended, so all of them count.
 */
export function runsAs(pid: number, user: number): boolean {
  try {
    if (statSync(`/proc/${pid}`).uid !== user) return false;
    const status = readFileSync(`/proc/${pid}/status`, "latin1");
    return !/^State:\s+[ZX]/m.test(status) || !/^Threads:\s+[01]$/m.test(status);
  } catch (error) {
    if (!isError(error, "process-ended")) logUnexpected(error);
    return false; // it has ended
  }
}

/**
 * Kills all processes of this user, without waiting for their end. A process may stay blocked on a hung disk, but runs
 * no further instruction.
 */
export async function killProcessesOf(user: number): Promise<void> {
  const killed = new Set<number>();
  for (;;) {
    const found = processesOf(user).filter((pid) => !killed.has(pid));
    if (found.length === 0) return;
    for (const pid of found) {
      kill(pid);
      killed.add(pid);
    }
    await setImmediate();
  }
}

export function kill(pid: number): void {
  tryOr(() => process.kill(pid, "SIGKILL"), recover(undefined, "ESRCH"));
}

function processesOf(user: number): readonly number[] {
  return readdirSync("/proc")
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && runsAs(pid, user));
}
