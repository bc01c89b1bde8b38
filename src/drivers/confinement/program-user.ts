/** The user who runs the programs of services and tasks, and their working directories. */

import { execFile } from "node:child_process";
import { lstat, chown, mkdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";

export interface ProgramUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

const run = promisify(execFile);

/** Looks up a local user. Throws `UserError` if that user is unknown or root, or if the daemon is not root. */
export async function findProgramUser(name: string): Promise<ProgramUser> {
  const refuse = (why: string, next: string): never => {
    throw new UserError("INVALID_CONFIG", `programs cannot run as user ${name}: ${why}`, { next });
  };
  if (process.geteuid?.() !== 0) refuse("only root can start programs as another user", "Start the daemon as root.");
  const ask = async (option: string): Promise<number> => Number((await run("id", [option, "--", name])).stdout);
  const [uid, gid] = await Promise.all([ask("-u"), ask("-g")]).catch(() =>
    refuse("there is no such user", `Create it, for example with 'useradd --system ${name}'.`),
  );
  if (uid === 0) refuse("it is root, which can read the data of the daemon", "Name another user.");
  return { name, uid, gid };
}

const pathOf = (uuid: string): string => join(tmpdir(), `blixard-${uuid}`);

/**
 * Creates an empty working directory, which only the user can enter. It cannot be in the data directory, because only
 * the daemon can enter that.
 */
export async function makeWorkDirectory(uuid: string, user: ProgramUser): Promise<string> {
  await removeWorkDirectory(uuid, user);
  const path = pathOf(uuid);
  await mkdir(path, { mode: 0o700 });
  await chown(path, user.uid, user.gid);
  return path;
}

/** Deletes the directory as the user, who may have put links to files of others into it. */
export async function removeWorkDirectory(uuid: string, { uid, gid }: ProgramUser): Promise<void> {
  const path = pathOf(uuid);
  const found = await lstat(path).catch(fallBack(null, "absent"));
  if (found !== null) await run("rm", ["-rf", "--", path], { uid, gid, cwd: "/" });
}
