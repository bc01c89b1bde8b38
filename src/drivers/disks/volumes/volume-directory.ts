/**
 * The directory that has the volume of a VM, its snapshots, and all other large files. It is the run directory, unless
 * that has a link to a directory in a pool:
 *
 *     DATA/vms/UUID/pool -> MOUNT/blixard-NODE/UUID
 *
 * The link alone says where the files are. Lease, guard, identity and sockets stay in the run directory, so a pool that
 * hangs neither keeps a guest alive nor blocks the daemon. For this, no synchronous call may use a path in a pool.
 */

import { existsSync, lstatSync, readlinkSync } from "node:fs";
import { mkdir, readdir, readlink, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";

import { recover } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { firstDescriptor, type Inherited, inheritedPath } from "../../confinement/confined-command.ts";
import { confinedUser } from "../../confinement/confined-directory.ts";
import type { PoolLane, RunDir } from "../../driver.ts";
import { type Permit, removeLinkedTree, removeTemporary } from "../permits/destructive-calls.ts";

export const poolLink = "pool";
/** These exist while the volume moves to another pool (`pools/volume-relocation.ts`). */
export const otherLinks = { next: "pool.next", former: "pool.former" } as const;
export const volumeFile = "disk.raw";
export const stampFile = `${volumeFile}.stamp.json`;
export const snapshotFolderName = "snapshots";
/** Above the descriptors of the images and of all network interfaces. */
const volumeDescriptor = firstDescriptor + 100;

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
  if (linkTarget(dir) === null) return file;
  return join(confinedUser(dir) === null ? poolLink : inheritedPath(volumeDescriptor), file);
}

/** A confined process cannot follow the link, because only root may enter a pool. So it inherits the directory. */
export function inheritedVolume(dir: RunDir): readonly Inherited[] {
  return linkTarget(dir) === null ? [] : [{ kind: "path", descriptor: volumeDescriptor, name: poolLink }];
}

/** Checks the pool anew. Must follow a failed search for a file, before the file counts as missing. */
export async function confirmPool(dir: RunDir): Promise<void> {
  const pool = poolOf(dir);
  if (pool !== null) await dir.pools?.confirm(pool, "read");
}

/** Runs a short `work` on the volume directory, which other VMs may wait for. Throws if the pool stalls meanwhile. */
export function unlessStalled<T>(dir: RunDir, work: () => Promise<T>, lane?: PoolLane): Promise<T> {
  const pool = poolOf(dir);
  return pool === null || dir.pools === undefined ? work() : dir.pools.bounded(pool, work, lane);
}

/** Checks the pool that has the volume, or that will get it. */
export async function confirmHome(dir: RunDir, use: "read" | "write" = "write"): Promise<void> {
  const pool = homeOf(dir);
  if (pool !== null) await dir.pools?.confirm(pool, use);
}

function homeOf(dir: RunDir): string | null {
  return poolOf(dir) ?? (hasOwnVolume(dir) ? null : (dir.pools?.wanted() ?? null));
}

/**
 * Gives an existing run directory its directory `name` in the pool of its VM. Files that are elsewhere stay there. The
 * link comes first, so that a crash leaves nothing in the pool that no link names.
 */
export async function makeVolumeDirectory(dir: RunDir, name: string): Promise<void> {
  const present = linkTarget(dir);
  const pool = homeOf(dir);
  if (pool === null) return;
  await dir.pools?.confirm(pool);
  if (present === null) {
    await symlink(await unusedPath(pool, name), join(dir.path, poolLink)).catch(recover(undefined, "EEXIST"));
    for (const directory of [dir.path, dirname(dir.path)]) await syncDirectory(directory);
  }
  // Not recursive, so that nothing is ever written below an empty mount point.
  await mkdir(await readlink(join(dir.path, poolLink)), { mode: 0o700 }).catch(recover(undefined, "EEXIST"));
  await syncDirectory(pool);
}

/** Finds a free name: an existing directory may have a former node's data, or belong to a renamed run directory. */
export async function unusedPath(pool: string, name: string): Promise<string> {
  const taken = new Set(await readdir(pool));
  let unused = name;
  for (let number = 2; taken.has(unused); number += 1) unused = `${name}.${number}`;
  return join(pool, unused);
}

/** Returns whether the run directory itself has a volume or snapshots. */
export function hasOwnVolume({ path }: RunDir): boolean {
  return [volumeFile, snapshotFolderName].some((name) => existsSync(join(path, name)));
}

/** Returns the pools into which any link of the run directory leads. */
export function linkedPools(dir: RunDir): readonly string[] {
  return [poolLink, ...Object.values(otherLinks)]
    .flatMap((name) => linkTarget(dir, name) ?? [])
    .map((to) => dirname(to));
}

/** Deletes the directory in a pool to which a link points, and then the link. Throws if the pool is unavailable. */
export async function deleteLinked(permit: Permit, dir: RunDir, name = poolLink): Promise<void> {
  const target = linkTarget(dir, name);
  if (target === null) return;
  await dir.pools?.confirm(dirname(target));
  await removeLinkedTree(permit, join(dir.path, name));
  // This fails if the pool was unmounted meanwhile. Then the link stays, for the next attempt.
  await syncDirectory(dirname(target));
  await removeTemporary(join(dir.path, name));
}
