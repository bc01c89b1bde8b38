/**
 * Snapshots of the volume of a VM: complete copies beside the volume. They do not depend on one another, nor on the
 * volume. They share blocks if the file system can do this; otherwise they contain all data, but no holes.
 *
 *     snapshots/NAME.raw          complete: synced, then renamed
 *     snapshots/NAME.raw.part     incomplete; so is NAME.copy, which becomes the volume or a snapshot
 */

import { existsSync } from "node:fs";
import { link, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";

import { UserError } from "../base/errors.ts";
import { syncDirectory } from "../system/own-directory.ts";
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
} from "./volume-transfer.ts";
import { volumePath } from "./volume-file.ts";
import { makeRunDirectory, readJson, writeJson } from "./run-directory.ts";
import type { RunDir } from "./driver.ts";
import { copyHeldVolume, type HeldCopyOptions, type OnBytes } from "./held-copy.ts";
import { type HeldVolume, holdStillVolume } from "./held-volume.ts";

const ending = ".raw";
const asideFile = "set-aside.json";
/** Leaves room for a number in a name of 63 characters. */
const numberedNameLength = 56;

export interface VolumeSnapshot {
  readonly name: string;
  readonly createdMs: number;
  readonly bytes: number;
  /** Size on the disk of the worker. */
  readonly usedBytes: number;
}

/** A snapshot that another worker sends. */
export interface SnapshotSource extends Omit<VolumeSnapshot, "name">, Pick<ReceiveOptions, "ask"> {}

/** A snapshot keeps its time when it moves, so the time identifies it. */
export function isSameSnapshot(one: Omit<VolumeSnapshot, "name">, other: Omit<VolumeSnapshot, "name">): boolean {
  return one.createdMs === other.createdMs && one.bytes === other.bytes;
}

const folderOf = (dir: RunDir): string => join(dir.path, "snapshots");
const pathOf = (dir: RunDir, name: string): string => join(folderOf(dir), name + ending);

export async function listSnapshots(dir: RunDir): Promise<readonly VolumeSnapshot[]> {
  const names = await readdir(folderOf(dir)).catch(() => []);
  const found = names.filter((file) => file.endsWith(ending)).map((file) => file.slice(0, -ending.length));
  const snapshots = await Promise.all(
    found.sort().map(async (name) => {
      const file = await stat(pathOf(dir, name)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error; // it was deleted meanwhile
      });
      if (file === undefined) return [];
      return [{ name, createdMs: Math.floor(file.mtimeMs), bytes: file.size, usedBytes: file.blocks * 512 }];
    }),
  );
  return snapshots.flat();
}

/** Copies a held volume to the snapshot `name`. If `signal` aborts the copy, nothing of it remains. */
export async function createSnapshot(
  dir: RunDir,
  name: string,
  volume: HeldVolume,
  onBytes: OnBytes,
  signal?: AbortSignal,
): Promise<void> {
  await refuseExisting(dir, name);
  await makeFolder(dir);
  await removeRemains(dir);
  await copyTo(pathOf(dir, name), volume, { onBytes, signal });
  await syncDirectory(dir.path);
}

/**
 * Replaces the volume by a copy of the snapshot `name`. The VM must not run. The present volume becomes the snapshot
 * `former`, so no data is lost. After a crash, either the present volume or the complete copy remains.
 */
export async function revertVolume(
  dir: RunDir,
  name: string,
  former: string,
  onBytes: OnBytes,
  signal?: AbortSignal,
): Promise<void> {
  const source = await holdStillVolume(await existing(dir, name), () => false);
  const copy = join(folderOf(dir), `${name}.copy`);
  try {
    await refuseExisting(dir, former);
    await removeRemains(dir);
    await copyTo(copy, source, { onBytes, signal });
  } finally {
    await source.release();
  }
  await replaceVolume(dir, copy, former);
}

