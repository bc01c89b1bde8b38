/**
 * The directory of a pool, below the path that an admin has named. Only `makePoolDirectory` creates it and its marker.
 * Without the marker the pool is absent, so an empty mount point is neither written nor taken for an empty pool.
 *
 *     PATH/blixard-NODE/pool.json    the marker
 *     PATH/blixard-NODE/probe        written by each check
 *     PATH/blixard-NODE/UUID/        the volume directory of a VM, with its description (`disk-description.ts`)
 */

import { constants } from "node:fs";
import { chmod, mkdir, readdir, readFile, rmdir, statfs } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { parseJson } from "../../../base/json.ts";
import { ignore, recover } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { writeWhole } from "../../../base/os/whole-file.ts";
import { removeTemporary, changeFile, forTemporary } from "../permits/destructive-calls.ts";

const markerFile = "pool.json";
export const probeFile = "probe";
/** Errors of a file system that has failed. A pool that is only full stays usable, so that space can be freed. */
const failureCodes = new Set(["EROFS", "EIO", "EACCES", "EPERM", "EBADMSG", "EUCLEAN", "ESHUTDOWN"]);
const mebibyte = 2 ** 20;

export interface PoolMarker {
  readonly cluster: string;
  readonly node: string;
  readonly pool: string;
}

export interface PoolSpace {
  readonly totalMib: number;
  readonly freeMib: number;
}

export interface PoolProblem {
  /** `away`: it is not mounted, or hangs. `unreadable` and `read-only`: its file system has given an error. */
  readonly kind: "away" | "unreadable" | "read-only";
  /** In messages, this text follows the name of the pool. */
  readonly text: string;
}

export function poolDirectory(path: string, node: string): string {
  return join(path, `blixard-${node}`);
}

/** May be repeated. */
export async function makePoolDirectory(directory: string, marker: PoolMarker): Promise<void> {
  await mkdir(directory, { mode: 0o700 }).catch(recover(undefined, "EEXIST"));
  const other = (await readMarker(directory).catch(ignore("absent")))?.pool;
  if (other !== undefined && other !== marker.pool)
    throw new UserError("ALREADY_EXISTS", `${directory} belongs to the pool ${other}`, {
      next: `Name another directory, or call the pool ${other}.`,
    });
  await chmod(directory, 0o700);
  await writeWhole(join(directory, markerFile), `${JSON.stringify(marker)}\n`, "durable");
  await syncDirectory(join(directory, ".."));
}

/** Deletes the directory if it has nothing but its own files. */
export async function removePoolDirectory(directory: string): Promise<void> {
  const own = [probeFile, markerFile];
  if (!(await readdir(directory)).every((name) => own.includes(name))) return;
  for (const name of own) await removeTemporary(join(directory, name));
  await rmdir(directory);
}

/** Returns the space of the pool, or why it cannot be used. The call hangs if its disk does. */
export async function probePool(directory: string, name: string): Promise<PoolSpace | PoolProblem> {
  const marker = join(directory, markerFile);
  try {
    if ((await readMarker(directory))?.pool !== name)
      return { kind: "away", text: `has a damaged or foreign marker ${marker}` };
    return (await writeProblem(directory)) ?? (await spaceAt(directory));
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return { kind: "away", text: `is not mounted: ${marker} is missing` };
    return { kind: failureCodes.has(code) ? "unreadable" : "away", text: `cannot be read: ${marker}: ${code}` };
  }
}

async function writeProblem(directory: string): Promise<PoolProblem | null> {
  try {
    await writeProbe(directory);
    return null;
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!failureCodes.has(code)) return null;
    return { kind: "read-only", text: `is read-only: a write to ${directory} fails with ${code}` };
  }
}

export async function spaceAt(directory: string): Promise<PoolSpace> {
  const { blocks, bfree, bavail, bsize } = await statfs(directory);
  // As in `df`, the blocks that the file system reserves for root are left out.
  const toMib = (count: number): number => Math.floor((count * bsize) / mebibyte);
  return { totalMib: toMib(blocks - bfree + bavail), freeMib: toMib(bavail) };
}

/** Returns undefined if the marker is damaged. Throws if it cannot be read. */
export async function readMarker(directory: string): Promise<PoolMarker | undefined> {
  const text = await readFile(join(directory, markerFile), "utf8");
  const { cluster, node, pool } = { ...parseJson<PoolMarker>(text) };
  const isWhole = typeof cluster === "string" && typeof node === "string" && typeof pool === "string";
  return isWhole ? { cluster, node, pool } : undefined;
}

/** The probe is a synced write, because the page cache would answer a read even if the disk hangs. */
async function writeProbe(directory: string): Promise<void> {
  await changeFile(forTemporary, join(directory, probeFile), constants.O_WRONLY | constants.O_CREAT, async (file) => {
    await file.write("\n", 0);
    await file.datasync();
  });
}
