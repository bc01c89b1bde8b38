/**
 * A volume becomes a snapshot by getting a second name, which takes no time and no space. That name is a hard link.
 * If an admin has moved the file elsewhere and left a symbolic link, it is another symbolic link to that place.
 */

import { link, lstat, readdir, readlink, realpath, symlink } from "node:fs/promises";
import { basename, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { recover } from "../../../base/os/expected-errors.ts";
import type { RunDir } from "../../driver.ts";
import { examineFile } from "../permits/examined-file.ts";
import { snapshotFolderName, volumeDirectory, volumeFile } from "./volume-directory.ts";

export const snapshotEnding = ".raw";
export const snapshotFolder = (dir: RunDir): string => join(volumeDirectory(dir), snapshotFolderName);
export const snapshotPath = (dir: RunDir, name: string): string => join(snapshotFolder(dir), name + snapshotEnding);

/** Returns whether there is a file that can become a snapshot. Throws if something else is in its place. */
export async function canBeKept(dir: RunDir): Promise<boolean> {
  const path = join(volumeDirectory(dir), volumeFile);
  const { kind } = await examineFile(path);
  if (kind !== "unknown") return kind === "file";
  throw new UserError("DISK_FAILED", `${path} is no regular file, or cannot be examined, so it cannot be kept`, {
    next: "Check its file system, or move it out of that directory.",
  });
}

export async function nameAsSnapshot(dir: RunDir, name: string): Promise<void> {
  const path = join(volumeDirectory(dir), volumeFile);
  if ((await lstat(path)).isSymbolicLink()) await symlink(await realpath(path), snapshotPath(dir, name));
  else await link(path, snapshotPath(dir, name));
}

/** Returns the snapshots that are the same file as the volume, and that stay so if the volume is replaced. */
export async function otherNamesOfVolume(dir: RunDir): Promise<readonly string[]> {
  const path = join(volumeDirectory(dir), volumeFile);
  const entry = await lstat(path).catch(recover(null, "absent"));
  if (entry === null || (entry.isFile() && entry.nlink === 1)) return [];
  const volume = await examineFile(path);
  if (volume.kind !== "file") return [];
  const target = entry.isSymbolicLink() ? await realpath(path) : undefined;
  const names: string[] = [];
  for (const name of await snapshotNames(snapshotFolder(dir))) {
    const linked = await readlink(snapshotPath(dir, name)).catch(recover(null, "EINVAL", "absent"));
    const isSame = (await examineFile(snapshotPath(dir, name))).identity === volume.identity;
    if (isSame && (linked === null || linked === target)) names.push(name);
  }
  return names;
}

export async function snapshotNames(folder: string): Promise<readonly string[]> {
  const files = await readdir(folder).catch(recover([], "absent"));
  const names = files.filter((file) => file.endsWith(snapshotEnding)).map((file) => basename(file, snapshotEnding));
  return names.sort();
}
