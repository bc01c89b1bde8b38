/** Decisions about schedules of backups, and about their runs. */

import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import { backupLockLevel, levelOf, projectIdLevel } from "../../model/level.ts";
import type { Moment } from "../../model/moment.ts";
import {
  type BackupCommand,
  backupKey,
  type BackupRecord,
  type OfferedKey,
  type ScheduleEncryption,
  type ScheduleRecord,
} from "../../model/disks/schedule-record.ts";
import { changedCatalogue } from "../../model/disks/backup-catalogue.ts";
import { recordEvent } from "../../state/events.ts";
import { listVms } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Text } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { advanceBackups, backupEvent, lockText, unrenewedLockEvents } from "./backup-slots.ts";
import { covers, followedField, followedVms, holdersField, isLeftOut } from "./scheduled-vms.ts";

type Of<Kind> = Extract<BackupCommand, { kind: Kind }>;

const scheduleLimit = 32;
/** The pauses before further attempts in one run. */
const retryPausesMs = [5 * 60_000, 30 * 60_000];

export function decideBackup(state: ReplicatedState, command: BackupCommand, moment: Moment): Decision {
  if (command.kind === "backup-advance") return accept({}, ...advanceBackups(state, moment));
  if (command.kind === "backup-report") return decideReport(state, command, moment);
  if (command.kind === "backup-schedule") return decideSchedule(state, command, moment);
  const { name } = command;
  const schedule = state.schedules.get(name);
  if (schedule === undefined) return refuse("NOT_FOUND", "schedule-missing", name);
  if (command.kind === "backup-forget") return decideForget(state, command);
  if (command.kind === "backup-run" && command.resumes === true)
    return decideResumption(state, command, schedule, moment);
  if (command.kind === "backup-run" && command.vm !== undefined)
    return decideAlone(state, command, command.vm, schedule, moment);
  if (command.kind === "backup-run") return decideRun(state, command, schedule, moment);
  const removed = scheduleEvent(name, "removed", "");
  return accept({}, { table: "schedule", key: name, record: null }, removed, ...rowsExcept(state, name, new Map()));
}

function decideSchedule(state: ReplicatedState, command: Of<"backup-schedule">, { dateMs }: Moment): Decision {
  const { name, encryption: offered } = command;
  const before = state.schedules.get(name);
  const { lockDays = before?.settings.lockDays ?? 0 } = command;
  const settings = lockDays === 0 ? command.settings : { ...command.settings, lockDays };
  const { all, vms, project, cluster, to, s3, minutes, zone } = settings;
  const hasChoice = (vms ?? project) !== undefined;
  if (all ? hasChoice : !hasChoice && !cluster) return refuse("INVALID_ARGUMENT", "schedule-empty");
  if (project !== undefined && !state.projects.has(project)) return refuse("NOT_FOUND", "project-missing", project);
  if (to.startsWith("s3:") !== (s3 !== undefined)) return refuse("INVALID_ARGUMENT", "schedule-target");
  if (lockDays > 0 && s3 === undefined) return refuse("INVALID_ARGUMENT", "schedule-lock-target", name);
  if (before === undefined && state.schedules.size >= scheduleLimit)
    return refuse("OVERLOADED", "too-many-schedules", scheduleLimit);
  const had = before?.encryption;
  if (had !== undefined && offered?.isChosen === true && offered.keyId !== had.keyId)
    return refuse("CONFLICT", "schedule-key", name, had.keyId, offered.keyId);
  const encryption = encryptionOf(before, offered, dateMs);
  if (encryption === had && JSON.stringify(before?.settings) === JSON.stringify(settings))
    return accept({ changed: false });
  const isNewKey = had === undefined && encryption !== undefined;
  const hasTarget = before?.settings.to === to && before.settings.s3?.endpoint === s3?.endpoint;
  const hasTimes = before?.settings.zone === zone && before.settings.minutes.join() === minutes.join();
  const record: ScheduleRecord = {
    id: before?.id ?? command.id,
    settings,
    runMs: before?.runMs ?? 0,
    ...(before?.author !== undefined && { author: before.author }),
    sinceMs: hasTimes ? before.sinceMs : dateMs,
    ...(hasTarget && before.isUsed === true && { isUsed: true }),
    ...(encryption !== undefined && { encryption }),
    ...(levelOf(state) >= projectIdLevel && holdersField(state, vms, before?.holders)),
    ...followedField(state, vms, before?.followed),
    ...(hasTarget && before.isResting === true && { isResting: true }),
  };
  const subjects = hasTarget ? subjectsOf(state, name, record) : new Map<string, Subject>();
  return accept(
    { changed: true, ...(isNewKey && { newKeyId: encryption.keyId }) },
    { table: "schedule", key: name, record },
    scheduleEvent(name, before === undefined ? "scheduled" : "changed", phrase("schedule-to", to)),
    ...lockEvents(name, before?.settings.lockDays ?? 0, lockDays),
    ...rowsExcept(state, name, subjects),
    ...(isNewKey ? revokeSlots(state, subjects) : []),
  );
}

