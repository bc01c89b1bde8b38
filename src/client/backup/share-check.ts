/** Keeps backups off the disk of the worker when their share is not mounted. */

import { mkdir, stat } from "node:fs/promises";
import type { BackupJob } from "../../core/retention/job.ts";
import { UserError } from "../../base/errors.ts";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import { recover } from "../../base/os/expected-errors.ts";
import { syncDirectory } from "../../base/os/own-directory.ts";

type Target = Pick<BackupJob, "schedule" | "isUsed" | "dataDir"> & {
  readonly settings: Pick<BackupJob["settings"], "to" | "local">;
};

/**
 * Throws if the share is not mounted. An empty mount point is usually on the root file system. On another local file
 * system, the missing folder of the schedule reveals it: only the first backup creates that folder.
 */
export async function prepareFolder({ schedule, settings: { to, local }, isUsed, dataDir }: Target): Promise<void> {
  const folder = `${to}/${schedule}`;
  const target = await stat(to).catch(recover(null, "ENOENT"));
  if (target?.isDirectory() !== true)
    throw new UserError("NOT_FOUND", `this worker has no directory ${to}`, { next: "Mount the share there." });
  const ownDevices = await Promise.all(["/", dataDir].map(async (path) => (await stat(path)).dev));
  if (!local && ownDevices.includes(target.dev))
    throw new UserError("WRONG_STATE", `${to} is on a disk of this worker, so its share is not mounted`, {
      next: either("Mount it", withFlags`give ${flag("local")} to \`blixard backup schedule\``),
    });
  if ((await stat(folder).catch(recover(null, "ENOENT"))) !== null) return;
  if (isUsed)
    throw new UserError("WRONG_STATE", `${folder} with the earlier backups is missing on this worker`, {
      next: "Mount the share. If the target is new or empty on purpose, create this folder.",
    });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await syncDirectory(to);
}
