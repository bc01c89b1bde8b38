/**
 * Decides when a backup does the work that is too expensive for every run. Each VM has its own time of the week, and
 * its first backup after that time does the work. This spreads the load evenly over the week.
 */

import type { BackupFile } from "../state-machine/model/disks/schedule-record.ts";
import { dayMs } from "./time-zone.ts";

const weekMs = 7 * dayMs;
/** A chain up to this size is read in every run. */
const smallChainBytes = 64 * 1024 * 1024;

/** `subject` is the uuid of the VM. A clock that was wrong makes the work due, too. */
export function isWeeklyDue(subject: string, doneMs: number | undefined, nowMs: number): boolean {
  const weekOf = (timeMs: number): number => Math.floor((timeMs - offsetMsOf(subject)) / weekMs);
  return doneMs === undefined || weekOf(doneMs) !== weekOf(nowMs);
}

export interface Chain {
  /** The file on which the new backup builds. */
  readonly file: string;
  /** Size of this file and of all on which it builds. */
  readonly bytes: number;
  /** Number of these files. */
  readonly length: number;
  /** Time of the full backup among them. */
  readonly beganMs: number;
}

/**
 * Returns whether a new backup is incremental on this chain. The length is limited, so that `--keep` can delete old
 * files. A large chain also ends half a week after its weekly verification, which spreads the full backups, too.
 */
export function continuesChain(subject: string, chain: Chain, nowMs: number, longest = 7): boolean {
  if (chain.length >= longest) return false;
  return chain.bytes <= smallChainBytes || !isWeeklyDue(subject, chain.beganMs + weekMs / 2, nowMs + weekMs / 2);
}

/**
 * Returns whether a new backup is verified together with all that it needs of its base. Only then may older files be
 * deleted. A base that is not the last reported backup may never have been verified.
 */
export function readsWholeChain(
  subject: string,
  base: Pick<Chain, "file" | "bytes"> | null,
  last: BackupFile | undefined,
  nowMs: number,
): boolean {
  if (base === null || base.bytes <= smallChainBytes || base.file !== last?.file) return true;
  return isWeeklyDue(subject, last.verifiedMs, nowMs);
}

/** FNV-1a, scaled to a week. */
function offsetMsOf(subject: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < subject.length; at += 1) hash = Math.imul(hash ^ subject.charCodeAt(at), 0x01000193);
  return Math.floor(((hash >>> 0) / 2 ** 32) * weekMs);
}
