/**
 * The file with the layout note of a volume (`core/state-machine/model/disks/layout-note.ts`), beside the volume in the
 * same pool.
 *
 * A new file replaces the volume by a rename, and the note cannot change in the same step. So the note first gets a
 * second part, which names the inode of the new file, and counts as soon as the volume has that inode.
 */

import { stat } from "node:fs/promises";
import { join } from "node:path";

import { SerialQueues } from "../../../base/serial-queue.ts";
import { isVolumeLayout } from "../../../core/state-machine/model/disks/ceph-volume-record.ts";
import { continuesLayout } from "../../../core/state-machine/model/disks/layout-lineage.ts";
import { contentOf, type LayoutNote, layoutVerdict } from "../../../core/state-machine/model/disks/layout-note.ts";
import type { LayoutVerdict, NotedFile, VolumeContent } from "../../../core/state-machine/model/disks/layout-note.ts";
import { layoutOf } from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { ignore, isError } from "../../../base/os/expected-errors.ts";
import { withFile } from "../../../base/os/open-file.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { RunDir } from "../../driver.ts";
import { removeTemporary } from "../permits/destructive-calls.ts";
import { readJson, volumePath, writeJson } from "../../run-directory.ts";
import { hasDataIn, inferTrueSize } from "./layout-inference.ts";
import { volumeDirectory, volumeFile } from "./volume-directory.ts";
import { isFileError } from "./volume-transfer.ts";

export const layoutFile = `${volumeFile}.layout.json`;
const mebibyte = 2 ** 20;
/** Serializes access by run directory, so that a reader sees note and size at the same moment. */
const queues = new SerialQueues<string>();

interface StoredNotes {
  readonly present?: LayoutNote | undefined;
  readonly next?: LayoutNote & { readonly inode: string };
}

export interface LayoutCheck extends NotedFile {
  readonly verdict: LayoutVerdict;
  /** The file has no note that can be trusted. `note` is derived from the layout, and from where the file has data. */
  readonly isInferred: boolean;
}

/** Compares the file with the disks of its VM. If it fits, its note gets these disks. A missing file fits. */
export function checkLayout(dir: RunDir, layout: Volume): Promise<LayoutCheck> {
  return queues.run(dir.path, async () => {
    const found = await examine(dir, layout);
    if (found.verdict !== "fits" || found.bytes === 0) return found;
    // The file may be growing at this moment, up to the noted size.
    const plannedBytes = continuesLayout(found.note.layout, layout) ? found.note.mostBytes : 0;
    const note = noteOf(layout, Math.max(found.bytes, plannedBytes));
    // A VM must start in a full pool, and a read-only one must stay readable. The next check tries again.
    await store(dir, { present: note }).catch(ignore("disk-full", "EROFS"));
    return { ...found, note };
  });
}

/** Like `checkLayout`, for a request that may be older than the log. That is right until the file outgrows it. */
export async function checkRequestedLayout(dir: RunDir, volume: Volume): Promise<LayoutCheck> {
  const found = await checkLayout(dir, latestLayout(dir, volume));
  return found.verdict !== "other" && found.bytes > volume.diskMib * mebibyte
    ? { ...found, verdict: "enlarged" }
    : found;
}

/** Returns the disks that the log has, if they have grown from `volume`. */
export function latestLayout(dir: RunDir, volume: Volume): Volume {
  const latest = dir.records?.().layout();
  return latest !== undefined && continuesLayout(volume, latest) ? latest : volume;
}

/** Like `checkLayout`, but it neither writes nor reads the file. So it takes any enlargement for a misfit. */
export function seemsToFit(dir: RunDir, layout: Volume): Promise<boolean> {
  return queues.run(dir.path, async () => {
    const { note, bytes } = await readNote(dir);
    if (note === undefined) return bytes <= layout.diskMib * mebibyte;
    return layoutVerdict({ note, bytes, hasTail: true }, layout) === "fits";
  });
}

/** Returns the disks that the file really has. For one that cannot be read, these are the disks of `layout`. */
export async function readContent(dir: RunDir, layout: Volume): Promise<VolumeContent> {
  try {
    return contentOf(await queues.run(dir.path, () => examine(dir, layout)), layoutOf(layout));
  } catch (error) {
    if (!isFileError(error)) throw error;
    return { layout: layoutOf(layout), bytes: (await stat(volumePath(dir))).size };
  }
}

