/** Answers "is it safe?" for a VM: the state of its replica, and the age of its last good backup. */

import type { BackupView } from "../../transport/messages.generated.ts";
import type { ListRow, State } from "../page-data.ts";
import { type ClusterState, lacksAnswer, doubtAbout } from "./cluster-state.ts";
import type { Workload } from "./workloads.ts";

/** Workers write the time of a backup, and their clocks may differ by this much without a trouble. */
const skewMs = 10_000;

const pinnedReason = "the VM is pinned to its worker, so it does not fail over by itself";

export function protectionOf(state: ClusterState, workload: Workload, nowMs: number): ListRow["protection"] {
  const backups = state.backups && (state.backups.get(workload.view.uuid) ?? []);
  return { replica: replicaState(state, workload), backup: backupState(backups, isScheduled(state, workload), nowMs) };
}

/** A schedule has a row for a VM only from its next run on. */
function isScheduled({ schedules = [] }: ClusterState, { name, view, row }: Workload): boolean {
  return schedules.some(({ all, project, vms, renamedVms }) => {
    const isSelected = all || (project !== "" && project === row.project);
    return (isSelected && view.driver !== "runner") || vms.includes(name) || renamedVms.includes(name);
  });
}

/** Green means that the VM would start from it by itself if its worker failed now. */
export function replicaState(state: ClusterState, { diskMib, details, isPinned }: Workload): State {
  const { secondCopy, sharedPool } = details;
  if (diskMib === 0) return { word: "no disk", tone: "", reason: "" };
  if (sharedPool !== undefined) return { word: "in Ceph", tone: "", reason: "Ceph keeps the copies of its disk" };
  if (secondCopy === undefined) return { word: "no replica", tone: "", reason: "its disk is on one machine only" };
  const { worker, lacks, reason = "" } = secondCopy;
  if (secondCopy.state === "none") return { word: "no replica", tone: "wait", reason };
  const { nodeId = "" } = state.workers.find(({ name }) => name === worker) ?? {};
  if (lacksAnswer(state, nodeId)) return { word: "replica silent", tone: "wait", reason: `${worker} does not answer` };
  if (secondCopy.state !== "in-sync")
    return { word: `replica ${secondCopy.state}`, tone: "wait", reason: `on ${worker}` };
  if (lacks !== undefined) return { word: "replica unusable", tone: "wait", reason: `${worker} ${lacks}` };
  const doubt = doubtAbout(state, nodeId);
  if (doubt !== "") return { word: "replica unknown", tone: "wait", reason: doubt };
  if (isPinned) return { word: "replica, but pinned", tone: "wait", reason: `on ${worker}; ${pinnedReason}` };
  return { word: "replica in sync", tone: "good", reason: `on ${worker}` };
}

/** `backups` has an item for each schedule of the VM. Undefined: they are not known. */
function backupState(backups: readonly BackupView[] | undefined, hasSchedule: boolean, nowMs: number): State {
  if (backups === undefined) return { word: "backup unknown", tone: "", reason: "the schedules could not be read yet" };
  if (backups.length === 0 && !hasSchedule)
    return { word: "no backup schedule", tone: "", reason: "backups by hand are not known here" };
  const failing = backups.find(({ problem }) => problem !== "");
  const reason = failing === undefined ? "" : `its backup by ${failing.schedule} is ${failing.problem}: ${failing.why}`;
  const takenMs = Math.max(0, ...backups.map(({ file, takenMs: ms }) => (file === "" ? 0 : ms)));
  if (takenMs === 0) return { word: "no backup yet", tone: failing ? "bad" : "wait", reason };
  if (takenMs > nowMs + skewMs) return { word: "backup from the future", tone: "wait", reason: "a clock is wrong" };
  return { word: `backup ${ageText(nowMs - takenMs)} old`, tone: failing ? "bad" : "good", reason };
}

function ageText(ms: number): string {
  const minutes = Math.max(1, Math.ceil(ms / 60_000));
  if (minutes < 120) return `${minutes} min`;
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / (24 * 60))} days`;
}