function lockEvents(name: string, formerDays: number, days: number): readonly Write[] {
  return days === formerDays ? [] : [scheduleEvent(name, "lock-changed", phrase("schedule-lock", days, formerDays))];
}

/** Returns the same object if nothing changes. */
function encryptionOf(
  before: ScheduleRecord | undefined,
  offered: OfferedKey | undefined,
  dateMs: number,
): ScheduleEncryption | undefined {
  const had = before?.encryption;
  if (offered === undefined) return had;
  const { keyId, key } = offered;
  if (had === undefined) return { keyId, key, sinceMs: before === undefined ? 0 : dateMs };
  return had.key === undefined && had.keyId === keyId ? { ...had, key } : had;
}

/** Revokes the slots of running backups, so that those that began unencrypted start again. */
function revokeSlots(state: ReplicatedState, subjects: ReadonlyMap<string, Subject>): readonly Write[] {
  return [...subjects.keys()].flatMap((key): readonly Write[] => {
    const was = state.backups.get(key);
    if (was?.turn === undefined) return [];
    const { turn: _, ...rest } = was;
    return [{ table: "backup", key, record: { ...rest, state: "waiting" } }];
  });
}

/** A schedule that is resumed begins with a run of all its VMs. */
function decideResumption(
  state: ReplicatedState,
  command: Of<"backup-run">,
  before: ScheduleRecord,
  at: Moment,
): Decision {
  const { isResting, ...schedule } = before;
  if (command.vm !== undefined) return refuse("INVALID_ARGUMENT", "resumption-of-one", command.name);
  const run = decideRun(state, command, schedule, at);
  if (!run.accepted || isResting === undefined) return run;
  return { ...run, writes: [scheduleEvent(command.name, "changed", phrase("schedule-resumed")), ...run.writes] };
}

function decideRun(state: ReplicatedState, command: Of<"backup-run">, schedule: ScheduleRecord, at: Moment): Decision {
  const { name, due, author } = command;
  const { author: _, ...before } = schedule;
  if (due !== undefined && due.sinceMs !== before.sinceMs) return refuse("CONFLICT", "run-outdated", name);
  // Backup files identify their run by this time, so it must differ from the time of the previous run.
  const wantedMs = due?.dueMs ?? at.dateMs;
  const runMs = wantedMs === before.runMs ? wantedMs + 1 : wantedMs;
  const subjects = subjectsOf(state, name, before);
  const rests = before.isResting === true && due !== undefined;
  const restText = phrase("schedule-rests", name);
  const writes: Write[] = [
    {
      table: "schedule",
      key: name,
      record: { ...before, sinceMs: due?.dueMs ?? before.sinceMs, runMs, ...(author && { author }) },
    },
    ...(due?.hasMissed === true ? [scheduleEvent(name, "missing", phrase("run-missed"))] : []),
    rests ? scheduleEvent(name, "missing", restText) : scheduleEvent(name, "run-begun", ""),
    ...rowsExcept(state, name, subjects),
  ];
  for (const [key, subject] of subjects) {
    const was = state.backups.get(key);
    const stranger = subject.uuid === "" ? state.vms.peek(subject.vm) : undefined;
    const isTaken = stranger !== undefined && isLeftOut(before, stranger);
    const lack = isTaken ? phrase("backup-name-taken", subject.vm) : missingText(subject, was, due !== undefined);
    const text = rests ? restText : lack;
    const { problem = was?.problem } = text === null ? {} : { problem: { kind: "missing", text } as const };
    const next = rests || (subject.vm !== "" && subject.uuid === "") ? "failed" : "waiting";
    const record: BackupRecord = {
      // A running backup continues. The next backup of this VM begins after its report.
      ...(was?.state === "running"
        ? withoutAlone(was)
        : { schedule: name, ...subject, runMs, state: next, failures: 0 }),
      ...(problem !== undefined && { problem }),
      ...(was?.good !== undefined && { good: was.good }),
      ...(was?.effort !== undefined && { effort: was.effort }),
      ...(was?.catalogue !== undefined && { catalogue: was.catalogue }),
      ...(was?.failedTests !== undefined && { failedTests: was.failedTests }),
    };
    writes.push({ table: "backup", key, record });
    // If a VM of another project has taken the name, keep the event out of that VM's event log.
    if (text !== null)
      writes.push(isTaken ? scheduleEvent(name, "missing", text) : backupEvent(state, record, "missing", text));
  }
  return { accepted: true, value: { runMs }, writes };
}

