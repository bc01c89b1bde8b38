/** Schedules and their backups as answers. */

import { TimeZone } from "../../../core/retention/time-zone.ts";
import type {
  BackupView,
  ListBackupsResponse,
  ScheduleResponse,
  ScheduleView,
} from "../../../transport/messages.generated.ts";
import { formatDayTimes, formatKeep, timeIn } from "../../../client/backups/schedule-values.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { formatBytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint } from "../../terminal/paint.ts";
import { keyFileNote } from "./archive-view.ts";
import type { PrunedFile, Pruning } from "../../../client/backup/backup-prune.ts";
import type { ListedBackup } from "../../../client/backup/backup-search.ts";
import type { BrokenChain } from "../../../client/backup/broken-chains.ts";
import type { ChainLock } from "../../../client/backup/chain-locks.ts";
import { futureWarnings } from "../../../client/backup/clock-warnings.ts";
import type { TestedBackup } from "../../../client/backup/backup-test.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Cell, renderTable } from "../table.ts";
import {
  lockWarning,
  recoveryKeyWarning,
  clearStateNote,
  problemLine,
  unscheduledWarnings,
} from "../../../client/backups/schedule-notes.ts";

function scheduleJson({ name, all, vms, cluster, minutes, zone, to, local, keep, ...rest }: ScheduleView) {
  return {
    name,
    vms: all ? "all" : vms,
    ...(rest.project && { project: rest.project }),
    ...(rest.renamedVms.length > 0 && { renamedVms: rest.renamedVms }),
    ...(rest.isResting && { isResting: true }),
    cluster,
    at: formatDayTimes(minutes),
    zone,
    to,
    local,
    endpoint: rest.endpoint || null,
    region: rest.region || null,
    keep: formatKeep(keep ?? {}),
    nextRunMs: rest.nextRunMs,
    encrypt: rest.encrypt,
    keyId: rest.keyId || null,
    test: rest.test || "never",
    parallel: rest.parallel || null,
    bandwidthMib: rest.bandwidthMib || null,
    lockDays: rest.lockDays || null,
  };
}

function backupJson({ schedule, vm, state, runMs, worker, problem, why, file, takenMs, bytes, ...rest }: BackupView) {
  const { durationMs, diskReadBytes, targetReadBytes, endedMs } = rest;
  return {
    schedule,
    vm: vm || null,
    state,
    runMs,
    worker: worker || null,
    problem: problem || null,
    why: why || null,
    lastGood: file === "" ? null : { file, takenMs, bytes },
    lastAttempt: endedMs === 0 ? null : { durationMs, diskReadBytes, targetReadBytes, endedMs },
    verifiedMs: rest.verifiedMs || null,
    testedMs: rest.testedMs || null,
    lockedUntilMs: rest.lockedUntilMs || null,
  };
}

/** `isKeyChosen`: the user has given a key file. */
function encryptionNotes(
  { changed, schedule, recoveryKey }: ScheduleResponse,
  isKeyChosen: boolean,
): readonly string[] {
  if (schedule === null) return [];
  const { encrypt, endpoint, cluster, keyId, encryptedSinceMs } = schedule;
  if (!encrypt && !changed) return [];
  if (!encrypt)
    return [
      ...(cluster ? [`${clearStateNote}; --encrypt encrypts it`] : []),
      ...(endpoint === ""
        ? []
        : ["whoever can read the bucket can read all disks and secrets in it; repeat the command with --encrypt"]),
    ];
  if (recoveryKey === "" && !isKeyChosen) return [`it stays encrypted with the key ${keyId}`, ...keyLine(schedule)];
  return [
    isKeyChosen ? keyFileNote(keyId) : recoveryKeyWarning,
    ...(encryptedSinceMs === 0 ? [] : ["the files that it has written in clear stay until they expire"]),
  ];
}

function keyLine({ name, lacksKey, keyId }: ScheduleView): readonly string[] {
  const advice = "repeat `blixard backup schedule` with --key-file and its recovery key";
  return lacksKey ? [`schedule ${name} lacks its key ${keyId}, so its backups fail; ${advice}`] : [];
}

function stateLines({ name, renamedVms, isResting }: ScheduleView): readonly string[] {
  return [
    ...(renamedVms.length === 0 ? [] : [`schedule ${name} also backs up these renamed VMs: ${renamedVms.join(", ")}`]),
    ...(isResting ? [`schedule ${name} rests since \`cluster restore\`; see \`blixard backup run --help\``] : []),
  ];
}

export function scheduled(name: string, answer: ScheduleResponse, isKeyChosen = false): Answer {
  const { index, changed, schedule, recoveryKey } = answer;
  const key = recoveryKey === "" ? "" : `\nrecovery key: ${recoveryKey}`;
  const next = schedule === null ? "" : `; next run ${timeIn(schedule.zone, schedule.nextRunMs)} in ${schedule.zone}`;
  return {
    json: { name, ...(schedule && scheduleJson(schedule)), index, changed, ...(recoveryKey !== "" && { recoveryKey }) },
    text: () => `schedule ${name} ${changed ? "stored" : "has these settings already"}${next}${key}`,
    notes: [
      ...(schedule === null ? [] : [understood(schedule), ...stateLines(schedule)]),
      ...answer.notes.map((note) => `warning: ${note}`),
      ...(changed ? [`\`blixard backup run ${name} --wait\` shows now whether all workers reach the target`] : []),
      ...encryptionNotes(answer, isKeyChosen),
      ...(schedule?.lockDays ? [`it locks for ${schedule.lockDays}d; ${lockWarning(schedule.lockDays)}`] : []),
    ],
  };
}

