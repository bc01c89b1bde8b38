/**
 * Copies of files that share their blocks with the original, on file systems that can do this (XFS, Btrfs). Such a copy
 * takes a moment, and no space until one of both changes. Neither depends on the other: the file system knows which
 * blocks are used twice.
 */

import { constants } from "node:fs";
import { copyFile, mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { recover } from "../../../base/os/expected-errors.ts";
import { forTemporary, removeTree } from "../permits/destructive-calls.ts";

/** Errors of file systems that support no reflinks, or none between these two paths. */
const unable = ["ENOTSUP", "EOPNOTSUPP", "EXDEV", "ENOTTY", "ENOSYS", "EPERM"];
/**
 * Errors for one file: Btrfs refuses if only one of both has checksums (`chattr +C`), and ZFS may refuse while the
 * file has unsynced writes.
 */
const refused = ["EINVAL", "EAGAIN", "EBUSY", "ETXTBSY"];

/**
 * Creates the file `to` with the content of `from` at one point in time, also while others write to it. Returns false
 * and creates nothing if the file system cannot share blocks, or refuses this file.
 */
export async function reflinkFile(from: string, to: string): Promise<boolean> {
  try {
    await copyFile(from, to, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch (error) {
    if ([...unable, ...refused].includes((error as NodeJS.ErrnoException).code ?? "")) return false;
    throw error;
  }
}

/** Returns whether files in `directory` can share blocks. A particular file may still be refused. */
export async function canReflink(directory: string): Promise<boolean> {
  const trial = await mkdtemp(join(directory, "share-")).catch(recover(undefined, "EROFS"));
  if (trial === undefined) return false;
  try {
    await writeFile(join(trial, "one"), "");
    return await reflinkFile(join(trial, "one"), join(trial, "other"));
  } finally {
    await removeTree(forTemporary, trial);
  }
}
