/**
 * The data directory. Only its owner can access it, and only one daemon can use it. The lock is a file lock of the
 * operating system, so it ends with the process in all cases. The file with the pid is only for the error message.
 */

import { chmod, open, readFile, rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { fallBack, ignore, isError, logUnexpected, recover } from "../../base/os/expected-errors.ts";
import { makeOwnDirectory } from "../../base/os/own-directory.ts";
import { Connection } from "./connection.ts";
import { codeOf, fromDisk } from "./disk-error.ts";

/**
 * Reserved disk space, so that a daemon can start on a full disk: a start needs a few pages, which are taken from here.
 */
const reserveBytes = 4 * 1024 * 1024;
const reserveName = "reserve";

export interface DirectoryLock {
  release(): Promise<void>;
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(() => true, recover(false, "ENOENT"));
}

/**
 * Creates the directory with mode 0700. Refuses a directory that contains a database and is accessible to other users:
 * they may have read keys.
 */
export async function prepareDirectory(directory: string, database: string): Promise<void> {
  try {
    makeOwnDirectory(directory);
    const { mode } = await stat(directory);
    if ((mode & 0o077) === 0) return;
    if (!(await exists(join(directory, database)))) return await chmod(directory, 0o700);
  } catch (error) {
    throw fromDisk(directory, "preparing it", error);
  }
  throw new UserError("INVALID_CONFIG", `other users can read the data directory ${directory}`, {
    next: `Run \`chmod 700 ${directory}\`, and consider whether others have read the keys in it.`,
  });
}

/** Creates an empty file with mode 0600 unless it exists. The database library would make it readable for all users. */
export async function touchPrivate(directory: string, path: string): Promise<void> {
  try {
    await (await open(path, "a", 0o600)).close();
  } catch (error) {
    throw fromDisk(directory, `opening ${path}`, error);
  }
}

/** Locks the directory. The error names the process that has the lock. */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const path = join(directory, "lock");
  const pidPath = join(directory, "lock.pid");
  await releaseReserve(directory);
  await touchPrivate(directory, path);
  const connection = await Connection.open(path, "write", 0).catch((error: unknown) => {
    throw fromDisk(directory, "opening its lock", error);
  });
  try {
    await connection.exec("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE");
  } catch (error) {
    await connection.close();
    if (codeOf(error) !== "SQLITE_BUSY") throw fromDisk(directory, "taking its lock", error);
    throw await lockedBy(directory, pidPath);
  }
  // Ignore errors, such as a full disk: the lock does not depend on this file.
  await writeFile(pidPath, `${process.pid}\n`, { mode: 0o600 }).catch(ignore("disk-full"));
  return {
    async release(): Promise<void> {
      await rm(pidPath, { force: true }).catch(logUnexpected);
      await connection.close();
    },
  };
}

async function lockedBy(directory: string, pidPath: string): Promise<UserError> {
  const text = await readFile(pidPath, "utf8").catch(fallBack("", "absent"));
  const holder = /^\d+\s*$/.test(text) ? `the daemon with pid ${text.trim()}` : "another daemon";
  return new UserError("DATA_DIR_LOCKED", `the data directory ${directory} is in use by ${holder}`, {
    next: "Stop that daemon first, or name another data directory.",
  });
}

/** Deletes the reserve if the disk is full. Must precede the first write, that of the lock. Never fails. */
async function releaseReserve(directory: string): Promise<void> {
  try {
    const { bavail, bsize } = await statfs(directory);
    if (bavail * bsize < reserveBytes) await rm(join(directory, reserveName), { force: true });
  } catch {
    // The write that follows reports what is wrong with the disk.
  }
}

/** Creates the reserve if the disk has ample free space. Never fails, because a node can run without it. */
export async function keepReserve(directory: string): Promise<void> {
  const path = join(directory, reserveName);
  try {
    const { bavail, bsize } = await statfs(directory);
    if (bavail * bsize > 8 * reserveBytes && !(await exists(path)))
      await writeFile(path, Buffer.alloc(reserveBytes), { mode: 0o600 });
  } catch (error) {
    if (!isError(error, "disk-full")) logUnexpected(error);
    await rm(path, { force: true }).catch(logUnexpected);
  }
}
