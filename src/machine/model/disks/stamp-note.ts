/**
 * The note beside the file of a volume, and what it proves. A pool or a directory that goes back in time takes the note
 * along, so its stamp is older than the record. A file that is replaced alone leaves the note behind, so the note also
 * describes the file. Neither needs a byte inside the file.
 */

import { isBefore, type PlacedStamp, type Stamp, type StampRecord } from "./stamp-record.ts";

/** What the file system says about a file. */
export interface FileFacts {
  readonly inode: string;
  /** When the file was created, or "" if that is not known. Unlike the inode number, it is never reused. */
  readonly birth: string;
  readonly modifiedMs: number;
  readonly bytes: number;
  /** Identifies the boot of the machine in which these facts were read. */
  readonly boot: string;
}

export interface StampNote {
  /** Of the VM. */
  readonly uuid: string;
  readonly stamp: Stamp;
  /** The file when the note was written. Absent while its worker replaces it. */
  readonly file?: FileFacts;
  /** The file was durable, and nothing may write it before the note changes. */
  readonly isSealed?: true;
  /** The stamp came from the owner. */
  readonly isCopy?: true;
  /** The latest stamp that the second copy has confirmed. */
  readonly shared?: PlacedStamp;
  /** A run that the log had recorded for this file. No record goes back, unless the log does. */
  readonly recordedRun?: number;
  /** An index that the log of this worker had for good (`shell/log-rollback.ts`). */
  readonly logIndex?: number;
}

export interface StampedFile {
  readonly note: StampNote | null;
  readonly facts: FileFacts;
  /** When the machine has booted, by the clock of `modifiedMs`. */
  readonly bootedMs: number;
  /** Whether a guest, or the link from a guest, has the file open. */
  readonly isOpen: boolean;
}

/**
 * Proves that the file is not the recorded one.
 * `older`: it went back in time. `newer`: the VM has gone on from an earlier moment than this file has.
 * `unstamped`, `foreign`: it has no stamp, or that of another VM. `replaced`: it is not the file that is open.
 * `shorter`: it is truncated, although the data directory has no record of its size.
 */
export type Mismatch = "older" | "newer" | "unstamped" | "foreign" | "replaced" | "shorter";

/**
 * The stamp is right, but the file is not as its note says. Only a comparison shows whether its content has changed.
 * `backdated`: its time is earlier. `written`: its time is later. `copied`: so is the file itself.
 * `relocated`: only the file is a later one, as after `cp -a` of a disk whose guest has crashed.
 */
export type Doubt = "backdated" | "written" | "copied" | "relocated";

export type StampVerdict = "matches" | Mismatch | Doubt;

/** A power cut may take the latest changes of the time of a file, because a flush does not wait for them. */
const lostTimeMs = 60_000;
/** Some programs and file systems keep only whole seconds, or pairs of them. */
const coarseTimeMs = 2_000;

export function isDoubt(verdict: StampVerdict): verdict is Doubt {
  return verdict === "backdated" || verdict === "written" || mayBeOnlyCopied(verdict);
}

/** A copy of the recorded file gets these verdicts, and so does another file with the same time. */
export function mayBeOnlyCopied(verdict: StampVerdict): verdict is "copied" | "relocated" {
  return verdict === "copied" || verdict === "relocated";
}

export function isMismatch(verdict: StampVerdict): verdict is Mismatch {
  return verdict !== "matches" && !isDoubt(verdict);
}

/** A file without a record is trusted. `confirmed` is a stamp that the file had, if the log may not know it yet. */
export function stampVerdict(
  uuid: string,
  record: StampRecord | undefined,
  file: StampedFile,
  confirmed?: Stamp,
): StampVerdict {
  const { note } = file;
  if (record === undefined) return "matches";
  if (note === null) return "unstamped";
  if (note.uuid !== uuid) return "foreign";
  const slack = record.isLast === true ? 1 : 0;
  if (isBefore(note.stamp, { run: record.run, tick: record.tick - slack })) return "older";
  if (confirmed !== undefined && isBefore(note.stamp, confirmed)) return "older";
  const verdict = fileVerdict(note, file);
  // An operator may put an earlier disk in the place of a VM's own file, but not in that of its copy.
  return verdict === "backdated" && note.isCopy === true ? "older" : verdict;
}