/** Must precede each growth of the file. A file of `bytes` must have all copies that this size implies. */
export function allowSize(dir: RunDir, layout: Volume, bytes: number): Promise<void> {
  return queues.run(dir.path, () => store(dir, { present: noteOf(layout, bytes) }));
}

/** Must precede a change that gives a replica the size and the disks that the volume of its owner has. */
export async function allowSizeOfOwner(dir: RunDir, bytes: number): Promise<void> {
  const layout = dir.records?.().layout();
  await queues.run(dir.path, () => storeOrRemove(dir, { present: layout && noteOf(layout, bytes) }));
}

/** Runs `replace`, which makes `file` the volume. That file has the disks of the VM. */
export function keepingLayout(dir: RunDir, file: string, replace: () => Promise<void>): Promise<void> {
  return queues.run(dir.path, async () => {
    const layout = dir.records?.().layout();
    const { ino, size } = await stat(file, { bigint: true });
    const note = layout && noteOf(layout, Number(size));
    const { note: present } = await readNote(dir);
    await storeOrRemove(dir, note === undefined ? {} : { present, next: { ...note, inode: String(ino) } });
    await replace();
    await storeOrRemove(dir, { present: note });
  });
}

export function removeLayoutNote(dir: RunDir): Promise<void> {
  return queues.run(dir.path, () => storeOrRemove(dir, {}));
}

function noteOf(layout: Volume, mostBytes: number): LayoutNote {
  return { layout: layoutOf(layout), mostBytes };
}

async function examine(dir: RunDir, layout: Volume): Promise<LayoutCheck> {
  const { note: stored, bytes } = await readNote(dir);
  const read = <T>(work: Parameters<typeof withFile<T>>[2]): Promise<T> => withFile(volumePath(dir), "r", work);
  const note = stored ?? noteOf(layout, bytes === 0 ? 0 : await read((file) => inferTrueSize(file, layout)));
  const hasTail = bytes > note.mostBytes && (await read((file) => hasDataIn(file, note.mostBytes, bytes)));
  const file = { note, bytes, hasTail };
  return { ...file, verdict: layoutVerdict(file, layout), isInferred: stored === undefined };
}

/** The note is undefined if it is missing or damaged, or if release 0.5.0 may have enlarged the file since. */
async function readNote(dir: RunDir): Promise<{ readonly note: LayoutNote | undefined; readonly bytes: number }> {
  const { present, next } = await readStored(dir);
  const file = await stat(volumePath(dir), { bigint: true }).catch(ignore("absent"));
  const bytes = Number(file?.size ?? 0);
  const note = next !== undefined && next.inode === String(file?.ino) ? withoutInode(next) : present;
  if (bytes === 0 || !isWhole(note)) return { note: undefined, bytes };
  const isOutdated = bytes > note.mostBytes && note.isProvisional === true;
  return { note: isOutdated ? undefined : note, bytes };
}

function withoutInode(next: Required<StoredNotes>["next"]): LayoutNote {
  const { inode: _, ...note } = next;
  return note;
}

function isWhole(note: LayoutNote | undefined): note is LayoutNote {
  return Number.isSafeInteger(note?.mostBytes) && isVolumeLayout(note?.layout) === null;
}

async function readStored(dir: RunDir): Promise<StoredNotes> {
  const { present, next } = (await readJson({ path: volumeDirectory(dir) }, layoutFile)) ?? {};
  return { present, ...(next != null && { next }) } as StoredNotes;
}

async function store(dir: RunDir, notes: StoredNotes): Promise<void> {
  if (JSON.stringify(await readStored(dir)) === JSON.stringify(notes)) return;
  await writeJson({ path: volumeDirectory(dir) }, layoutFile, notes, "durable");
}

/** On a full disk, no note is better than a wrong one. The next check infers it. */
async function storeOrRemove(dir: RunDir, notes: StoredNotes): Promise<void> {
  try {
    if ((notes.present ?? notes.next) !== undefined) return await store(dir, notes);
  } catch (error) {
    if (!isError(error, "disk-full")) throw error;
  }
  await removeTemporary(join(volumeDirectory(dir), layoutFile));
  await syncDirectory(volumeDirectory(dir));
}
