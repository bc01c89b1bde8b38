/**
 * Creates directories that only their owner can enter. The command line uses it for the log file, and the storage for
 * the data directory.
 */

import { closeSync, fsyncSync, mkdirSync, openSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { UserError } from "../errors.ts";
import { recover, tryOr } from "./expected-errors.ts";
import { withFile } from "./open-file.ts";

/**
 * Creates `path` and its missing parents with mode 0700. A directory that exists is not changed. Throws `UserError` if
 * the directory cannot be created. The recursive mkdir of Node.js is not used, because it never returns for a path in
 * /proc.
 */
export function makeOwnDirectory(path: string): void {
  try {
    make(path);
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    // The callers report a full disk themselves: they know its consequences.
    if (code === "ENOSPC" || code === "EDQUOT") throw error;
    throw new UserError("INVALID_CONFIG", `the data directory ${path} cannot be used (making it: ${code})`, {
      next: "Name a directory that the daemon's user owns and may write, on a local disk.",
    });
  }
}

function make(path: string, mayLackParent = true): void {
  const above = dirname(path);
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Another program may create the same directory at any moment.
    if (code === "EEXIST" && statSync(path).isDirectory()) return;
    if (code !== "ENOENT" || above === path || !mayLackParent) throw error;
    make(above);
    return make(path, false);
  }
  syncDirectorySync(above);
}

/** Syncs `directory`, so that files created, renamed or removed in it survive a power failure. */
export function syncDirectory(directory: string): Promise<void> {
  return withFile(directory, "r", (handle) => handle.sync());
}

/** Synchronous version of `syncDirectory`. Ignores a directory without read permission, which cannot be synced. */
export function syncDirectorySync(directory: string): void {
  const descriptor = tryOr(() => openSync(directory, "r"), recover(null, "EACCES"));
  if (descriptor === null) return;
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
