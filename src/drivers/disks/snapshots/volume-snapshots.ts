/**
 * Snapshots of the volume of a VM: complete copies beside the volume. They do not depend on one another, nor on the
 * volume. They share blocks if the file system can do this; otherwise they contain all data, but no holes.
 *
 *     snapshots/NAME.raw          complete: synced, then renamed
 *     snapshots/NAME.json         its disks and its size (`snapshot-description.ts`)
 *     snapshots/*.copy            incomplete; it becomes the volume or a snapshot
 */

import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, stat, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

import { assert } from "../../../base/assert.ts";
import { fallBack, ignore } from "../../../base/os/expected-errors.ts";
import { UserError } from "../../../base/errors.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import {
  freeAt,
  isDiskFull,
  isFileError,
  readSection,
  type ReceiveOptions,
  receiveVolume,
  type SectionRequest,
  sparedBytes,
  unwritable,
  type VolumePiece,
} from "../volumes/volume-transfer.ts";
import { volumePath } from "../../run-directory.ts";
import { parseDescription, type SnapshotDescription } from "./snapshot-description.ts";
import { inspectVolume, installVolume } from "../volumes/volume-integrity.ts";
import type { RunDir } from "../../driver.ts";
import { copyViewToFile, type ViewCopyOptions, type OnBytes } from "./view-copy.ts";
import { type PointInTimeView, openOfflineView } from "./point-in-time-view.ts";
import { confirmPool, volumeDirectory } from "../volumes/volume-directory.ts";
import {
  canBeKept,
  nameAsSnapshot,
  otherNamesOfVolume,
  snapshotEnding,
  snapshotFolder,
  snapshotPath,
} from "../volumes/volume-names.ts";
import {
  removeTemporary,
  forTemporary,
  openToChange,
  removeFile,
  renameToFreeName,
} from "../permits/destructive-calls.ts";
import { permitDestruction } from "../volumes/disk-gate.ts";
import { readContent } from "../volumes/layout-file.ts";

/** Begins the names of the snapshots that have the content from before a replacement. */
export const formerPrefix = "before-";
/** Leaves room for a number in a name of 63 characters. */
const numberedNameLength = 56;

export interface VolumeSnapshot {
  readonly name: string;
  readonly createdMs: number;
  readonly bytes: number;
  /** Size on the disk of the worker. */
  readonly usedBytes: number;
  readonly description?: SnapshotDescription | undefined;
}

export type CopyOptions = Omit<ViewCopyOptions, "requireSpace">;

/** A snapshot that another worker sends. */
export interface SnapshotSource extends Omit<VolumeSnapshot, "name">, Pick<ReceiveOptions, "ask"> {}

/** A snapshot keeps its time when it moves, so the time identifies it. */
export function isSameSnapshot(one: Omit<VolumeSnapshot, "name">, other: Omit<VolumeSnapshot, "name">): boolean {
  return one.createdMs === other.createdMs && one.bytes === other.bytes;
}

const descriptionPath = (dir: RunDir, name: string): string => join(snapshotFolder(dir), `${name}.json`);

export async function listSnapshots(dir: RunDir): Promise<readonly VolumeSnapshot[]> {
  const names = await readdir(snapshotFolder(dir)).catch(ignore("absent"));
  if (names === undefined) return confirmPool(dir).then(() => []);
  const found = names
    .filter((file) => file.endsWith(snapshotEnding))
    .map((file) => file.slice(0, -snapshotEnding.length));
  const snapshots = await Promise.all(
    found.sort().map(async (name) => {
      const file = await stat(snapshotPath(dir, name)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error; // it was deleted meanwhile
      });
      if (file === undefined) return [];
      const description = parseDescription(
        await readFile(descriptionPath(dir, name), "utf8").catch(fallBack("", "absent")),
      );
      const sizes = { bytes: file.size, usedBytes: file.blocks * 512 };
      return [{ name, createdMs: Math.floor(file.mtimeMs), ...sizes, ...(description && { description }) }];
    }),
  );
  return snapshots.flat();
}

/** Must precede the file of the snapshot, so that no snapshot is ever without its description, or has a former one. */
export async function describeSnapshot(dir: RunDir, name: string, description?: SnapshotDescription): Promise<void> {
  await makeFolder(dir);
  const path = descriptionPath(dir, name);
  if (description === undefined) await removeTemporary(path);
  else await writeFile(path, JSON.stringify(description), { mode: 0o600, flush: true });
}