function understood({ name, minutes, zone, to, keep, nextRunMs }: ScheduleView): string {
  const known = new TimeZone(zone);
  const alias = zone.includes("/") || known.name === zone ? "" : `${known.name}, `;
  const when = `${formatDayTimes(minutes)} in ${zone} (${alias}${known.offsetText(nextRunMs)} at the next run)`;
  return `it runs at ${when}, writes to ${to}/${name}, and keeps ${formatKeep(keep ?? {})}`;
}

export function backupList({ schedules, backups, freshness, unscheduled }: ListBackupsResponse): Answer {
  const none = schedules.length === 0 ? ["there is no schedule; see `blixard backup schedule --help`"] : [];
  return {
    json: {
      schedules: schedules.map((it) => ({ ...scheduleJson(it), lastRunDurationMs: runDurationMs(it.name, backups) })),
      backups: backups.map(backupJson),
      ...(unscheduled.length > 0 && { unscheduled }),
      freshness: freshnessJson(freshness),
    },
    notes: [
      ...freshnessNotes(freshness),
      ...none,
      ...schedules.flatMap(keyLine),
      ...schedules.flatMap(stateLines),
      ...backups.flatMap(problemLine),
      ...unscheduledWarnings(unscheduled).map((text) => `warning: ${text}`),
    ],
    text: (paint) =>
      [
        scheduleTable(schedules, backups, paint),
        ...(backups.length === 0 ? [] : [backupTable(backups, schedules, paint)]),
      ].join("\n\n"),
  };
}

export function emptyRunWarning(name: string): string {
  return `warning: nothing is backed up, because no VM belongs to schedule ${name} now; see \`blixard backup list\``;
}

/** The answer of `backup run --wait`. */
export function runEnded(name: string, { schedules, backups }: ListBackupsResponse): Answer {
  return {
    json: { backups: backups.map(backupJson) },
    notes: backups.length === 0 ? [emptyRunWarning(name)] : backups.flatMap(problemLine),
    text: (paint) => (backups.length === 0 ? null : backupTable(backups, schedules, paint)),
  };
}

/** From the time at which the latest run was due until the end of its last backup; null until all have ended. */
function runDurationMs(name: string, backups: readonly BackupView[]): number | null {
  const own = backups.filter(({ schedule }) => schedule === name);
  if (own.some(({ state }) => state === "waiting" || state === "running")) return null;
  const spans = own.flatMap(({ endedMs, runMs }) => (endedMs === 0 ? [] : [Math.max(0, endedMs - runMs)]));
  return spans.length === 0 ? null : spans.reduce((most, ms) => Math.max(most, ms));
}

function durationCell(ms: number | null): Cell {
  return ms === null ? null : formatDuration(Math.ceil(ms / 1_000) * 1_000);
}

function subjectsCell({ all, project, vms, cluster }: ScheduleView): Cell {
  return [all && "all VMs", project && `project ${project}`, ...vms, cluster && "(cluster)"].filter(Boolean).join(", ");
}

function scheduleTable(schedules: readonly ScheduleView[], backups: readonly BackupView[], paint: Paint): string {
  return renderTable<ScheduleView>(
    [
      { heading: "SCHEDULE", cell: ({ name }) => name },
      { heading: "OF", cell: subjectsCell },
      { heading: "AT", cell: ({ minutes, zone }) => `${formatDayTimes(minutes)} ${zone}` },
      { heading: "TO", cell: ({ to }) => to },
      { heading: "KEEP", cell: ({ keep }) => formatKeep(keep ?? {}) },
      { heading: "ENCRYPTED", cell: ({ encrypt }) => (encrypt ? "yes" : "no") },
      ...(schedules.some(({ lockDays }) => lockDays > 0)
        ? [{ heading: "LOCK", cell: ({ lockDays }: ScheduleView) => (lockDays === 0 ? null : `${lockDays}d`) }]
        : []),
      { heading: "LAST RUN", cell: ({ name }) => durationCell(runDurationMs(name, backups)), right: true },
      { heading: "NEXT", cell: ({ zone, nextRunMs }) => timeIn(zone, nextRunMs) },
    ],
    schedules,
    paint,
  );
}

