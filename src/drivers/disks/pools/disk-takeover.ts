/**
 * Makes the volume directory of another node that of a VM here. It is renamed within its file system, so no data is
 * copied or deleted.
 *
 *     link in `vms/UUID.taken` ─► rename the volume directory ─► rename `vms/UUID.taken` to `vms/UUID`
 *
 * The run directory appears last, because the worker removes one that has no data.
 */

import { lstat, mkdir, symlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

import { recover } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { RunDir } from "../../driver.ts";
import { runDirectoryExists } from "../../run-directory.ts";
import { linkTarget, poolLink, unusedPath } from "../volumes/volume-directory.ts";
import { removeTemporary, renameToFreeName } from "../permits/destructive-calls.ts";

/**
 * `pool` is the directory of this node beside that of `from`. Returns false if the VM has a run directory already, or
 * if `from` is gone. After a crash, another call completes the work.
 */
export async function takeDisk(dir: RunDir, from: string, pool: string): Promise<boolean> {
  if (await runDirectoryExists(dir)) return false;
  await dir.pools?.confirm(pool);
  const draft = { path: `${dir.path}.taken` };
  if (await exists(from)) await moveBehindLink(draft, from, pool, basename(dir.path));
  const target = linkTarget(draft);
  if (target === null || !(await exists(target))) return false;
  for (const directory of [pool, dirname(from)]) await syncDirectory(directory);
  await renameToFreeName(draft.path, dir.path);
  await syncDirectory(dirname(dir.path));
  return true;
}

async function moveBehindLink(draft: RunDir, from: string, pool: string, uuid: string): Promise<void> {
  const target = dirname(from) === pool ? from : await unusedPath(pool, uuid);
  await mkdir(draft.path, { recursive: true, mode: 0o700 });
  await removeTemporary(join(draft.path, poolLink));
  await symlink(target, join(draft.path, poolLink));
  for (const directory of [draft.path, dirname(draft.path)]) await syncDirectory(directory);
  await renameToFreeName(from, target);
}

export async function exists(path: string): Promise<boolean> {
  return lstat(path).then(() => true, recover(false, "ENOENT"));
}
