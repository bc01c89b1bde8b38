/** What users must know about a schedule and its backups. */

import type { BackupView } from "../../transport/messages.generated.ts";

const mostWarnings = 10;
/** Shows a key that the cluster has just made. */
export function recoveryKeyNotes(name: string, recoveryKey: string): readonly string[] {
  if (recoveryKey === "") return [];
  return [`the recovery key of schedule ${name} is ${recoveryKey}`, recoveryKeyWarning];
}

export const recoveryKeyWarning =
  "the recovery key is shown only this once, and nothing can be restored without it if the cluster is lost; keep it outside the cluster and the target";

export function problemLine({ schedule, vm, problem, why }: BackupView): readonly string[] {
  const what = `the backup of ${vm === "" ? "the state of the cluster" : `VM ${vm}`} by schedule ${schedule}`;
  return problem === "" ? [] : [`${what} ${problem === "failed" ? "has failed" : "is missing"}: ${why}`];
}

/** The lines of `cluster health`. */
export function backupWarnings(backups: readonly BackupView[]): readonly string[] {
  const lines = backups.flatMap(problemLine);
  if (lines.length <= mostWarnings) return lines;
  return [...lines.slice(0, mostWarnings), "further backups have failed or are missing; see `blixard backup list`"];
}

export function unscheduledWarnings(vms: readonly string[]): readonly string[] {
  if (vms.length === 0) return [];
  const names = `${vms.slice(0, mostWarnings).join(", ")}${vms.length > mostWarnings ? " and others" : ""}`;
  return [`no schedule backs up ${vms.length === 1 ? "VM" : "the VMs"} ${names}; ask an admin for one`];
}
