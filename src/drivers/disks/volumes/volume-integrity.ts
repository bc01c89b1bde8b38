/**
 * Checks the file of a volume against its size record. `disk.json` has the size that this worker last gave the file. A
 * shorter file is truncated. A file that is only shorter than its VM's disks has not been enlarged yet. A file of an
 * earlier release has no record until it is first used.
 *
 * The record never exceeds the durable size: it grows after the file, and shrinks before a smaller file is installed.
 */

import { constants } from "node:fs";
import { stat } from "node:fs/promises";
import { dirname, join } from "node:path";

import { assert } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { fallBack, ignore, isError, logUnexpected } from "../../../base/os/expected-errors.ts";
import type { Damage } from "../../../core/state-machine/model/disks/damage-record.ts";
import { withFile } from "../../../base/os/open-file.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { DiskPermit, RunDir } from "../../driver.ts";
import { isKeptByFormerRelease, isSmallerSuccessor, type RecordedSize } from "./outdated-record.ts";
import { makeRunDirectory, readJson, volumePath, writeJson } from "../../run-directory.ts";
import { keepingStamp, noteOwnWrite } from "../copies/stamp-file.ts";
import { confirmPool, volumeDirectory } from "./volume-directory.ts";
import { completePatch, replacingVolume, hasMarkedPatch } from "../copies/volume-patch.ts";
import {
  createUnlessPresent,
  forTemporary,
  type Permit,
  removeFile,
  renameOver,
  requireUnchanged,
} from "../permits/destructive-calls.ts";
import { permitDestruction } from "./disk-gate.ts";
import { keepingLayout, removeLayoutNote } from "./layout-file.ts";

const recordFile = "disk.json";
const mebibyte = 1024 * 1024;
/** Errors that the file or its disk cause. Others, such as a lack of memory, say nothing about it. */
const unreadableCodes = new Set(["EIO", "EISDIR", "EACCES", "EPERM", "ELOOP", "ENXIO", "EBADMSG", "EUCLEAN"]);

interface SizeRecord {
  readonly bytes: number;
  /** A guest has used this file while it was truncated. Its writes may have restored the size, but not the data. */
  readonly cut?: { readonly ino: string; readonly bytes: number };
}

async function readRecord(dir: RunDir): Promise<SizeRecord | null> {
  const record = await readJson(dir, recordFile);
  return typeof record?.["bytes"] === "number" ? (record as unknown as SizeRecord) : null;
}

export async function hasSizeRecord(dir: RunDir): Promise<boolean> {
  return (await readRecord(dir)) !== null;
}

/**
 * Returns what is wrong with a file that should exist, or null. It first completes an interrupted resync, so it must
 * precede each use of the file. `isWritten`: a guest may write it at this moment.
 */
export async function inspectVolume(dir: RunDir, isWritten = false): Promise<Damage | null> {
  const path = volumePath(dir);
  try {
    if (!isWritten && (await hasMarkedPatch(path))) await completeOwnPatch(dir);
    // The record is read first, because the file may grow meanwhile.
    const record = await readRecord(dir);
    const { size, ino } = await (isWritten ? stat(path, { bigint: true }) : probe(path));
    if (record === null) return null;
    if (record.cut?.ino === String(ino)) return truncation(path, record.cut.bytes, record.bytes);
    if (size >= record.bytes) return null;
    if (!isWritten && (await isRolledBackByFormerRelease(dir))) return await removeSizeRecord(dir).then(() => null);
    const cut = { ino: String(ino), bytes: Number(size) };
    if (isWritten) await writeJson(dir, recordFile, { ...record, cut }, "durable").catch(ignore("disk-full"));
    return truncation(path, cut.bytes, record.bytes);
  } catch (error) {
    await confirmPool(dir);
    if (error instanceof UserError && error.code === "DISK_FAILED")
      return { kind: "unreadable", detail: `the resync of the disk ${path} cannot be completed: ${error.message}` };
    const { code = "" } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return { kind: "missing", detail: `the disk ${path} is missing` };
    if (!unreadableCodes.has(code)) throw error;
    return { kind: "unreadable", detail: `the disk ${path} cannot be read: ${code}` };
  }
}

/** The first note has the present boot, so that no failure leaves a time that looks like a write after a crash. */
async function completeOwnPatch(dir: RunDir): Promise<void> {
  const noteWrite = (): Promise<void> => noteOwnWrite(dir).catch(ignore("disk-full", "absent"));
  await noteWrite();
  await completePatch(volumePath(dir));
  await noteWrite();
}