/** Like `stampVerdict`, for a file that a resync or a move would overwrite. */
export function copyVerdict(
  uuid: string,
  record: StampRecord | undefined,
  file: StampedFile,
  confirmed?: Stamp,
): StampVerdict {
  const stamp = stampIn(uuid, file);
  const isNewer = record?.isLast === true && stamp?.run === record.run && stamp.tick > record.tick + 1;
  return isNewer ? "newer" : stampVerdict(uuid, record, file, confirmed);
}

function fileVerdict({ file: noted, isSealed }: StampNote, { facts, bootedMs, isOpen }: StampedFile): StampVerdict {
  if (noted === undefined) return "matches";
  const isSameBoot = noted.boot === facts.boot;
  if (isOpen) return !isSameBoot || noted.inode === facts.inode ? "matches" : "replaced";
  if (facts.bytes < noted.bytes) return "shorter";
  if (isSealed === true && facts.modifiedMs === noted.modifiedMs) return "matches";
  const lostMs = isSealed === true || isSameBoot ? 0 : lostTimeMs;
  const roundedMs = facts.modifiedMs % 1_000 === 0 ? coarseTimeMs : 0;
  if (facts.modifiedMs < noted.modifiedMs - lostMs - roundedMs) return "backdated";
  // No guest has written the file since the machine has booted, or the note would be of this boot.
  const isAfterBoot = !isSameBoot && facts.modifiedMs > bootedMs;
  const hasBirths = noted.birth !== "" && facts.birth !== "";
  if (hasBirths ? noted.birth === facts.birth : noted.inode === facts.inode)
    return isSealed === true || isAfterBoot ? "written" : "matches";
  // A guest may have written for a moment after the last note.
  const laterMs = isSealed === true ? roundedMs : Math.max(lostMs, coarseTimeMs);
  return isAfterBoot || facts.modifiedMs > noted.modifiedMs + laterMs ? "copied" : "relocated";
}

/** Returns the stamp of the file, unless it has none, or that of another VM. */
export function stampIn(uuid: string, { note }: Pick<StampedFile, "note">): Stamp | undefined {
  return note?.uuid === uuid ? note.stamp : undefined;
}

/** A worker may have given its file one run that the log has not got. More of them prove that the log went back. */
export function isAheadOfLog(stamp: Stamp | undefined, record: StampRecord | undefined, latestRun: number): boolean {
  return stamp !== undefined && isComplete(record) && stamp.run > latestRun + 1;
}

/** Like `isAheadOfLog`, but the note also shows the loss of a single run, and after the log has got other ones. */
export function provesLostEntries(
  uuid: string,
  file: StampedFile,
  record: StampRecord | undefined,
  latestRun: number,
): boolean {
  return hasLostRecord(uuid, file, record) || isAheadOfLog(stampIn(uuid, file), record, latestRun);
}

export function hasLostRecord(uuid: string, { note }: StampedFile, record: StampRecord | undefined): boolean {
  return note?.uuid === uuid && isComplete(record) && (note.recordedRun ?? 0) > (record?.run ?? 0);
}

/** A run that the log has not got is used again, because no guest has written in it. */
export function nextStamp(present: Stamp | undefined, record: StampRecord | undefined, latestRun: number): Stamp {
  if (present !== undefined && isComplete(record) && present.run === latestRun + 1) return present;
  return { run: Math.max(latestRun, present?.run ?? 0) + 1, tick: 0 };
}

/** Whether the log has all stamps that it was given for this file. */
export function isComplete(record: StampRecord | undefined): boolean {
  return record !== undefined && record.isRecovered !== true;
}

/** Returns the note for a file that its worker is about to change, or has changed. */
export function unsealed(note: StampNote, file: FileFacts): StampNote {
  const { isSealed: _, ...open } = note;
  return { ...open, file };
}
