/** Directories for the large files of an import. */

import { accessSync, constants, rmSync } from "node:fs";
import { lstat, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { fallBack, isError, logUnexpected } from "../../base/os/expected-errors.ts";
import { isRunning } from "./download-directory.ts";

const onDisk = "/var/tmp";
const prefix = "blixard-import-";
const dayMs = 86_400_000;

/** Returns where these directories are made. `/tmp` is only the last resort, because it is memory on Debian 13. */
export function scratchParent(): string {
  if (process.env["TMPDIR"]) return tmpdir();
  try {
    accessSync(onDisk, constants.W_OK);
    return onDisk;
  } catch (error) {
    if (!isError(error, "absent", "denied", "EROFS")) logUnexpected(error);
    return tmpdir();
  }
}

/** Calls `use` with a new directory, which is deleted afterwards. */
export async function withScratch<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const parent = scratchParent();
  await removeAbandoned(parent);
  const scratch = await mkdtemp(join(parent, `${prefix}${process.pid}-`));
  const clean = (): void => rmSync(scratch, { recursive: true, force: true });
  // The files may be large, so they must not stay after Ctrl-C. The second signal ends the process.
  const stop = (signal: NodeJS.Signals): void => {
    clean();
    process.kill(process.pid, signal);
  };
  process.once("SIGINT", stop).once("SIGTERM", stop);
  try {
    return await use(scratch);
  } catch (error) {
    if (!isError(error, "ENOSPC", "EDQUOT")) throw error;
    throw new UserError("DISK_FULL", `${parent} on this machine has no space for the unpacked disk`, {
      next: "Set TMPDIR to a directory with more free space, and run the command again.",
    });
  } finally {
    process.off("SIGINT", stop).off("SIGTERM", stop);
    clean();
  }
}

/**
 * Deletes what killed imports of this user have left, because a reboot does not clear `/var/tmp`. Recent directories
 * stay: their process may run in another pid namespace.
 */
async function removeAbandoned(parent: string): Promise<void> {
  for (const name of await readdir(parent).catch(fallBack([], "absent", "denied"))) {
    const pid = new RegExp(`^${prefix}(\\d+)-\\w{6}$`).exec(name)?.[1];
    if (pid === undefined || isRunning(Number(pid))) continue;
    const path = join(parent, name);
    const found = await lstat(path).catch(fallBack(null, "absent"));
    if (found === null || found.uid !== process.geteuid?.() || Date.now() - found.mtimeMs < dayMs) continue;
    await rm(path, { recursive: true, force: true }).catch(logUnexpected);
  }
}
