/** `vm backup --all`: writes one archive for each VM. If a VM cannot be archived, the others still are. */

import { stat } from "node:fs/promises";
import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import type { VmListResponse } from "../../transport/messages.generated.ts";
import { type BackupOptions, backUpVm, type VmBackup } from "./vm-backup.ts";
import { listWorkloads } from "../vms/workload-list.ts";

export async function backUpAll(
  daemon: DaemonSession,
  directory: string,
  options: Pick<BackupOptions, "incremental" | "key">,
): Promise<{ readonly backups: readonly VmBackup[]; readonly failed: readonly FailedBackup[] }> {
  if (!(await stat(directory)).isDirectory())
    throw new UserError("INVALID_ARGUMENT", `${directory} is not a directory`, { next: "Name one for all backups." });
  const backups: VmBackup[] = [];
  const failed: FailedBackup[] = [];
  for (const { name, uuid } of await presentVms(daemon)) {
    try {
      backups.push(await backUpVm(daemon, { vm: name, path: directory, ...options }));
    } catch (thrown) {
      const error = userErrorOf(thrown);
      // Stop at a full disk, because the next archive would fail, too.
      if (error === null || error.code === "DISK_FULL") throw thrown;
      const isDeleted = error.code === "NOT_FOUND" && (await presentVms(daemon)).every((vm) => vm.uuid !== uuid);
      if (!isDeleted) failed.push({ vm: name, code: error.code, message: error.message });
    }
  }
  return { backups, failed };
}

/** Returns the VMs that nobody has deleted. The list also has those that their worker still has to delete. */
async function presentVms(daemon: DaemonSession): Promise<VmListResponse["vms"]> {
  return (await listWorkloads(daemon, "vm", true)).vms.filter(({ desired }) => desired !== "deleted");
}

/** A VM that could not be archived. */
export interface FailedBackup {
  readonly vm: string;
  readonly code: string;
  readonly message: string;
}
