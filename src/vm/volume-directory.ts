/**
 * The directory that has the volume of a VM, its snapshots, and all other large files. It is the run directory, unless
 * that has a link to a directory in a pool:
 *
 *     DATA/vms/UUID/pool -> MOUNT/blixard-NODE/UUID
 *
 * The link alone says where the files are. Lease, guard, identity and sockets stay in the run directory, so a pool that
 * hangs neither keeps a guest alive nor blocks the daemon. For this, no synchronous call may use a path in a pool.
 */

import { lstatSync, readlinkSync } from "node:fs";
import { mkdir, readdir, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";

import { syncDirectory } from "../system/own-directory.ts";
import type { RunDir } from "./driver.ts";

export const poolLink = "pool";
export const volumeFile = "disk.raw";
export const snapshotFolderName = "snapshots";

/** Returns the directory in a pool to which the link points, or null without a link. Does not touch the pool. */
export function linkTarget({ path }: RunDir, name = poolLink): string | null {
  const link = join(path, name);
  try {
    return lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() === true ? readlinkSync(link) : null;
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) return null;
    throw error;
  }
}

/** Returns the directory of the pool that has the volume; null for the data directory. */
export function poolOf(dir: RunDir): string | null {
  const target = linkTarget(dir);
  return target === null ? null : dirname(target);
}

/** Throws `POOL_UNAVAILABLE` if the last check found the pool absent or stalled. So call it at each use. */
export function volumeDirectory(dir: RunDir): string {
  const pool = poolOf(dir);
  if (pool === null) return dir.path;
  dir.pools?.require(pool);
  return join(dir.path, poolLink);
}

/** Returns the name of a file of the volume directory for a process that runs in the run directory. */
export function volumeName(dir: RunDir, file = volumeFile): string {
  return linkTarget(dir) === null ? file : join(poolLink, file);
}

/** Checks the pool anew. Must follow a failed search for a file, before the file counts as missing. */
export async function confirmPool(dir: RunDir): Promise<void> {
  const pool = poolOf(dir);
  if (pool !== null) await dir.pools?.confirm(pool);
}

/**
 * Gives an existing run directory its directory `name` in the pool of its VM. Files that are elsewhere stay there. The
 * link comes first, so that a crash leaves nothing in the pool that no link names.
 */
export async function makeVolumeDirectory(dir: RunDir, name: string): Promise<void> {
  const present = linkTarget(dir);
  const pool = present !== null || (await hasOwnVolume(dir)) ? null : (dir.pools?.wanted() ?? null);
  const target = pool === null ? present : join(pool, name);
  if (target === null) return;
  await dir.pools?.confirm(dirname(target));
  if (present === null) {
    await symlink(target, join(dir.path, poolLink)).catch(ignoreExisting);
    for (const directory of [dir.path, dirname(dir.path)]) await syncDirectory(directory);
  }
  // Not recursive, so that nothing is ever written below an empty mount point.
  await mkdir(target, { mode: 0o700 }).catch(ignoreExisting);
  await syncDirectory(dirname(target));
}

/** Returns whether the run directory itself has a volume or snapshots. */
export async function hasOwnVolume({ path }: RunDir): Promise<boolean> {
  return (await readdir(path)).some((name) => name === volumeFile || name === snapshotFolderName);
}

/** Deletes the directory in a pool to which a link points, and then the link. Throws if the pool is unavailable. */
export async function deleteLinked(dir: RunDir, name = poolLink): Promise<void> {
  const target = linkTarget(dir, name);
  if (target === null) return;
  await dir.pools?.confirm(dirname(target));
  await rm(target, { recursive: true, force: true });
  // This fails if the pool was unmounted meanwhile. Then the link stays, for the next attempt.
  await syncDirectory(dirname(target));
  await rm(join(dir.path, name), { force: true });
}

function ignoreExisting(error: NodeJS.ErrnoException): void {
  if (error.code !== "EEXIST") throw error;
}