/** Like `revertVolume`, for a snapshot of another worker. Only the chunks that differ from the volume are sent. */
export async function revertVolumeFrom(
  dir: RunDir,
  source: SnapshotSource,
  former: string,
  onBytes: OnBytes,
): Promise<void> {
  await refuseExisting(dir, former);
  const onProgress: ReceiveOptions["onProgress"] = ({ bytes, total }) => onBytes(bytes, total);
  await replaceVolume(dir, await receiveCopy(dir, source, { older: volumePath(dir), onProgress }), former);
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
  if (!here.has(name)) {
    const copy = await receiveCopy(dir, source, {});
    const file = await open(copy, "r+");
    // The middle of the millisecond, so that no rounding changes it.
    const seconds = (source.createdMs + 0.5) / 1_000;
    try {
      await file.utimes(seconds, seconds);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(copy, pathOf(dir, name));
  }
  for (const folder of [folderOf(dir), dir.path]) await syncDirectory(folder);
  return name;
}

/** Returns the path of a complete and durable copy. If this fails, nothing of it remains. */
async function receiveCopy(
  dir: RunDir,
  { ask, usedBytes }: SnapshotSource,
  options: Pick<ReceiveOptions, "older" | "onProgress">,
): Promise<string> {
  await makeFolder(dir);
  await removeRemains(dir);
  if ((await freeAt(folderOf(dir))) < sparedBytes + usedBytes) throw diskFull();
  const path = join(folderOf(dir), "received.copy");
  try {
    await receiveVolume({ ...options, path, ask });
    return path;
  } catch (error) {
    await rm(`${path}.part`, { force: true });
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

/** Makes the durable file `copy` the volume, and the present volume the snapshot `former`. The VM must not run. */
export async function replaceVolume(dir: RunDir, copy: string, former: string): Promise<void> {
  await refuseExisting(dir, former);
  await makeFolder(dir);
  await syncDirectory(dir.path);
  await link(volumePath(dir), pathOf(dir, former)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error; // the volume was lost
  });
  try {
    await syncDirectory(folderOf(dir));
    await rename(copy, volumePath(dir));
  } catch (error) {
    await undoReplacement(dir);
    throw error;
  }
  await syncDirectory(dir.path);
}

/**
 * Makes the volume a snapshot, unless that was done for entry `index` or a later one before. Returns the name of the
 * snapshot, or null. Nothing may use the volume.
 */
export async function setVolumeAside(dir: RunDir, index: number): Promise<string | null> {
  if (Number((await readJson(dir, asideFile))?.["index"] ?? 0) >= index) return null;
  const name = `passed-over-${index}`;
  await makeRunDirectory(dir);
  // After a crash before the mark, the snapshot exists.
  const isNeeded = existsSync(volumePath(dir)) && !existsSync(pathOf(dir, name));
  if (isNeeded) {
    await makeFolder(dir);
    await rename(volumePath(dir), pathOf(dir, name));
    for (const folder of [folderOf(dir), dir.path]) await syncDirectory(folder);
  }
  await writeJson(dir, asideFile, { index });
  return isNeeded ? name : null;
}

/** Removes what a crash in `replaceVolume` has left in the run directories in `parent`. */
export async function undoReplacements(parent: string): Promise<void> {
  for (const name of await readdir(parent).catch(() => [])) await undoReplacement({ path: join(parent, name) });
}

/** A snapshot that is only another name of the volume would change with it. */
async function undoReplacement(dir: RunDir): Promise<void> {
  const volume = await stat(volumePath(dir), { bigint: true }).catch(() => null);
  if (volume === null || volume.nlink === 1n) return;
  for (const { name } of await listSnapshots(dir))
    if ((await stat(pathOf(dir, name), { bigint: true })).ino === volume.ino) await removeSnapshot(dir, name);
}

/** With `createdMs`, a snapshot of another time is not deleted. */
export async function removeSnapshot(dir: RunDir, name: string, createdMs?: number): Promise<void> {
  await rm(await existing(dir, name, createdMs));
  await syncDirectory(folderOf(dir));
}

/** Not recursive: if the VM has just been deleted, its directory must not appear again. */
async function makeFolder(dir: RunDir): Promise<void> {
  await mkdir(folderOf(dir), { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") throw new UserError("NOT_FOUND", "the VM was deleted while its disk was read");
    if (error.code !== "EEXIST") throw error;
  });
}

/** Deletes incomplete copies that an earlier daemon has left. Each VM has one copy at a time. */
async function removeRemains(dir: RunDir): Promise<void> {
  for (const file of (await readdir(folderOf(dir))).filter((it) => !it.endsWith(ending)))
    await rm(join(folderOf(dir), file), { force: true });
}

async function existing(dir: RunDir, name: string, createdMs?: number): Promise<string> {
  const found = (await listSnapshots(dir)).find((snapshot) => snapshot.name === name);
  if (found !== undefined && (createdMs ?? found.createdMs) === found.createdMs) return pathOf(dir, name);
  throw new UserError("NOT_FOUND", `there is no snapshot ${name} on this worker`, {
    next: "See `blixard snapshot list`.",
  });
}

async function refuseExisting(dir: RunDir, name: string): Promise<void> {
  if ((await listSnapshots(dir)).some((snapshot) => snapshot.name === name))
    throw new UserError("ALREADY_EXISTS", `there is a snapshot ${name} already`, { next: "Choose another name." });
}

/** Copies a volume to a file beside `path`, and renames it when it is complete and durable. */
async function copyTo(path: string, volume: HeldVolume, options: Omit<HeldCopyOptions, "requireRoom">): Promise<void> {
  const part = `${path}.part`;
  const requireRoom = async (bytes: number): Promise<void> => {
    if ((await freeAt(dirname(path))) < sparedBytes + bytes) throw diskFull();
  };
  try {
    await copyHeldVolume(volume, part, { ...options, requireRoom });
    options.signal?.throwIfAborted();
    await rename(part, path);
    await syncDirectory(dirname(path));
  } catch (error) {
    await rm(part, { force: true });
    if (isDiskFull(error)) throw diskFull();
    throw isFileError(error) ? unwritable(dirname(path), error, "write a backup with `blixard vm backup`") : error;
  }
}

function diskFull(): UserError {
  return new UserError("DISK_FULL", "the worker has no room for another copy of the disk", {
    next: "Make room there, or write a backup to another machine with `blixard vm backup`.",
  });
}
