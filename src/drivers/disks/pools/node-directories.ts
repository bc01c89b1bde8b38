/** Finds the directories that nodes have made below the path of a pool (`pool-directory.ts`), and their disks. */

import { lstat, readdir, readlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { fallBack } from "../../../base/os/expected-errors.ts";
import { isUuid } from "../../vm-name.ts";
import { volumeFile } from "../volumes/volume-directory.ts";
import { type DiskDescription, readDescription } from "./disk-description.ts";
import { poolDirectory, type PoolMarker, probeFile, readMarker } from "./pool-directory.ts";

/** A daemon writes its probe every 5 s. */
const probeSilenceMs = 8_000;
const lookEveryMs = 250;

export interface NodeDirectory extends PoolMarker {
  readonly directory: string;
  readonly disks: readonly StoredDisk[];
}

export interface StoredDisk {
  readonly uuid: string;
  /** Its volume directory. */
  readonly directory: string;
  readonly bytes: number;
  readonly usedBytes: number;
  readonly modifiedMs: number;
  readonly description: DiskDescription | null;
}

/** Leaves out what this user may not read. */
export async function findNodeDirectories(path: string): Promise<readonly NodeDirectory[]> {
  const found: NodeDirectory[] = [];
  for (const directory of await directoriesIn(path)) {
    if (!directory.startsWith(poolDirectory(path, ""))) continue;
    const marker = await readMarker(directory).catch(ifHidden);
    if (marker === undefined) continue;
    const disks: StoredDisk[] = [];
    for (const volume of await directoriesIn(directory)) disks.push(...(await diskIn(volume)));
    found.push({ ...marker, directory, disks });
  }
  return found;
}

async function directoriesIn(path: string): Promise<readonly string[]> {
  const entries = (await readdir(path, { withFileTypes: true }).catch(ifHidden)) ?? [];
  return entries
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(path, name))
    .sort();
}

/** The name may have a number after the uuid (`unusedPath`). */
async function diskIn(directory: string): Promise<readonly StoredDisk[]> {
  const uuid = basename(directory).replace(/\.\d+$/, "");
  const file = isUuid(uuid) ? await lstat(join(directory, volumeFile)).catch(ifHidden) : undefined;
  if (file?.isFile() !== true) return [];
  const sizes = { bytes: file.size, usedBytes: file.blocks * 512 };
  const description = await readDescription(directory);
  return [{ uuid, directory, ...sizes, modifiedMs: Math.floor(file.mtimeMs), description }];
}

function ifHidden(error: NodeJS.ErrnoException): undefined {
  if (!["ENOENT", "ENOTDIR", "EACCES"].includes(error.code ?? "")) throw error;
}

/** Returns who still uses the directory of another node, or null. It waits a few seconds if a daemon did so lately. */
export async function userOfDirectory(directory: string): Promise<string | null> {
  const pid = await processWithFileIn(directory);
  if (pid !== null) return `process ${pid} has a file in it open`;
  const probedMs = async (): Promise<number> => (await lstat(join(directory, probeFile)).catch(ifHidden))?.mtimeMs ?? 0;
  const lastMs = await probedMs();
  const waitMs = probeSilenceMs - Math.max(0, Date.now() - lastMs);
  for (let waitedMs = 0; waitedMs < waitMs; waitedMs += lookEveryMs) {
    await delay(lookEveryMs);
    if ((await probedMs()) !== lastMs) return "a daemon checks it as its pool";
  }
  return null;
}

/** A guest outlives its daemon. It may see the pool at another path, so only the name of the directory counts. */
async function processWithFileIn(directory: string): Promise<string | null> {
  const part = `/${basename(directory)}/`;
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    for (const descriptor of await readdir(`/proc/${pid}/fd`).catch(fallBack([], "process-ended", "denied"))) {
      const file = await readlink(`/proc/${pid}/fd/${descriptor}`).catch(fallBack("", "process-ended", "denied"));
      if (file.includes(part) && basename(file).startsWith(volumeFile)) return pid;
    }
  }
  return null;
}
