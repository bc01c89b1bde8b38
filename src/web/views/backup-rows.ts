/** The content of the pages about backups. */

import { unscheduledWarnings } from "../../client/backups/schedule-notes.ts";
import { formatDayTimes } from "../../client/backups/schedule-values.ts";
import { scheduleWords } from "../../client/settings/schedule-flags.ts";
import { formatBytes } from "../../client/values/size.ts";
import type {
  BackupView,
  ListBackupFilesResponse,
  ListBackupsResponse,
  RestoreView,
  ScheduleView,
} from "../../transport/messages.generated.ts";
import type { BackupsData, FilesData, LatestBackup, RestoreRow, ScheduleRow } from "../cluster-data.ts";
import type { State } from "../page-data.ts";
import { asSentence, authorText, counted, listed } from "../sentence.ts";

const pageRows = 100;

export function backupsData({ schedules, backups, unscheduled }: ListBackupsResponse, wantedFrom: number): BackupsData {
  const sorted = backups.toSorted(
    (one, other) =>
      Number(other.problem !== "") - Number(one.problem !== "") ||
      one.vm.localeCompare(other.vm, "en", { numeric: true }) ||
      one.schedule.localeCompare(other.schedule),
  );
  const from = wantedFrom < sorted.length ? wantedFrom : 0;
  return {
    schedules: schedules.map(scheduleRow),
    warnings: unscheduledWarnings(unscheduled).map((text) => asSentence(text)),
    latest: sorted.slice(from, from + pageRows).map(latestBackup),
    paging: { from, size: pageRows, total: sorted.length },
  };
}

function scheduleRow(schedule: ScheduleView): ScheduleRow {
  const { name, all, vms, cluster, minutes, zone, to, local, endpoint, encrypt, keep, nextRunMs } = schedule;
  const at = formatDayTimes(minutes);
  const subjects = all ? ["All VMs"] : [...(schedule.project ? [`Project ${schedule.project}`] : []), ...vms];
  const state = subjects.length > 0 ? "the cluster state" : "The cluster state";
  return {
    name,
    version: schedule.version,
    nextRunMs,
    times: `${at.replaceAll(",", ", ")} ${zone}`,
    keeps: `${keepText(keep)}${schedule.lockDays === 0 ? "" : `, locked for ${counted(schedule.lockDays, "day")}`}`,
    covers: listed([...subjects, ...(cluster ? [state] : [])]),
    target: `${to}${endpoint === "" ? "" : ` at ${endpoint}`}${local ? ", on each worker" : ""}${encrypt ? ", encrypted" : ""}`,
    form: Object.fromEntries(Object.entries(scheduleWords(schedule)).map(([flag, word]) => [flag, String(word)])),
  };
}

function keepText(keep: ScheduleView["keep"]): string {
  const { latest = 0, days = 0, weeks = 0, months = 0, years = 0 } = keep ?? {};
  const periods = Object.entries({ day: days, week: weeks, month: months, year: years });
  const parts = periods.flatMap(([period, count]) => (count === 0 ? [] : [counted(count, period)]));
  return [...(latest === 0 ? [] : [`the latest ${latest}`]), ...parts].join(", ") || "all";
}

function latestBackup(backup: BackupView): LatestBackup {
  const { schedule, vm, file, takenMs, bytes, lockedUntilMs } = backup;
  const size = file === "" ? "" : formatBytes(bytes);
  return { schedule, vm, state: backupState(backup), takenMs, size, ...(lockedUntilMs > 0 && { lockedUntilMs }) };
}

function backupState({ state, worker, problem, why }: BackupView): State {
  if (state === "running") return { word: "running", tone: "wait", reason: `on ${worker}` };
  if (problem !== "") return { word: problem, tone: "bad", reason: why };
  return state === "done" ? { word: "good", tone: "good", reason: "" } : { word: state, tone: "wait", reason: "" };
}

export function filesData(
  schedule: string,
  { files, truncated, failures }: ListBackupFilesResponse,
  uuidOf: (vm: string) => string | undefined,
): FilesData {
  return {
    files: files.map(({ file, worker, vm, presentName, source, takenMs, bytes }) => {
      const at = new Date(takenMs).toISOString().replace(/\.\d+/, "");
      const words = [vm, "--schedule", schedule, "--at", at, "--source", source];
      const uuid = uuidOf(presentName);
      // If the mirror is behind, the tag stands for the uuid. No VM has that one, so the daemon refuses.
      const presentUuid = uuid?.startsWith(source) === true ? uuid : source;
      return { file, worker, vm, presentName, presentUuid, takenMs, size: formatBytes(bytes), words };
    }),
    older: truncated ? (files.at(-1)?.key ?? "") : "",
    failures: failures.map((failure) => asSentence(failure)),
  };
}

export function restoreRow({ id, name, state, text, schedule, worker, by, begunMs, notes }: RestoreView): RestoreRow {
  const [word, tone] =
    state === "running"
      ? (["restoring", "wait"] as const)
      : state === "done"
        ? (["restored", "good"] as const)
        : (["failed", "bad"] as const);
  return {
    id,
    name,
    begunMs,
    state: { word, tone, reason: text },
    notes: notes.map((note) => asSentence(note)),
    origin: `from ${schedule} on ${worker}, by ${authorText(by)}`,
  };
}
