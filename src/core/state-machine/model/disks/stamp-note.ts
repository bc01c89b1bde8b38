/**
 * The stamp note: metadata beside a volume file that detects a rollback or replacement of the file. If a pool or
 * directory is rolled back, so is the note, and its stamp is older than the recorded one. If only the file is replaced,
 * it differs from its description in the note. Nothing is stored inside the volume file.
 *
 * A note that is not sealed has the time of an earlier moment, because the file was in use. Its last user has ended by
 * its closing time, or with its machine. So a time after that closing, or after the next boot, shows another program.
 * Without either, the time proves nothing, and only the other copy can give a second sign (`suspectOf`).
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
  /** UUID of the VM. */
  readonly uuid: string;
  readonly stamp: Stamp;
  /** The file when the note was written. Absent while its worker replaces it. */
  readonly file?: FileFacts;
  /** The file was durable, and nothing may write it before the note changes. */
  readonly isSealed?: true;
  /** The worker may still prepare this file for its guest, which changes only this copy. */
  readonly isStart?: true;
  /** The stamp came from the owner. */
  readonly isCopy?: true;
  /** The latest stamp that the replica has confirmed. */
  readonly shared?: PlacedStamp;
  /** A run that the log has recorded for this file. A lower run in the record proves that the log was rolled back. */
  readonly recordedRun?: number;
  /** An index that was committed and durable in this worker's log (`core/loops/log-rollback.ts`). */
  readonly logIndex?: number;
}

/** The time of a file when its last user had ended. */
export interface Closing {
  readonly modifiedMs: number;
  readonly boot: string;
  /** It was noted at that very moment. Otherwise another program may have written the file before. */
  readonly isWitnessed: boolean;
}

