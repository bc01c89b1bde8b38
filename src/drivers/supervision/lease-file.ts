/** The file `lease` of a run directory, by which the daemon gives the keepers of a VM its deadline. */

import { constants } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { noDeadlineMs } from "../../base/time-limits.ts";
import type { Sighting } from "../../core/state-machine/model/records.ts";
import { fallBack, logUnexpected, recover } from "../../base/os/expected-errors.ts";
import { sinceBootMs } from "../boot-clock.ts";
import type { RunDir } from "../driver.ts";

/** The latest deadline and when it was set. Older releases would take a file with another suffix for runner data. */
const renewalFile = "lease.new";

/**
 * Returns whether the latest process runs without a deadline. It must never get one: the guard of
 * release 0.6.0 then sleeps forever.
 */
export async function hasNoDeadline(dir: RunDir): Promise<boolean> {
  const text = await readFile(join(dir.path, "lease"), "latin1").catch(recover("", "ENOENT"));
  return text.startsWith(`${noDeadlineMs} `);
}

/** Returns the deadline of the latest process, and when it was written. Null if it has none, or that is unknown. */
export async function readDeadline(dir: RunDir): Promise<Pick<Sighting, "untilMs" | "renewedMs"> | null> {
  const [untilMs] = await readNumbers(dir, "lease");
  if (untilMs === undefined || untilMs >= noDeadlineMs) return null;
  // Ignore the renewal time of an earlier deadline, which could suggest a false violation. That of a later deadline
  // only weakens the check.
  const [recordedUntilMs = 0, renewedMs] = await readNumbers(dir, renewalFile);
  return renewedMs === undefined || recordedUntilMs < untilMs ? { untilMs } : { untilMs, renewedMs };
}

/** Returns whether the latest process has a deadline that is not later than `atMs`. */
export async function isPastDeadline(dir: RunDir, atMs: number): Promise<boolean> {
  return atMs >= ((await readDeadline(dir))?.untilMs ?? Infinity);
}

/**
 * Records the time of the renewal first, so that a killed daemon leaves no deadline without it. The time has a file of
 * its own, because the watchdogs of former releases allow no further field in `lease`.
 */
export async function writeDeadline(dir: RunDir, untilMs: number): Promise<void> {
  const renewedMs = Math.ceil(sinceBootMs() / 1000) * 1000;
  await writeNumbers(dir, renewalFile, [untilMs, renewedMs]).catch(logUnexpected);
  await writeNumbers(dir, "lease", [untilMs]);
}

/**
 * Writes the numbers twice, in place and always with the same length: a reader gets the old ones, the new ones, or a
 * text that it recognises as incomplete.
 */
async function writeNumbers(dir: RunDir, name: string, numbers: readonly number[]): Promise<void> {
  const text = numbers.map((number) => String(number).padStart(15, "0")).join(",");
  const flag = constants.O_RDWR | constants.O_CREAT;
  await writeFile(join(dir.path, name), `${text} ${text}\n`, { flag, mode: 0o600 });
}

/** Returns no numbers if the file is unreadable or incomplete. */
async function readNumbers(dir: RunDir, name: string): Promise<readonly number[]> {
  const text = await readFile(join(dir.path, name), "latin1").catch(fallBack("", "absent"));
  return /^([\d,]+) \1\n/.exec(text)?.[1]?.split(",").map(Number) ?? [];
}