/** Returns whether a release without such records may have replaced the file (`outdated-record.ts`). */
export async function mayRecordBeOutdated(dir: RunDir): Promise<boolean> {
  const record = await recordedSize(dir);
  return record !== null && isSmallerSuccessor(volumePath(dir), record);
}

async function isRolledBackByFormerRelease(dir: RunDir): Promise<boolean> {
  const record = await recordedSize(dir);
  const path = volumePath(dir);
  return record !== null && (await isSmallerSuccessor(path, record)) && isKeptByFormerRelease(path, record);
}

async function recordedSize(dir: RunDir): Promise<RecordedSize | null> {
  const record = await readRecord(dir);
  const file = await stat(join(dir.path, recordFile)).catch(fallBack(null, "absent"));
  return record && file && { bytes: record.bytes, writtenMs: file.mtimeMs };
}

async function probe(path: string): Promise<{ readonly size: bigint; readonly ino: bigint }> {
  return withFile(path, constants.O_RDONLY | constants.O_NONBLOCK, async (file) => {
    await file.read(Buffer.alloc(1), 0, 1, 0);
    return await file.stat({ bigint: true });
  });
}

export function truncation(path: string, bytes: number, wholeBytes: number): Damage {
  const [has, had] = [bytes, wholeBytes].map((size) =>
    size % mebibyte === 0 ? `${size / mebibyte} MiB` : `${size} B`,
  );
  return { kind: "truncated", detail: `the disk ${path} is truncated from ${had} to ${has}` };
}

/** Throws if the file is damaged, so that it is neither copied nor filled up with zeros. */
export async function requireIntactVolume(dir: RunDir, isWritten = false): Promise<void> {
  const damage = await inspectVolume(dir, isWritten);
  if (damage !== null) throw new UserError("DISK_FAILED", damage.detail);
}

/** Records that the file has grown. A failure costs only the check, so it does not stop a VM on a full disk. */
export async function noteSize(dir: RunDir): Promise<void> {
  try {
    const record = await readRecord(dir);
    await withFile(volumePath(dir), "r", async (file) => {
      const { size } = await file.stat();
      if (size <= (record?.bytes ?? -1)) return;
      await file.sync();
      await writeJson(dir, recordFile, { ...record, bytes: size });
    });
  } catch (error) {
    if (!isError(error, "absent", "disk-full", "POOL_UNAVAILABLE")) logUnexpected(error); // the next use tries again
  }
}

/** Takes the file as it is, or an empty one if it is missing. An operator has accepted the damage. */
export async function acceptVolume(dir: RunDir): Promise<void> {
  await makeRunDirectory(dir);
  const path = volumePath(dir);
  const create = (): Promise<number> => createUnlessPresent(path);
  const isHalfPatched = await hasMarkedPatch(path);
  const bytes = await (isHalfPatched
    ? replacingVolume(await permitDestruction(dir, { kind: "replace" }), create)
    : create());
  await writeJson(dir, recordFile, { bytes }, "durable");
}

/** Deletes the record first, so that the file never counts as missing. */
export async function removeVolume(permit: DiskPermit): Promise<void> {
  const { dir } = permit;
  await removeSizeRecord(dir);
  await replacingVolume(permit, () => removeDurably(permit, volumePath(dir)));
  await removeLayoutNote(dir);
}

export function removeSizeRecord(dir: RunDir): Promise<void> {
  return removeDurably(forTemporary, join(dir.path, recordFile));
}

async function removeDurably(permit: Permit, path: string): Promise<void> {
  await removeFile(permit, path);
  await syncDirectory(dirname(path));
}

/** Makes the complete and durable `file` the volume. Every replacement of a volume ends here. */
export async function installVolume(permit: DiskPermit, file: string): Promise<void> {
  const { dir } = permit;
  assert(file !== volumePath(dir), "the new content of a volume is in another file until it is complete");
  // The notes that follow would hide a change.
  await requireUnchanged(permit);
  const [record, { size }] = await Promise.all([readRecord(dir), stat(file)]);
  if (record !== null && size < record.bytes) await writeJson(dir, recordFile, { ...record, bytes: size }, "durable");
  const replace = async (): Promise<void> => {
    await replacingVolume(permit, () => renameOver(permit, file, volumePath(dir)));
    await syncDirectory(volumeDirectory(dir));
  };
  await keepingLayout(dir, file, () => keepingStamp(dir, replace));
  await writeJson(dir, recordFile, { bytes: size }).catch(ignore("disk-full"));
}