function withoutAlone(record: BackupRecord): BackupRecord {
  const { isAlone: _, author: __, ...rest } = record;
  return rest;
}

/** The other VMs of the schedule, and the time of its next run, stay as they are. */
function decideAlone(
  state: ReplicatedState,
  { name, author }: Of<"backup-run">,
  vm: string,
  schedule: ScheduleRecord,
  at: Moment,
): Decision {
  const subjects = [...subjectsOf(state, name, schedule)];
  const [key, subject] = subjects.find(([, one]) => one.vm === vm && one.uuid !== "") ?? [];
  if (key === undefined || subject === undefined) return refuse("NOT_FOUND", "backup-not-covered", name, vm);
  const was = state.backups.get(key);
  if (was?.state === "running") return refuse("WRONG_STATE", "backup-in-progress", name, vm);
  // Backup files identify their run by this time, so it must differ from the time of the previous run.
  const runMs = at.dateMs === was?.runMs ? at.dateMs + 1 : at.dateMs;
  const { retryMs: _, author: __, ...kept } = was ?? ({} as Partial<BackupRecord>);
  const record: BackupRecord = {
    ...kept,
    schedule: name,
    ...subject,
    runMs,
    state: "waiting",
    failures: 0,
    isAlone: true,
    ...(author && { author }),
  };
  const begun = backupEvent(state, record, "run-begun", phrase("backup-alone"));
  return { accepted: true, value: { runMs }, writes: [{ table: "backup", key, record }, begun] };
}

function missingText({ vm, uuid }: Subject, was: BackupRecord | undefined, isDue: boolean): Text | null {
  if (vm !== "" && uuid === "") return phrase("backup-without-vm");
  // The previous backup was requested for this VM alone, so no scheduled run was missed.
  if (was?.isAlone === true) return null;
  if (!isDue || was?.state !== "waiting") return was?.state === "running" && isDue ? phrase("backup-overtaken") : null;
  return was.problem?.text ?? phrase("backup-overtaken");
}

