/** What users must know about a schedule and its backups. */

import type { BackupView, ScheduleView } from "../../transport/messages.generated.ts";
import { timeIn } from "./schedule-values.ts";

const mostWarnings = 10;
/** Shows a key that the cluster has just made. */
export function recoveryKeyNotes(name: string, recoveryKey: string): readonly string[] {
  if (recoveryKey === "") return [];
  return [`the recovery key of schedule ${name} is ${recoveryKey}`, recoveryKeyWarning];
}

export const recoveryKeyWarning =
  "the recovery key is shown only this once, and nothing can be restored without it if the cluster is lost; keep it outside the cluster and the target";

export function lockWarning(days: number): string {
  return `nobody can undo a lock: each run makes the backups that the schedule keeps undeletable for up to ${days + 1} days, also for the owner of the bucket`;
}

type Coverage = Pick<ScheduleView, "all" | "vms" | "project" | "cluster" | "test">;

/** Says what a schedule ceases to do if its settings are replaced by `wanted`. */
export function scheduleLosses(name: string, present: ScheduleView | undefined, wanted: Coverage): readonly string[] {
  if (present === undefined) return [];
  const vms = wanted.all ? [] : present.vms.filter((vm) => !wanted.vms.includes(vm));
  const losses = [
    present.all && !wanted.all && "back up all VMs",
    vms.length > 0 && `name the VMs ${vms.join(", ")}`,
    present.project !== "" && !wanted.all && wanted.project !== present.project && `back up project ${present.project}`,
    present.cluster && !wanted.cluster && "back up the state of the cluster",
    present.test !== "" && wanted.test === "" && "test its backups",
  ];
  return losses.flatMap((loss) => (loss === false ? [] : [`schedule ${name} ceases to ${loss}`]));
}

/** For a schedule that is removed. */
export function lockEndNotes(backups: readonly BackupView[], zone: string): readonly string[] {
  const ends = backups.map(({ lockedUntilMs }) => lockedUntilMs).filter((endMs) => endMs > 0);
  if (ends.length === 0) return [];
  const firstMs = ends.reduce((first, endMs) => Math.min(first, endMs));
  return [`nobody renews the locks of its backups; the first one ends at ${timeIn(zone, firstMs)} in ${zone}`];
}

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

export const clearStateNote =
  "the backup of the state has user data, variables and key-value data in clear, and no credentials for other systems";
