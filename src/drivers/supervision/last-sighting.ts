/**
 * When the process of a VM was last known to be alive, and when it was killed, by the files of its watchdog and its
 * guard. They write these also while no daemon runs.
 */

import { constants } from "node:fs";
import { appendFile } from "node:fs/promises";
import { join } from "node:path";

import type { Sighting } from "../../core/state-machine/model/records.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { RunDir } from "../driver.ts";
import { readTail } from "../log-tail.ts";
import { isOfFormerBoot } from "../present-boot.ts";
import { readIdentity, readJson } from "../run-directory.ts";
import { readDeadline } from "./lease-file.ts";

const reportedLine = (pid: number): string => `the end of process ${pid} is in the trace\n`;

/** Returns the latest time at which the watchdog or the guard found the process alive; undefined if none is known. */
export async function readAliveMs(dir: RunDir, pid: number): Promise<number | undefined> {
  return latestOf(pid, (await readTail(dir, "watchdog.log")).text, await readFence(dir, pid));
}

/** Returns the earliest time by which the watchdog or the guard had sent SIGKILL; undefined if none is known. */
export async function readKilledMs(dir: RunDir, pid: number): Promise<number | undefined> {
  return firstKillIn((await readTail(dir, "watchdog.log")).text, pid);
}

export interface EndedSighting {
  readonly pid: number;
  readonly sighting: Sighting;
}

/** Returns the last sighting of a process that has ended; null if it had no deadline, or `markReported` was called. */
export async function readUnreported(dir: RunDir): Promise<EndedSighting | null> {
  const stored = await readIdentity(dir);
  if (stored?.pid == null) return null;
  const { pid } = stored;
  const { text: log } = await readTail(dir, "watchdog.log");
  if (log.includes(reportedLine(pid))) return null;
  const fence = await readFence(dir, pid);
  const ended = { runs: false, killedMs: firstKillIn(log, pid) };
  if (isOfFormerBoot(stored)) {
    // After a power failure, the lease on the disk may be older than the other files.
    const { atMs: aliveMs, untilMs } = fence;
    return aliveMs === undefined || untilMs === undefined ? null : { pid, sighting: { aliveMs, ...ended, untilMs } };
  }
  const aliveMs = latestOf(pid, log, fence);
  const deadline = await readDeadline(dir);
  return aliveMs === undefined || deadline === null ? null : { pid, sighting: { aliveMs, ...ended, ...deadline } };
}

/** Keeps later daemons from reporting the same process again. It creates no file: the VM may be being deleted. */
export async function markReported(dir: RunDir, pid: number): Promise<void> {
  const flag = constants.O_WRONLY | constants.O_APPEND;
  // If this fails, the process is merely reported again.
  await appendFile(join(dir.path, "watchdog.log"), reportedLine(pid), { flag }).catch(ignore("absent", "disk-full"));
}

/** When the process was found alive just before it was killed, and the deadline that its watchdog had. */
interface Fence {
  readonly atMs?: number;
  readonly untilMs?: number;
}

async function readFence(dir: RunDir, pid: number): Promise<Fence> {
  const { pid: killed, atMs, untilMs } = (await readJson(dir, "fenced.json")) ?? {};
  if (killed !== pid || typeof atMs !== "number") return {};
  return typeof untilMs === "number" ? { atMs, untilMs } : { atMs };
}

function latestOf(pid: number, log: string, { atMs }: Fence): number | undefined {
  const times = [...timesIn(log, `process ${pid} was last seen alive`), ...(atMs === undefined ? [] : [atMs])];
  return times.length === 0 ? undefined : Math.max(...times);
}

function firstKillIn(log: string, pid: number): number | undefined {
  const times = timesIn(log, `process ${pid} had got SIGKILL`);
  return times.length === 0 ? undefined : Math.min(...times);
}

function timesIn(log: string, what: string): readonly number[] {
  return [...log.matchAll(new RegExp(`^${what} at (\\d+) ms$`, "gm"))].map(([, ms]) => Number(ms));
}