function decideReport(state: ReplicatedState, report: Of<"backup-report">, { nowMs, dateMs }: Moment): Decision {
  const { row: key, good, failure: reported = good === undefined ? "no file was written" : undefined } = report;
  const before = state.backups.get(key);
  const schedule = state.schedules.get(before?.schedule ?? "");
  if (before?.turn?.index !== report.turn || schedule === undefined) return refuse("CONFLICT", "turn-lost");
  const { turn, problem: _, effort: __, failedTests: ___, ...rest } = before;
  const { catalogue, lost = [] } = report.catalogue ? changedCatalogue(before.catalogue, report.catalogue) : {};
  const [firstLost] = lost;
  const failure = firstLost === undefined ? reported : phrase("backups-lost", lost.length, firstLost, reported ?? "");
  const failedTests = failedTestsAfter(before, report);
  const pauseMs = retryPausesMs[before.failures];
  const ended: Partial<BackupRecord> =
    good === undefined
      ? { state: "failed", failures: before.failures + 1, ...(pauseMs !== undefined && { retryMs: nowMs + pauseMs }) }
      : { state: "done" };
  const record: BackupRecord = {
    ...rest,
    ...(before.isAlone === true || before.runMs === schedule.runMs
      ? ended
      : { state: "waiting", runMs: schedule.runMs, failures: 0 }),
    ...(good !== undefined && { good }),
    ...(catalogue !== undefined && { catalogue }),
    ...(failedTests.length > 0 && { failedTests }),
    ...(report.effort !== undefined && { effort: { ...report.effort, endedMs: dateMs } }),
    ...(failure !== undefined && { problem: { kind: "failed", text: failure } }),
  };
  const writes: Write[] = [{ table: "backup", key, record }];
  const addEvent = (what: string, text: Text) => writes.push(backupEvent(state, record, what, text, turn.node));
  if (good !== undefined) addEvent("written", phrase("backup-written", good.file, report.note ?? ""));
  if (good !== undefined && good.testedMs === good.takenMs && levelOf(state) >= backupLockLevel)
    addEvent("tested", good.file);
  if (good?.lockedUntilMs !== undefined) addEvent("locked", lockText(good.lockedUntilMs));
  if (failure !== undefined) addEvent("failed", failure);
  if (good !== undefined && schedule.isUsed !== true)
    writes.push({ table: "schedule", key: before.schedule, record: { ...schedule, isUsed: true } });
  return accept({}, ...writes);
}

const mostFailedTests = 32;

/** A retry tests the same file again, and may succeed. */
function failedTestsAfter({ failedTests = [] }: BackupRecord, { good, failedTest }: Of<"backup-report">) {
  const others = failedTests.filter((name) => name !== failedTest && good?.file.endsWith(`/${name}`) !== true);
  return [...others, ...(failedTest === undefined ? [] : [failedTest])].slice(-mostFailedTests);
}

function decideForget(state: ReplicatedState, { name, files }: Of<"backup-forget">): Decision {
  const forgotten = new Set(files);
  const writes = state.backups.keys().flatMap((key): readonly Write[] => {
    const record = key.startsWith(backupKey(name, "")) ? state.backups.get(key) : undefined;
    if (record?.catalogue?.names.some((file) => forgotten.has(file)) !== true) return [];
    const names = record.catalogue.names.filter((file) => !forgotten.has(file));
    return [{ table: "backup", key, record: { ...record, catalogue: { ...record.catalogue, names } } }];
  });
  return accept({}, ...writes, scheduleEvent(name, "changed", phrase("backups-pruned", files.length)));
}

type Subject = Pick<BackupRecord, "vm" | "uuid">;

/** Returns what a run backs up, by the keys of the rows. */
function subjectsOf(state: ReplicatedState, name: string, schedule: ScheduleRecord): ReadonlyMap<string, Subject> {
  const { all, vms = [], project, cluster } = schedule.settings;
  const selected = all || project !== undefined ? listVms(state).filter((vm) => covers(schedule, vm)) : [];
  const subjects = new Map<string, Subject>(cluster ? [[backupKey(name, "cluster"), { vm: "", uuid: "" }]] : []);
  for (const vm of [...[...selected, ...followedVms(state, schedule)].map(({ spec }) => spec.name), ...vms]) {
    const found = state.vms.get(vm);
    const uuid = found !== undefined && covers(schedule, found) ? found.uuid : "";
    // No backup is missing for a name whose VM has been renamed.
    if (uuid === "" && followedVms(state, schedule, vm).length > 0) continue;
    subjects.set(backupKey(name, uuid || `vm:${vm}`), { vm, uuid });
  }
  return subjects;
}

/** Deletes the rows of a schedule that are not among `kept`. No file is deleted by this. */
function rowsExcept(state: ReplicatedState, name: string, kept: ReadonlyMap<string, Subject>): readonly Write[] {
  return state.backups
    .keys()
    .filter((key) => key.startsWith(backupKey(name, "")) && !kept.has(key))
    .flatMap((key): readonly Write[] => [
      { table: "backup", key, record: null },
      ...unrenewedLockEvents(state, state.backups.peek(key) as BackupRecord),
    ]);
}

function scheduleEvent(name: string, what: string, text: Text): Write {
  return recordEvent({ kind: "backup", what, subject: name, node: null, text });
}
