/**
 * The file with the stamp of a volume (`core/state-machine/model/disks/stamp-note.ts`), beside the volume in the same
 * pool.
 *
 * It changes each second while a guest writes two copies. So it is one sector that is overwritten in place, which is
 * atomic, needs no journal, and works on most file systems even when they are full.
 */

import { type BigIntStats, constants } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";

import { assert } from "../../../base/assert.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import { SerialQueues } from "../../../base/serial-queue.ts";
import {
  type FileFacts,
  type StampedFile,
  type StampNote,
  unsealed,
} from "../../../core/state-machine/model/disks/stamp-note.ts";
import { writeWhole } from "../../../base/os/whole-file.ts";
import type { RunDir } from "../../driver.ts";
import { bootDateMs, presentBoot } from "../../present-boot.ts";
import { confirmPool, stampFile, volumeDirectory, volumeFile } from "../volumes/volume-directory.ts";
import { forTemporary, openToChange } from "../permits/destructive-calls.ts";
import { maySetTimes, noteUnused, readClosing } from "./file-users.ts";
import { readText } from "../../run-directory.ts";

const sectorBytes = 512;
/** The time of the boot is known only by coarse clocks. */
const bootErrorMs = 50;
/** Errors that the file or its disk cause. */
const lostCodes = new Set(["ENOENT", "EIO", "EISDIR", "EBADMSG", "EUCLEAN"]);
/** Serializes access by run directory, so that a reader sees stamp and volume file at the same moment. */
const queues = new SerialQueues<string>();

const notePath = (dir: RunDir): string => join(volumeDirectory(dir), stampFile);

/** Returns null if the volume is missing. */
export function readStamped(dir: RunDir): Promise<Omit<StampedFile, "isOpen"> | null> {
  return queues.run(dir.path, async () => {
    const text = await readNoteText(dir);
    const note = parseNote(text);
    const boot = note?.isSealed === true ? undefined : note?.file?.boot;
    // This precedes the time of the file, which a user may still change.
    const closing = boot === undefined ? undefined : await readClosing(dir, text, boot);
    const found = await statOf(dir).catch((error: unknown) => ifLost(dir, error));
    if (found === null) return null;
    const times = { changedMs: Number(found.ctimeMs), bootedMs: bootDateMs() + bootErrorMs, readMs: Date.now() };
    const isTimeUncertain = boot !== undefined && (await maySetTimes(dir));
    return { note, facts: factsIn(found), ...times, closing, isTimeUncertain };
  });
}

/** Notes the time of a file that was in use at a crash, so that a later write is evident on every file system. */
export function closeAfterCrash(dir: RunDir): Promise<void> {
  return queues.run(dir.path, async () => {
    const text = await readNoteText(dir);
    const note = parseNote(text);
    if (note?.file !== undefined && note.isSealed !== true && note.file.boot !== presentBoot())
      await noteUnused(dir, text);
  });
}

/** Returns the note in a directory to which no link needs to lead; null if there is none. */
export async function readNoteIn(directory: string): Promise<StampNote | null> {
  return parseNote(await readText({ path: directory }, stampFile));
}

export function writeStampNote(dir: RunDir, note: StampNote): Promise<void> {
  return queues.run(dir.path, () => writeNote(dir, note));
}

/** Runs `replace`, which replaces the volume with another file. That file gets the current stamp. */
export function keepingStamp(dir: RunDir, replace: () => Promise<void>): Promise<void> {
  return queues.run(dir.path, async () => {
    const note = await readNote(dir);
    if (note === null) return replace();
    const { file: _, isSealed: __, ...withoutFile } = note;
    await writeNote(dir, withoutFile);
    await replace();
    // If this fails, the identity of the file just goes unchecked until the next stamp.
    await factsOf(dir)
      .then((file) => writeNote(dir, { ...withoutFile, file }))
      .catch(ignore("disk-full"));
  });
}

/** Notes the time that the file has after a write of this worker, which must not look like that of another program. */
export function noteOwnWrite(dir: RunDir): Promise<void> {
  return queues.run(dir.path, async () => {
    const note = await readNote(dir);
    const file = await factsOf(dir);
    if (note?.file?.inode === file.inode && note.isSealed !== true) await writeNote(dir, { ...note, file });
  });
}

/**
 * Must follow the last change of the file before its guest starts. The guest writes both copies, so from now on a
 * late write to only this one is suspect, also if the machine dies before the stamp advances.
 */
export function notePrepared(dir: RunDir): Promise<void> {
  return queues.run(dir.path, async () => {
    const note = await readNote(dir);
    const file = await factsOf(dir);
    if (note?.isStart === true && note.file?.inode === file.inode) await writeNote(dir, unsealed(note, file));
  });
}

const statOf = (dir: RunDir): Promise<BigIntStats> => stat(join(volumeDirectory(dir), volumeFile), { bigint: true });
const factsOf = (dir: RunDir): Promise<FileFacts> => statOf(dir).then(factsIn);

function factsIn({ ino, size, birthtimeNs, ctimeNs, mtimeMs }: BigIntStats): FileFacts {
  // Where the time of creation is unknown, Node.js gives 0, or the time of the last change.
  const birth = birthtimeNs === 0n || birthtimeNs === ctimeNs ? "" : String(birthtimeNs);
  return { inode: String(ino), birth, modifiedMs: Number(mtimeMs), bytes: Number(size), boot: presentBoot() };
}

async function readNote(dir: RunDir): Promise<StampNote | null> {
  return parseNote(await readNoteText(dir));
}

async function readNoteText(dir: RunDir): Promise<string> {
  return (await readFile(notePath(dir), "utf8").catch((error: unknown) => ifLost(dir, error))) ?? "";
}

async function ifLost(dir: RunDir, error: unknown): Promise<null> {
  if (!lostCodes.has((error as NodeJS.ErrnoException).code ?? "")) throw error;
  await confirmPool(dir);
  return null;
}

/** A damaged note counts as a missing one. */
function parseNote(text: string): StampNote | null {
  try {
    const note = JSON.parse(text) as StampNote;
    const isWhole = [note.stamp, note.shared ?? note.stamp].every(
      ({ run, tick }) => Number.isSafeInteger(run) && run >= 1 && Number.isSafeInteger(tick) && tick >= 0,
    );
    return isWhole && typeof note.uuid === "string" && note.file !== null ? note : null;
  } catch {
    // The text is no JSON, or has another shape.
    return null;
  }
}

async function writeNote(dir: RunDir, note: StampNote): Promise<void> {
  const sector = Buffer.from(`${JSON.stringify(note).padEnd(sectorBytes - 1)}\n`);
  assert(sector.length === sectorBytes, "a note fits into one sector");
  const path = notePath(dir);
  if ((await stat(path).catch(ignore("absent")))?.size !== sectorBytes) return writeWhole(path, sector, "durable");
  const file = await openToChange(forTemporary, path, constants.O_WRONLY);
  try {
    await file.write(sector, 0, sectorBytes, 0);
    await file.datasync();
  } finally {
    await file.close();
  }
}
