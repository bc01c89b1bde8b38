/**
 * Moves the volume of a VM and its snapshots to another pool of this machine. No process may use them meanwhile.
 *
 *     mark ─► copy and sync ─► change the link `pool` ─► delete the former files ─► unmark
 *
 * The change of the link is one rename. After a crash the link says which files count, and `endRelocation` deletes the
 * others: those behind the links `pool.next` and `pool.former`, and those in the run directory.
 */

import { existsSync, renameSync } from "node:fs";
import { copyFile, mkdir, readdir, stat, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { ignore, recover } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { dropRestingBitmaps } from "../snapshots/dirty-bitmaps.ts";
import type { RunDir } from "../../driver.ts";
import { removeEqualMarker } from "../copies/equal-marker.ts";
import { copyViewToFile, type OnBytes } from "../snapshots/view-copy.ts";
import { openOfflineView } from "../snapshots/point-in-time-view.ts";
import { confirmPool, deleteLinked, linkTarget, otherLinks, poolLink } from "../volumes/volume-directory.ts";
import { snapshotFolderName, stampFile, unusedPath, volumeDirectory, volumeFile } from "../volumes/volume-directory.ts";
import { freeAt, isDiskFull, sparedBytes } from "../volumes/volume-transfer.ts";
import { changeFile, forDraft, removeTree, removeTemporary } from "../permits/destructive-calls.ts";
import { permitDestruction } from "../volumes/disk-gate.ts";
import { layoutFile } from "../volumes/layout-file.ts";

const markerFile = "relocating";
const { next: nextLink, former: formerLink } = otherLinks;

export interface RelocationOptions {
  readonly onBytes: OnBytes;
  readonly signal: AbortSignal;
}

/** A file by its path in the volume directory. */
interface MovedFile {
  readonly name: string;
  readonly ino: number;
  readonly bytes: number;
  readonly usedBytes: number;
  readonly mtimeMs: number;
}

/** Returns whether a relocation runs, or has left files. */
export function isRelocating(dir: RunDir): boolean {
  return existsSync(join(dir.path, markerFile));
}

/** `pool` is the directory of the other pool, or null for the data directory. If this fails, the files stay. */
export async function relocateVolume(dir: RunDir, pool: string | null, options: RelocationOptions): Promise<void> {
  await endRelocation(dir);
  const files = await filesOf(dir);
  if (pool !== null) await dir.pools?.confirm(pool);
  const neededBytes = files.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
  if ((await freeAt(pool ?? dir.path)) < neededBytes + sparedBytes) throw noSpace(pool ?? dir.path);
  await writeFile(join(dir.path, markerFile), "", { mode: 0o600 });
  await syncDirectory(dir.path);
  try {
    const draft = await makeDraft(dir, pool);
    await copyFiles(dir, draft, files, options);
    await switchLink(dir, pool, files, options.signal);
  } catch (error) {
    await endRelocation(dir).catch(ignore("POOL_UNAVAILABLE")); // the mark stays, so it is tried again
    throw isDiskFull(error) ? noSpace(pool ?? dir.path) : error;
  }
  await endRelocation(dir);
}

/** Deletes the unused side of a relocation: the old files after the switch, the new ones before it. Idempotent. */
export async function endRelocation(dir: RunDir): Promise<void> {
  if (!isRelocating(dir)) return;
  // The former files may be deleted only when no power cut can bring their link back.
  await syncDirectory(dir.path);
  const present = linkTarget(dir);
  for (const name of [nextLink, formerLink]) {
    const target = linkTarget(dir, name);
    if (target === present) await removeTemporary(join(dir.path, name));
    else if (target !== null) {
      await dir.pools?.confirm(dirname(target));
      await deleteLinked(await permitDestruction(dir, { kind: "leave-pool", link: name }), dir, name);
    }
  }
  const names = present === null ? [] : await readdir(dir.path);
  const own = names.filter((name) => name.startsWith(volumeFile) || name === snapshotFolderName);
  if (own.length > 0) {
    const permit = await permitDestruction(dir, { kind: "leave-pool" });
    for (const name of own) await removeTree(permit, join(dir.path, name));
  }
  await syncDirectory(dir.path);
  await removeTemporary(join(dir.path, markerFile));
}

/** Returns the volume with its notes, and the snapshots with their descriptions. All other files are drafts. */
async function filesOf(dir: RunDir): Promise<readonly MovedFile[]> {
  const directory = volumeDirectory(dir);
  const snapshots = (await readdir(join(directory, snapshotFolderName)).catch(recover(undefined, "ENOENT"))) ?? [];
  const names = snapshots.filter((name) => /\.(raw|json)$/.test(name)).map((name) => join(snapshotFolderName, name));
  const files: MovedFile[] = [];
  for (const name of [volumeFile, stampFile, layoutFile, ...names.sort()]) {
    const found = await stat(join(directory, name)).catch(recover(undefined, "ENOENT"));
    if (found === undefined) continue;
    files.push({ name, ino: found.ino, bytes: found.size, usedBytes: found.blocks * 512, mtimeMs: found.mtimeMs });
  }
  await confirmPool(dir);
  return files;
}

async function makeDraft(dir: RunDir, pool: string | null): Promise<string> {
  if (pool === null) return dir.path;
  const target = await unusedPath(pool, basename(dir.path));
  await symlink(target, join(dir.path, nextLink));
  await syncDirectory(dir.path);
  await mkdir(target, { mode: 0o700 });
  await syncDirectory(pool);
  return target;
}

async function copyFiles(dir: RunDir, draft: string, files: readonly MovedFile[], options: RelocationOptions) {
  const total = files.reduce((sum, { bytes }) => sum + bytes, 0);
  const hasSnapshots = files.some(({ name }) => name.startsWith(snapshotFolderName));
  if (hasSnapshots) await mkdir(join(draft, snapshotFolderName), { mode: 0o700 });
  let done = 0;
  for (const file of files) {
    const onBytes = (bytes: number): void => options.onBytes(done + bytes, total);
    await copyOne(join(volumeDirectory(dir), file.name), join(draft, file.name), file, { ...options, onBytes });
    done += file.bytes;
  }
  if (hasSnapshots) await syncDirectory(join(draft, snapshotFolderName));
  await syncDirectory(draft);
}

/** The copy has the time of the file, because the time identifies a snapshot. */
async function copyOne(from: string, to: string, { mtimeMs }: MovedFile, options: RelocationOptions): Promise<void> {
  if (from.endsWith(".json")) await copyFile(from, to);
  else {
    const requireSpace = async (bytes: number): Promise<void> => {
      if ((await freeAt(dirname(to))) < bytes + sparedBytes) throw noSpace(dirname(to));
    };
    const source = await openOfflineView(from, () => false);
    await copyViewToFile(source, to, { ...options, requireSpace }).finally(() => source.release());
  }
  await changeFile(forDraft(to), to, "r+", async (file) => {
    // The middle of the millisecond, so that no rounding changes it.
    const seconds = (Math.floor(mtimeMs) + 0.5) / 1_000;
    await file.utimes(seconds, seconds);
    await file.sync();
  });
}

async function switchLink(dir: RunDir, pool: string | null, copied: readonly MovedFile[], signal: AbortSignal) {
  const at = (name: string): string => join(dir.path, name);
  const present = linkTarget(dir);
  if (present !== null && pool !== null) await symlink(present, at(formerLink));
  // The marker and the bitmaps identify the volume by its inode number, which the new file may have too.
  await removeEqualMarker(dir);
  await dropRestingBitmaps(dir);
  await syncDirectory(dir.path);
  if (pool !== null) await dir.pools?.confirm(pool);
  const stamps = (files: readonly MovedFile[]): string =>
    files.map(({ name, ino, bytes, mtimeMs }) => `${name} ${ino} ${bytes} ${mtimeMs}`).join();
  if (stamps(await filesOf(dir)) !== stamps(copied))
    throw new UserError("CONFLICT", "the disks or their snapshots changed while they were copied");
  // No `await` between this check and the rename. A synchronous call is safe: the run directory is on the log's disk.
  signal.throwIfAborted();
  if (pool === null) renameSync(at(poolLink), at(formerLink));
  else renameSync(at(nextLink), at(poolLink));
}

function noSpace(directory: string): UserError {
  return new UserError("DISK_FULL", `the disks and their snapshots do not fit into ${directory}`, {
    next: "Free up space there, or choose another pool.",
  });
}
