/** Reads the events that QEMU has recorded about the link to a replica, also while no daemon ran. */

import { stat } from "node:fs/promises";
import { join } from "node:path";

import { ignore } from "../../../base/os/expected-errors.ts";
import type { CopyTarget, RunDir } from "../../driver.ts";
import { nodes } from "./link-nodes.ts";
import { readTail } from "../../log-tail.ts";

/**
 * Returns whether a request to the copy has failed since the link in the directory `link` began. QEMU pauses the guest
 * after a failed write of a disk. After one of the firmware it does not, so only this event shows the loss.
 */
export async function hasCopyFailed(dir: RunDir, link: RunDir): Promise<boolean> {
  const { text, isWhole } = await readTail(dir, "events.out");
  const lines = text.split("\n");
  // A failure may have come just before the lines that were read.
  const last = lines.findLast(isOfCopy) ?? (isWhole ? undefined : lines[0]);
  if (last === undefined) return false;
  const beganMs = (await stat(join(link.path, "link.json")).catch(ignore("absent")))?.mtimeMs ?? 0;
  return (timeOf(last) ?? Infinity) >= beganMs;
}

/** Returns whether a flush of the own file has failed since the guest was last resumed. */
export async function hasLostWrites(dir: RunDir): Promise<boolean> {
  const { text } = await readTail(dir, "events.out");
  const lines = text.slice(text.lastIndexOf('"RESUME"') + 1).split("\n");
  return lines.some((line) => ["QUORUM_REPORT_BAD", nodes.mine, "flush"].every((word) => line.includes(`"${word}"`)));
}

/** QEMU holds back an event for up to a second after one of the same kind, and drops it if it exits meanwhile. */
const eventThrottleMs = 2_000;
const failures = /"(QUORUM_\w+|BLOCK_IO_ERROR)"/;

/** Returns the content of `linked.json` for a link that begins now, with a copy that is equal to the volume. */
export async function linkedMarker(dir: RunDir, { since, forgetsFormerLinks }: CopyTarget): Promise<object> {
  if (forgetsFormerLinks !== true) return { since };
  const { text } = await readTail(dir, "events.out");
  return { since, formerLines: text.split("\n").length - 1, linkedMs: Date.now() };
}

/**
 * Returns whether the events of an exited QEMU show that the two files may differ. Failures of the replica before the
 * link in `linked.json` do not count, because a resync has repaired them. Those of the primary copy always count.
 */
export function mayDiffer(events: string, { formerLines, linkedMs }: Readonly<Record<string, unknown>>): boolean {
  if (!failures.test(events)) return false;
  if (typeof formerLines !== "number" || typeof linkedMs !== "number") return true;
  const lines = events.split("\n");
  const isOfOwnFile = (line: string): boolean => line.includes('"QUORUM_REPORT_BAD"') && !isOfCopy(line);
  const isOfThisLink = (line: string): boolean => failures.test(line) && !wasThrottled(line, linkedMs);
  if (lines.some(isOfOwnFile) || lines.slice(formerLines).some(isOfThisLink)) return true;
  const endMs = timeOf(lines.find((line) => line.includes('"SHUTDOWN"')) ?? "") ?? 0;
  return endMs < linkedMs + eventThrottleMs;
}

/** An event that is recorded late keeps its time. A much earlier time means that the clock was set back. */
function wasThrottled(line: string, untilMs: number): boolean {
  const timeMs = timeOf(line) ?? Infinity;
  return timeMs < untilMs && timeMs >= untilMs - eventThrottleMs;
}

function isOfCopy(line: string): boolean {
  return line.includes('"QUORUM_REPORT_BAD"') && line.includes(`"${nodes.copy}"`);
}

function timeOf(line: string): number | undefined {
  const [, seconds, microseconds] = /"seconds": ?(\d+), ?"microseconds": ?(\d+)/.exec(line) ?? [];
  return seconds === undefined ? undefined : Number(seconds) * 1_000 + Number(microseconds) / 1_000;
}
