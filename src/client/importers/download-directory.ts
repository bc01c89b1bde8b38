/**
 * The directory of a download in the user's cache. Its name ends with the id of the process that uses it, so that two
 * commands never write one file, and a later command can take over what an interrupted one has left.
 */

import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";

import { fallBack, ignore, tryOr } from "../../base/os/expected-errors.ts";
import { homeDirectory } from "../../base/os/user-account.ts";

/** Returns the directory for this URL, with the files of an interrupted download if there is one. */
export function claimDownloadDirectory(url: URL): string {
  const cache = process.env["XDG_CACHE_HOME"] || join(homeDirectory("downloads", "XDG_CACHE_HOME"), ".cache");
  const downloads = join(cache, "blixard", "downloads");
  mkdirSync(downloads, { recursive: true, mode: 0o700 });
  const prefix = `${createHash("sha256").update(url.href).digest("hex").slice(0, 16)}.`;
  const own = join(downloads, `${prefix}${process.pid}`);
  for (const name of readdirSync(downloads)) {
    if (!name.startsWith(prefix) || isRunning(Number(name.slice(prefix.length)))) continue;
    // If this fails, another command was faster, or this one has a directory already.
    tryOr(() => renameSync(join(downloads, name), own), ignore("absent", "ENOTEMPTY"));
  }
  mkdirSync(own, { recursive: true });
  return own;
}

export function isRunning(pid: number): boolean {
  return tryOr(() => process.kill(pid, 0), fallBack(false, "ESRCH", "EPERM"));
}