function backupTable(backups: readonly BackupView[], schedules: readonly ScheduleView[], paint: Paint): string {
  const zoneOf = (schedule: string): string => schedules.find(({ name }) => name === schedule)?.zone ?? "UTC";
  return renderTable<BackupView>(
    [
      { heading: "SCHEDULE", cell: ({ schedule }) => schedule },
      { heading: "VM", cell: ({ vm }) => vm || "(cluster)" },
      { heading: "STATE", cell: stateCell },
      { heading: "LAST GOOD", cell: (it) => (it.file === "" ? null : timeIn(zoneOf(it.schedule), it.takenMs)) },
      ...(backups.some(({ lockedUntilMs }) => lockedUntilMs > 0)
        ? [{ heading: "LOCKED UNTIL", cell: (it: BackupView) => lockCell(it.lockedUntilMs, zoneOf(it.schedule)) }]
        : []),
      { heading: "SIZE", cell: ({ file, bytes }) => (file === "" ? null : formatBytes(bytes)), right: true },
      { heading: "TOOK", cell: (it) => durationCell(it.endedMs === 0 ? null : it.durationMs), right: true },
      { heading: "DISK READ", cell: (it) => (it.endedMs === 0 ? null : formatBytes(it.diskReadBytes)), right: true },
      {
        heading: "TARGET READ",
        cell: (it) => (it.endedMs === 0 ? null : formatBytes(it.targetReadBytes)),
        right: true,
      },
    ],
    backups.toSorted((one, other) => one.schedule.localeCompare(other.schedule) || one.vm.localeCompare(other.vm)),
    paint,
  );
}

function stateCell({ state, worker, problem }: BackupView): Cell {
  if (state === "running") return `running on ${worker}`;
  return problem !== "" ? { text: problem, tone: "bad" } : state === "done" ? { text: "good", tone: "good" } : state;
}

function lockCell(untilMs: number | null | undefined, zone: string): Cell {
  if (!untilMs) return untilMs === null ? "unknown" : null;
  return untilMs < Date.now() ? { text: `${timeIn(zone, untilMs)} (ended)`, tone: "bad" } : timeIn(zone, untilMs);
}

type ListedFile = ListedBackup & ChainLock & BrokenChain;

function fileJson({ vm, takenMs, bytes, file, hidden, lock, lockedUntilMs, lacks }: ListedFile) {
  return {
    vm: vm || null,
    takenMs,
    bytes,
    file,
    ...(hidden && { hidden }),
    ...(lacks && { lacks }),
    ...(lock && { receivedMs: lock.receivedMs, lockedUntilMs }),
  };
}

const lockColumns = [
  { heading: "RECEIVED", cell: ({ zone, lock }: ListedFile) => (lock ? timeIn(zone, lock.receivedMs) : null) },
  { heading: "LOCKED UNTIL", cell: ({ zone, lockedUntilMs }: ListedFile) => lockCell(lockedUntilMs, zone) },
];

const chainColumn = {
  heading: "CHAIN",
  cell: ({ lacks }: ListedFile): Cell => (lacks ? { text: `broken: lacks ${lacks}`, tone: "bad" } : null),
};

export function fileList(found: readonly ListedFile[]): Answer {
  const files = found.toSorted((one, other) => one.vm.localeCompare(other.vm) || one.takenMs - other.takenMs);
  return {
    json: { files: files.map(fileJson) },
    notes: files.length === 0 ? ["there is no file of a schedule"] : futureWarnings(files, Date.now()),
    text: (paint) =>
      renderTable<ListedFile>(
        [
          { heading: "VM", cell: ({ vm }) => vm || "(cluster)" },
          { heading: "TAKEN", cell: ({ zone, takenMs }) => timeIn(zone, takenMs) },
          { heading: "SIZE", cell: ({ bytes }) => formatBytes(bytes), right: true },
          ...(files.some(({ lock }) => lock) ? lockColumns : []),
          ...(files.some(({ hidden }) => hidden)
            ? [{ heading: "HIDDEN", cell: (it: ListedFile) => it.hidden ?? null }]
            : []),
          ...(files.some(({ lacks }) => lacks) ? [chainColumn] : []),
          { heading: "FILE", cell: ({ file }) => file },
        ],
        files,
        paint,
      ),
  };
}

export function pruned({ files, notes }: Pruning, isDone: boolean): Answer {
  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  const count = files.length === 1 ? "1 file" : `${files.length} files`;
  const columns = [
    { heading: "VM", cell: ({ vm }: PrunedFile) => vm || "(cluster)" },
    { heading: "SIZE", cell: (file: PrunedFile) => formatBytes(file.bytes), right: true },
    { heading: "FILE", cell: ({ file }: PrunedFile) => file },
  ];
  return {
    json: { files: files.map((file) => ({ ...file, vm: file.vm || null })), bytes, dryRun: !isDone },
    notes,
    text: (paint) =>
      files.length === 0
        ? "there is nothing to delete"
        : `${renderTable(columns, files, paint)}\n${count} with ${formatBytes(bytes)} ${isDone ? "deleted" : "would be deleted"}`,
  };
}

export function backupTested(tested: TestedBackup): Answer {
  const { vm, copy, upAfterMs } = tested;
  return {
    json: tested,
    text: () =>
      `the backup of VM ${vm} works: its copy ${copy} was up after ${formatDuration(upAfterMs)}, and is deleted`,
  };
}
