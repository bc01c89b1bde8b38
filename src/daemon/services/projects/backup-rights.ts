/** Decides which backups a user of projects may list and restore. The workers do that with rights of their own. */

import { UserError } from "../../../base/errors.ts";
import { getVmByUuid, listImages } from "../../../core/state-machine/state/query.ts";
import type { RestoreOrder, SavedVmHead, TargetFile } from "../../../core/retention/target-task.ts";
import { requireQuota, requireSettings } from "./new-vm-rights.ts";
import type { ProjectScope } from "./project-scope.ts";

/** The error reveals neither the owner of the file nor the exact reason. */
function foreignBackup(): UserError {
  return new UserError("FORBIDDEN", "the file is not a backup that this cluster has taken of a VM of your projects", {
    next: "Choose another file, or ask an operator of the whole cluster.",
  });
}

/** The VM must have been in one of the user's projects at backup time, and still be in one if it exists. */
function namesOwnVm(scope: ProjectScope, { uuid, spec }: Pick<SavedVmHead, "uuid" | "spec">): boolean {
  const present = getVmByUuid(scope.state, uuid);
  return scope.hasProject(spec.project) && (present === undefined || scope.hasVm(present));
}

/** Checks a backup that the user uploads. The check is weaker, because the user can read that file anyway. */
export function requireOwnBackup(scope: ProjectScope, saved: Pick<SavedVmHead, "uuid" | "spec">): void {
  if (!namesOwnVm(scope, saved)) throw foreignBackup();
}

/** For a file in the target of a schedule. */
export function isOwnFile(scope: ProjectScope, clusterId: string, saved: SavedVmHead): boolean {
  return saved.clusterId === clusterId && scope.hasBackup(saved.spec.project, saved) && namesOwnVm(scope, saved);
}

/** `presentName` is that of the VM of the file; "" if the cluster does not have it. */
export function mayListFile(scope: ProjectScope, clusterId: string, file: TargetFile, presentName: string): boolean {
  if (presentName !== "") return scope.hasName(presentName);
  return file.owner?.clusterId === clusterId && scope.hasBackup(file.owner.project, file.owner);
}

/** Throws unless the user may restore the file with this head from the target of a schedule. */
export function requireRestore(scope: ProjectScope, clusterId: string, saved: SavedVmHead, order: RestoreOrder): void {
  if (!isOwnFile(scope, clusterId, saved)) throw foreignBackup();
  if (order.inPlace) return scope.requireName(order.name);
  const spec = { ...(saved.wanted ?? saved.spec), name: order.name as typeof saved.spec.name };
  requireSettings(scope, spec);
  requireQuota(scope, spec, 0);
  const { imageDigest } = spec;
  if (imageDigest === undefined || listImages(scope.state).some(({ digest }) => digest === imageDigest)) return;
  throw new UserError("FORBIDDEN", `the restore would import the image ${spec.image}, which the cluster lacks`, {
    next: "Ask an operator of the whole cluster to import the image, or to restore the VM.",
  });
}
