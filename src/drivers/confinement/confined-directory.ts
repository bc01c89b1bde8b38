/**
 * The directory of a confined program. Root keeps it, so the program can neither change its lease nor plant a link
 * where root writes. The program enters only by its working directory, because the directories above are closed.
 *
 *     .           root:USER 0710        the group names the user of this run
 *     disk.raw    root:65524 0660       a file that was granted
 *     lease       root:root 0600        all other files
 *     own/        USER 0700             the only place where the program creates files; root follows no link there
 */

import { execFile } from "node:child_process";
import { closeSync, constants, fstatSync, openSync, statSync } from "node:fs";
import { chmod, chown, mkdir, readdir, rmdir, stat, unlink } from "node:fs/promises";
import { connect, Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";

import { fallBack, ignore } from "../../base/os/expected-errors.ts";
import { withFile } from "../../base/os/open-file.ts";
import { removeAcls } from "./acl-removal.ts";
import { fileGroup, isConfinedId, killProcessesOf } from "./confined-user.ts";
import type { RunDir } from "../driver.ts";

export const ownName = "own";
const modes = { read: 0o640, write: 0o660, enter: 0o710 } as const;
export type Access = keyof typeof modes;

/** Returns the user of the program of this directory; null if it is not confined. */
export function confinedUser({ path }: RunDir): number | null {
  const found = statSync(path, { throwIfNoEntry: false });
  return found !== undefined && (found.mode & 0o777) === modes.enter && isConfinedId(found.gid) ? found.gid : null;
}

/** Returns the name of a file that the program creates, relative to its directory. */
export function ownPath(dir: RunDir, name: string): string {
  return confinedUser(dir) === null ? name : join(ownName, name);
}

/** Prepares the directory for a program of this user. The former program must have ended. */
export async function confineDirectory(dir: RunDir, user: number): Promise<void> {
  const own = join(dir.path, ownName);
  await removeOwn(own);
  await grantDirectory(dir.path, user);
  await mkdir(own, { mode: 0o700 });
  await chown(own, user, user);
}

/** Lets only this user reach the granted files of a directory. */
export async function grantDirectory(directory: string, user: number): Promise<void> {
  await removeAcls([directory]);
  await chown(directory, -1, user);
  await chmod(directory, modes.enter);
}

/** Kills what is left of the program, such as its `swtpm`. */
export async function endConfined(dir: RunDir): Promise<void> {
  const user = confinedUser(dir);
  if (user !== null) await killProcessesOf(user);
}

/** Deletes the files of a program that has ended, and closes the directory. Does nothing unless it is confined. */
export async function releaseDirectory(dir: RunDir): Promise<void> {
  if (confinedUser(dir) === null) return;
  await endConfined(dir);
  await removeOwn(join(dir.path, ownName));
  await chmod(dir.path, 0o700);
}

/** Only a hostile program makes directories there. `rm` is not misled if one is replaced by a link meanwhile. */
async function removeOwn(own: string): Promise<void> {
  for (const name of await readdir(own).catch(fallBack([], "absent")))
    await unlink(join(own, name)).catch(ignore("absent", "EISDIR"));
  await rmdir(own).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") await promisify(execFile)("rm", ["-rf", "--", own]);
  });
}

/** Lets the program of `dir` open this file. Does nothing unless it is confined. */
export async function grant(dir: RunDir, path: string, access: Access): Promise<void> {
  if (confinedUser(dir) !== null) await shareFile(path, access);
}

/** Opens a file to the confined programs that reach its directory. Its ctime changes only at the first call. */
export function shareFile(path: string, access: Access): Promise<void> {
  return shareFiles(new Map([[path, access]]));
}

/** Does the same for several files, with one process for all their ACLs. */
export async function shareFiles(accessByPath: ReadonlyMap<string, Access>): Promise<void> {
  if (process.geteuid?.() !== 0) return;
  await removeAcls([...accessByPath.keys()]);
  for (const [path, access] of accessByPath) {
    const { gid, mode } = await stat(path);
    if (gid !== fileGroup) await chown(path, -1, fileGroup);
    if ((mode & 0o777) !== modes[access]) await chmod(path, modes[access]);
  }
}

/** O_PATH, which Node.js does not name. */
const pathOnly = 0o10000000;

/** Connects to a socket of the program, which could have replaced it by a link to that of another VM or the daemon. */
export function connectOwn(dir: RunDir, socketName: string, user: number): Socket {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(join(dir.path, ownName, socketName), pathOnly | constants.O_NOFOLLOW);
    const found = fstatSync(descriptor);
    if (!found.isSocket() || found.uid !== user) throw new Error(`${socketName} is not a socket of this VM`);
    return connect({ path: `/proc/self/fd/${descriptor}` }); // calls connect(2) before it returns
  } catch (error) {
    const socket = new Socket();
    process.nextTick(() => socket.destroy(error as Error));
    return socket;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Reads a file that the program has created. It could have put a link, a pipe or a huge file there. */
export async function readOwn(dir: RunDir, name: string, mostBytes: number): Promise<Buffer> {
  const user = confinedUser(dir);
  const path = join(dir.path, ownPath(dir, name));
  return withFile(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK, async (file) => {
    const found = await file.stat();
    if (!found.isFile() || (user !== null && found.uid !== user) || found.size > mostBytes)
      throw new Error(`${path} is not a file of this VM with at most ${mostBytes} bytes`);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(found.size), 0, found.size, 0);
    return buffer.subarray(0, bytesRead);
  });
}