/** Copies a point-in-time view with these disks to the snapshot `name`. An aborted copy leaves nothing behind. */
export async function createSnapshot(
  dir: RunDir,
  name: string,
  volume: PointInTimeView,
  { layout, ...options }: CopyOptions & { readonly layout: Volume },
): Promise<void> {
  await refuseExisting(dir, name);
  const copy = await copyForVolume(dir, volume, options);
  await refuseExisting(dir, name);
  await describeSnapshot(dir, name, { layout, bytes: volume.bytes });
  await renameToFreeName(copy, snapshotPath(dir, name));
  for (const folder of [snapshotFolder(dir), volumeDirectory(dir)]) await syncDirectory(folder);
}

/** Opens a snapshot for reading. */
export async function openSnapshotView(dir: RunDir, name: string): Promise<PointInTimeView> {
  return openOfflineView(await existing(dir, name), () => false);
}

/** Returns the path of a complete and durable copy of a snapshot, for `replaceVolume`. */
export async function copySnapshot(dir: RunDir, name: string, options: CopyOptions): Promise<string> {
  const source = await openSnapshotView(dir, name);
  return copyForVolume(dir, source, options).finally(() => source.release());
}

/** Like `copySnapshot`, for a snapshot of another worker. Only the chunks that differ from the volume are sent. */
export async function fetchSnapshot(dir: RunDir, source: SnapshotSource, onBytes: OnBytes): Promise<string> {
  const onProgress: ReceiveOptions["onProgress"] = ({ bytes, total }) => onBytes(bytes, total);
  return receiveCopy(dir, source, { older: volumePath(dir), onProgress });
}

/**
 * Stores a snapshot of another worker, and returns its name. If another snapshot has the name, a number is appended.
 * If an earlier attempt has stored the snapshot, nothing is copied.
 */
export async function receiveSnapshot(dir: RunDir, wanted: string, source: SnapshotSource): Promise<string> {
  const here = new Map((await listSnapshots(dir)).map((one) => [one.name, one]));
  const isTaken = (name: string): boolean => !isSameSnapshot(here.get(name) ?? source, source);
  let name = wanted;
  for (let number = 2; isTaken(name); number += 1) name = `${wanted.slice(0, numberedNameLength)}-${number}`;
  if (!here.has(name)) await installSnapshot(dir, await receiveCopy(dir, source, {}), { ...source, name });
  for (const folder of [snapshotFolder(dir), volumeDirectory(dir)]) await syncDirectory(folder);
  return name;
}

/** Makes the complete `copy` of a snapshot from elsewhere a snapshot here. The caller syncs the folder. */
export async function installSnapshot(dir: RunDir, copy: string, snapshot: VolumeSnapshot): Promise<void> {
  const file = await openToChange(forTemporary, copy, "r+");
  // The middle of the millisecond, so that no rounding changes it.
  const seconds = (snapshot.createdMs + 0.5) / 1_000;
  try {
    await file.utimes(seconds, seconds);
    await file.sync();
  } finally {
    await file.close();
  }
  await describeSnapshot(dir, snapshot.name, snapshot.description);
  await renameToFreeName(copy, snapshotPath(dir, snapshot.name));
}

/** Returns the path of a complete and durable copy. If this fails, nothing of it remains. */
async function receiveCopy(
  dir: RunDir,
  { ask, usedBytes }: SnapshotSource,
  options: Pick<ReceiveOptions, "older" | "onProgress">,
): Promise<string> {
  await makeFolder(dir);
  await removeRemains(dir);
  if ((await freeAt(snapshotFolder(dir))) < sparedBytes + usedBytes) throw diskFull();
  const path = join(snapshotFolder(dir), "received.copy");
  try {
    await receiveVolume({ ...options, path, ask });
    return path;
  } catch (error) {
    await removeTemporary(`${path}.part`);
    throw error;
  }
}

/** Sends a section of the snapshot that has this name and time. */
export async function* readSnapshot(
  dir: RunDir,
  name: string,
  createdMs: number,
  section: SectionRequest,
): AsyncGenerator<VolumePiece> {
  yield* readSection(await existing(dir, name, createdMs), section);
}

/**
 * Makes the durable file `copy` the volume. The present volume, which has the disks `layout`, becomes the snapshot
 * `former`, so no data is lost. The VM must not run. After a crash, either the present volume or the copy remains.
 */
export async function replaceVolume(dir: RunDir, copy: string, former: string, layout: Volume): Promise<void> {
  assert(former.startsWith(formerPrefix), "`undoReplacement` knows the snapshot by its name");
  await refuseExisting(dir, former);
  // This completes an interrupted resync. The volume may be damaged or lost.
  await inspectVolume(dir);
  let isKept = false;
  try {
    isKept = await canBeKept(dir);
    if (isKept) {
      await describeSnapshot(dir, former, await readContent(dir, layout));
      await syncDirectory(volumeDirectory(dir));
      await nameAsSnapshot(dir, former);
      await syncDirectory(snapshotFolder(dir));
    }
    await installVolume(await permitDestruction(dir, { kind: "replace" }), copy);
  } catch (error) {
    await undoReplacement(dir);
    throw error;
  }
  if (isKept) await dateFormerVolume(snapshotPath(dir, former));
}