export interface StampedFile {
  readonly note: StampNote | null;
  readonly facts: FileFacts;
  /** When the machine has booted, by the clock of `modifiedMs`. */
  readonly bootedMs: number;
  /** When these facts were read, by the same clock. */
  readonly readMs: number;
  readonly closing?: Closing | undefined;
  /** Whether the file system may give a file a time by itself after a crash, as ZFS does when it replays its log. */
  readonly isTimeUncertain?: boolean;
  /** When the file or its attributes were last changed. No program can set this time. */
  readonly changedMs?: number;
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
 * The stamp matches, but the file differs from its note. Only a comparison shows whether the content has changed.
 * `backdated`: the mtime is earlier. `written`: the mtime is later. `copied`: the file was recreated, and has a later
 * mtime. `relocated`: it was recreated with about the same mtime, as after `cp -a` of a disk whose guest has crashed.
 */
export type Doubt = "backdated" | "written" | "copied" | "relocated";

export type StampVerdict = "matches" | Mismatch | Doubt;

/** A power cut may lose the latest updates of a file's mtime, because a flush does not wait for them. */
const lostTimeMs = 60_000;
/** Some programs and file systems round the mtime to one or two seconds. */
const coarseTimeMs = 2_000;
/** A write reaches the other copy, and the notes of running daemons, within this time. */
const unnotedMs = 5_000;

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
  // An operator may replace the primary copy with an earlier disk on purpose, but not the replica.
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

function fileVerdict({ file: noted, isSealed }: StampNote, file: StampedFile): StampVerdict {
  const { facts, bootedMs, changedMs = Infinity, isOpen } = file;
  if (noted === undefined) return "matches";
  const isSameBoot = noted.boot === facts.boot;
  if (isOpen) return !isSameBoot || noted.inode === facts.inode ? "matches" : "replaced";
  if (facts.bytes < noted.bytes) return "shorter";
  if (isSealed === true && facts.modifiedMs === noted.modifiedMs) return "matches";
  const hasBirths = noted.birth !== "" && facts.birth !== "";
  const isSameFile = hasBirths ? noted.birth === facts.birth : noted.inode === facts.inode;
  // A file that was in use gets the time of a clock that may be wrong, and on ZFS that of the next mount.
  const wasInUse = isSameFile && isSealed !== true;
  const isClockBehind = wasInUse && changedMs < noted.modifiedMs;
  const lostMs = isSealed === true || isSameBoot ? 0 : lostTimeMs;
  const roundedMs = facts.modifiedMs % 1_000 === 0 ? coarseTimeMs : 0;
  if (facts.modifiedMs < noted.modifiedMs - lostMs - roundedMs && !isClockBehind) return "backdated";
  if (isSameFile) return wasInUse ? verdictAfterUse(noted, file) : "written";
  // A guest may have written for a moment after the last note, but not after the next boot.
  const laterMs = isSealed === true ? roundedMs : Math.max(lostMs, coarseTimeMs);
  const isAfterBoot = !isSameBoot && facts.modifiedMs > bootedMs;
  return isAfterBoot || facts.modifiedMs > noted.modifiedMs + laterMs ? "copied" : "relocated";
}

function verdictAfterUse(noted: FileFacts, file: StampedFile): StampVerdict {
  const { facts, bootedMs, readMs, closing, isTimeUncertain = false } = file;
  const isClockBehind = bootedMs < noted.modifiedMs || readMs + 1 < facts.modifiedMs;
  if (isWrittenAfterCrash(file) && !isTimeUncertain && !isClockBehind) return "written";
  if (closing === undefined || closing.modifiedMs === facts.modifiedMs) return "matches";
  const isLater = facts.modifiedMs > closing.modifiedMs;
  if (closing.boot === facts.boot) return isLater ? "written" : "backdated";
  // A power cut may have taken the latest time, or a replay may have set it.
  return isLater && !isTimeUncertain ? "written" : "matches";
}

/** Returns whether a file that was in use at a crash has a time after the boot. */
function isWrittenAfterCrash({ note, facts, bootedMs }: StampedFile): boolean {
  return note?.file !== undefined && note.file.boot !== facts.boot && facts.modifiedMs > bootedMs;
}

/** What the time of a file that `matches` says about its last write. */
export interface LastWrite {
  /** How long ago that was. Unlike a time, this can be compared between machines. */
  readonly ageMs: number;
  /** Whether a power cut may have taken a later time. */
  readonly mayBeLater: boolean;
  /**
   * Set if the write may be that of another program. `unnoted`: no daemon and no witness has seen it. `after-boot`: its
   * time is after a crash, but the file system or a wrong clock may have given it.
   */
  readonly doubt?: "unnoted" | "after-boot" | undefined;
}

export function lastWriteOf(file: StampedFile): LastWrite {
  const { note, facts, readMs, closing, isOpen } = file;
  const ageMs = readMs - facts.modifiedMs;
  if (note?.file === undefined || note.isSealed === true) return { ageMs, mayBeLater: false };
  const write = { ageMs, mayBeLater: note.file.boot !== facts.boot };
  const isWitnessed = closing?.isWitnessed === true && facts.modifiedMs <= closing.modifiedMs;
  if (isOpen || isWitnessed || note.isStart === true) return write;
  if (isWrittenAfterCrash(file)) return { ...write, doubt: "after-boot" };
  return facts.modifiedMs > note.file.modifiedMs + unnotedMs ? { ...write, doubt: "unnoted" } : write;
}

/**
 * Returns which of two copies in sync another program may have written, by a second sign. A guest writes both at once,
 * so one that was written much later than the other is suspect. A time after the boot allows no such conclusion:
 * then `needsSample` is set, and the file is suspect only if `exceedsCrash`.
 */
export function suspectOf(own: LastWrite, copy: LastWrite): { file: "own" | "copy"; needsSample: boolean } | null {
  const isAlone = (one: LastWrite, other: LastWrite): boolean =>
    one.doubt === "unnoted" && other.ageMs - one.ageMs > (other.mayBeLater ? lostTimeMs : unnotedMs);
  if (isAlone(own, copy) || own.doubt === "after-boot") return { file: "own", needsSample: own.doubt !== "unnoted" };
  if (isAlone(copy, own) || copy.doubt === "after-boot") return { file: "copy", needsSample: copy.doubt !== "unnoted" };
  return null;
}

/** How many chunks with data, spread over two copies, were compared, and how many of them differ. */
export interface Sample {
  readonly compared: number;
  readonly differing: number;
}

/** Returns whether two copies differ in more than the last writes before a crash explain. */
export function exceedsCrash({ compared, differing }: Sample): boolean {
  return differing >= 4 && differing > compared / 10;
}

/** Returns whether no VM may start from a replica with this verdict, unless an operator accepts that. */
export function barsTakeover(verdict: StampVerdict): verdict is "written" | "copied" {
  return verdict === "written" || verdict === "copied";
}

/** Returns the stamp of the file, unless it has none, or that of another VM. */
export function stampIn(uuid: string, { note }: Pick<StampedFile, "note">): Stamp | undefined {
  return note?.uuid === uuid ? note.stamp : undefined;
}

/** A file may be one run ahead of the log, because it is stamped first. More proves that the log was rolled back. */
export function isAheadOfLog(stamp: Stamp | undefined, record: StampRecord | undefined, latestRun: number): boolean {
  return stamp !== undefined && isComplete(record) && stamp.run > latestRun + 1;
}

/** Like `isAheadOfLog`, but `recordedRun` also detects a single lost run, even if the log has got other runs since. */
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

/** Returns the next stamp. A run that the log has not recorded is reused, because no guest has written during it. */
export function nextStamp(present: Stamp | undefined, record: StampRecord | undefined, latestRun: number): Stamp {
  if (present !== undefined && isComplete(record) && present.run === latestRun + 1) return present;
  return { run: Math.max(latestRun, present?.run ?? 0) + 1, tick: 0 };
}

/** Returns whether the file has a record that cannot have lost stamps in a recovery. */
export function isComplete(record: StampRecord | undefined): boolean {
  return record !== undefined && record.isRecovered !== true;
}

/** Returns the note for a file that its worker is about to change, or has changed. */
export function unsealed(note: StampNote, file: FileFacts): StampNote {
  const { isSealed: _, isStart: __, ...open } = note;
  return { ...open, file };
}