/**
 * The time of a snapshot is that of its file, which for a former volume is its last write. A file with a further name
 * keeps that time, because the time identifies the other snapshot. The replacement is complete without this step.
 */
async function dateFormerVolume(path: string): Promise<void> {
  const now = new Date();
  await stat(path)
    .then(({ nlink }) => (nlink === 1 ? utimes(path, now, now) : undefined))
    .catch(ignore("absent", "denied", "disk-full"));
}

/** Removes `before-` snapshots of a failed `replaceVolume`. They are the volume, and would change with it. */
export async function undoReplacement(dir: RunDir): Promise<void> {
  for (const name of (await otherNamesOfVolume(dir)).filter((one) => one.startsWith(formerPrefix)))
    await deleteSnapshot(dir, name, false);
}

/** With `createdMs`, a snapshot of another time is not deleted. */
export async function removeSnapshot(dir: RunDir, name: string, createdMs?: number): Promise<void> {
  await existing(dir, name, createdMs);
  await deleteSnapshot(dir, name, true);
}

/** Without a request, the gate lets only a second name of the volume go. */
export async function deleteSnapshot(dir: RunDir, name: string, isRequested: boolean): Promise<void> {
  await removeFile(
    await permitDestruction(dir, { kind: "delete-snapshot", name, isRequested }),
    snapshotPath(dir, name),
  );
  await removeTemporary(descriptionPath(dir, name));
  await syncDirectory(snapshotFolder(dir));
}

/** Not recursive: if the VM has just been deleted, its directory must not appear again. */
async function makeFolder(dir: RunDir): Promise<void> {
  await mkdir(snapshotFolder(dir), { mode: 0o700 }).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") await confirmPool(dir);
    if (error.code === "ENOENT") throw new UserError("NOT_FOUND", "the VM was deleted while its disk was read");
    if (error.code !== "EEXIST") throw error;
  });
}

/** Deletes incomplete copies that an earlier daemon has left. Each VM has one copy at a time. */
async function removeRemains(dir: RunDir): Promise<void> {
  for (const file of (await readdir(snapshotFolder(dir))).filter((it) => !/\.(raw|json)$/.test(it)))
    await removeTemporary(join(snapshotFolder(dir), file));
}

async function existing(dir: RunDir, name: string, createdMs?: number): Promise<string> {
  const found = (await listSnapshots(dir)).find((snapshot) => snapshot.name === name);
  if (found !== undefined && (createdMs ?? found.createdMs) === found.createdMs) return snapshotPath(dir, name);
  throw missingSnapshot(name);
}

export function missingSnapshot(name: string): UserError {
  return new UserError("NOT_FOUND", `there is no snapshot ${name} on this worker`, {
    next: "See `blixard snapshot list`.",
  });
}

async function refuseExisting(dir: RunDir, name: string): Promise<void> {
  if ((await listSnapshots(dir)).some((snapshot) => snapshot.name === name)) throw existingSnapshot(name);
}

export function existingSnapshot(name: string): UserError {
  return new UserError("ALREADY_EXISTS", `there is a snapshot ${name} already`, { next: "Choose another name." });
}

/** Copies a volume to a file beside the snapshots, and returns its path when it is complete and durable. */
export async function copyForVolume(dir: RunDir, volume: PointInTimeView, options: CopyOptions): Promise<string> {
  await makeFolder(dir);
  await removeRemains(dir);
  const path = join(snapshotFolder(dir), `${randomUUID()}.copy`);
  const requireSpace = async (bytes: number): Promise<void> => {
    if ((await freeAt(snapshotFolder(dir))) < sparedBytes + bytes) throw diskFull();
  };
  await completeCopy(path, async () => {
    await copyViewToFile(volume, path, { ...options, requireSpace });
    options.signal?.throwIfAborted();
  });
  return path;
}

/** Runs `work`, which writes or places the copy at `path`. If that fails, nothing of the copy remains. */
export async function completeCopy<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await removeTemporary(path);
    if (isDiskFull(error)) throw diskFull();
    throw isFileError(error) ? unwritable(dirname(path), error, "write a backup with `blixard vm backup`") : error;
  }
}

function diskFull(): UserError {
  return new UserError("DISK_FULL", "the worker has no free space for another copy of the disk", {
    next: "Free up space there, or write a backup to another machine with `blixard vm backup`.",
  });
}
