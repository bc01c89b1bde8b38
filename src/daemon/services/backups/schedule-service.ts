/** Handlers for schedules of backups. */

import { nextRunMs } from "../../../core/retention/due-runs.ts";
import { TimeZone, zoneProblem } from "../../../core/retention/time-zone.ts";
import { UserError } from "../../../base/errors.ts";
import { either, flag, sentences, withFlags } from "../../../base/flagged-text.ts";
import { workerFor } from "../../../core/state-machine/decisions/backups/backup-slots.ts";
import { covers, followedVms, isLeftOut } from "../../../core/state-machine/decisions/backups/scheduled-vms.ts";
import { catalogueLevel, levelOf, scheduleGuardLevel } from "../../../core/state-machine/model/level.ts";
import { requestOutcomeLevel } from "../../../core/state-machine/model/access/request-outcome.ts";
import { omitted } from "../../../core/state-machine/model/access/outside-credential.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import type {
  BackupCommand,
  BackupRecord,
  OfferedKey,
  S3Access,
  ScheduleRecord,
  ScheduleSettings,
} from "../../../core/state-machine/model/disks/schedule-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";
import { BackupKey } from "../../../base/os/backup-key.ts";
import type { BackupView, ScheduleView, SetScheduleRequest } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { recorded } from "../logins/access-record.ts";
import { type Asked, executeAsked, readAs, requireCluster, requireLevel, type ServiceParts } from "../service-parts.ts";
import { uuidOf } from "../vms/vm-service.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

export type ScheduleHandlers = Pick<
  ServiceHandlers["cluster"],
  "setSchedule" | "removeSchedule" | "runSchedule" | "forgetBackups" | "listBackups" | "readScheduleKey"
>;

const pageRows = 500;

export function scheduleHandlers(parts: ServiceParts): ScheduleHandlers {
  const { groupMember } = parts;
  const execute = async (asked: Asked, command: BackupCommand, context: CallContext) => {
    requireCluster(parts);
    const { index, value } = await executeAsked<{ changed?: boolean; runMs?: number; newKeyId?: string }>(
      parts,
      asked,
      command,
      context,
    );
    return { index, changed: true, ...value };
  };
  const nameOf = (asked: { readonly name: string }) => parseName(asked.name, "schedule name");
  return {
    async setSchedule(asked, context) {
      const name = nameOf(asked);
      const stored = async (): Promise<ScheduleRecord | undefined> => {
        await readAs(parts, { consistent: true }, context);
        return groupMember.state.schedules.get(name);
      };
      const command = commandOf(asked, needsStoredAccess(asked) ? (await stored())?.settings.s3 : undefined);
      const { newKeyId, ...answer } = await execute(asked, { ...command, name }, context);
      // If the request is repeated, the key is that of its first attempt.
      const record = await stored();
      const encryption = record?.encryption;
      const isMade = newKeyId !== undefined && newKeyId === encryption?.keyId && asked.recoveryKey === "";
      const lockDays = record?.settings.lockDays;
      const settings = { ...command.settings, ...(lockDays !== undefined && { lockDays }) };
      const schedule = scheduleView(name, { ...record, settings });
      const notes = [
        ...missingVmNotes(parts, name, command.settings),
        ...leftOutNotes(groupMember.state, name, record),
      ];
      return { ...answer, schedule, notes, recoveryKey: isMade ? (encryption.key ?? "") : "" };
    },
    async removeSchedule(asked, context) {
      const name = nameOf(asked);
      await readAs(parts, { consistent: true }, context);
      const before = groupMember.state.schedules.get(name);
      if (before?.encryption?.key !== undefined && !asked.forgetsKey) throw keyLoss(name, before.encryption.keyId);
      const answer = await execute(asked, { kind: "backup-remove", name }, context);
      return { ...answer, ...(before && { schedule: scheduleView(name, before) }) };
    },
    async runSchedule(asked, context) {
      const alone = asked.vm === "" ? {} : { vm: parseName(asked.vm, "VM name") };
      if (asked.resumes) requireResumption(parts, context);
      const resumes = asked.resumes ? { resumes: true as const } : {};
      const { caller } = context;
      const hasAuthor = caller.kind === "user" && levelOf(groupMember.state) >= requestOutcomeLevel;
      const author = hasAuthor ? { author: { number: caller.number, name: caller.name } } : {};
      return execute(asked, { kind: "backup-run", name: nameOf(asked), ...alone, ...resumes, ...author }, context);
    },
    async forgetBackups(asked, context) {
      requireLevel(parts, catalogueLevel, "the cluster knows the files of schedules");
      return execute(asked, { kind: "backup-forget", name: nameOf(asked), files: asked.files }, context);
    },
    async listBackups({ read, prefix, after, onlyProblems }, context) {
      const freshness = await readAs(parts, read, context);
      const { state } = groupMember;
      const isWanted = (key: string): boolean =>
        key > after && key.startsWith(prefix) && (!onlyProblems || state.backups.peek(key)?.problem !== undefined);
      const keys = state.backups.keys().filter(isWanted);
      const schedules = after === "" && !onlyProblems ? state.schedules.keys() : [];
      return {
        freshness,
        schedules: schedules.map((name) => {
          const record = state.schedules.get(name) as ScheduleRecord;
          const renamedVms = followedVms(state, record).map(({ spec }) => spec.name);
          return {
            ...scheduleView(name, record),
            id: record.id,
            renamedVms,
            version: versionOf(state, "schedule", name),
          };
        }),
        backups: keys.slice(0, pageRows).map((key) => backupView(state, key)),
        truncated: keys.length > pageRows,
      };
    },
    readScheduleKey: async (asked, context) => readKeys(parts, nameOf(asked), context),
  };
}

function keyLoss(name: string, keyId: string): UserError {
  return new UserError("INVALID_ARGUMENT", `the cluster would forget the key ${keyId} of schedule ${name}`, {
    next: sentences(
      "Nothing was changed.",
      either("Make sure that you have its recovery key; then send `forgets_key`", withFlags`give ${flag("yes")}`),
    ),
  });
}

function requireResumption(parts: ServiceParts, { caller }: CallContext): void {
  requireLevel(parts, scheduleGuardLevel, "a schedule can rest");
  if (caller.kind !== "user" || caller.role === "admin") return;
  throw new UserError("FORBIDDEN", `${caller.name} is ${caller.role}; only an admin can resume a schedule`, {
    next: "Ask an admin.",
  });
}

/** A schedule finds its VMs by name when a run begins, so it may name one that is created later. */
function missingVmNotes(
  { groupMember }: ServiceParts,
  name: string,
  { vms = [] }: ScheduleSettings,
): readonly string[] {
  const missing = [...new Set(vms)].filter((vm) => !groupMember.state.vms.has(vm));
  if (missing.length === 0) return [];
  const fact = `schedule ${name} names VMs that do not exist: ${missing.join(", ")}`;
  return [`${fact}. It backs them up once they exist; compare the names with \`blixard vm list\``];
}

function leftOutNotes(state: ReplicatedState, name: string, record: ScheduleRecord | undefined): readonly string[] {
  return (record?.settings.vms ?? []).flatMap((vm) => {
    const found = state.vms.peek(vm);
    if (record === undefined || found === undefined || covers(record, found) || !isLeftOut(record, found)) return [];
    return textOf(phrase("backup-of", name, phrase("backup-name-taken", vm)), levelOf(state));
  });
}

async function readKeys(parts: ServiceParts, name: string, context: CallContext) {
  await readAs(parts, { consistent: true }, context);
  const { settings: { s3 } = {}, encryption } = parts.groupMember.state.schedules.get(name) ?? {};
  if (s3 === undefined && encryption === undefined)
    throw new UserError("NOT_FOUND", `there is no schedule ${name} with a target in S3 or with encryption`, {
      next: "See `blixard backup list`.",
    });
  const keys = { accessKey: s3?.accessKey ?? "", secretKey: s3?.secretKey ?? "", recoveryKey: encryption?.key ?? "" };
  return recorded(parts, context, { what: "backup-read-key", subject: name }, () => keys);
}

function needsStoredAccess({ schedule, key }: SetScheduleRequest): boolean {
  return Boolean(schedule?.endpoint) && !key?.accessKey && !key?.secretKey;
}

function commandOf(asked: SetScheduleRequest, stored: S3Access | undefined) {
  const settings = settingsOf(asked, stored);
  const encryption = offerOf(asked);
  const id = uuidOf(asked.request);
  return { kind: "backup-schedule", id, settings, ...(encryption && { encryption }), ...lockOf(asked) } as const;
}

function lockOf({ schedule }: SetScheduleRequest): { readonly lockDays?: number } {
  const { lockDays = 0, removesLock = false } = schedule ?? {};
  if (lockDays === 0) return removesLock ? { lockDays } : {};
  if (removesLock)
    throw new UserError("INVALID_ARGUMENT", "the request both sets and removes the lock", {
      next: "Send either `lock_days` or `removes_lock`.",
    });
  return { lockDays };
}

function offerOf({ schedule, recoveryKey }: SetScheduleRequest): OfferedKey | undefined {
  const isChosen = recoveryKey !== "";
  if (!isChosen && schedule?.encrypt !== true) return undefined;
  const key = isChosen ? BackupKey.parse(recoveryKey) : BackupKey.random();
  return { keyId: key.id, key: key.recoveryKey, ...(isChosen && { isChosen }) };
}

/** Stored credentials are never sent to another endpoint. */
function accessOf(asked: SetScheduleRequest, endpoint: string, stored: S3Access | undefined) {
  const { accessKey = "", secretKey = "" } = (stored?.endpoint === endpoint ? stored : asked.key) ?? {};
  if (accessKey + secretKey !== "" && secretKey !== omitted) return { accessKey, secretKey };
  throw new UserError("INVALID_ARGUMENT", `schedule ${asked.name} needs an S3 access key for its endpoint`, {
    next: "Set BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY, or send `key`.",
  });
}

function settingsOf(asked: SetScheduleRequest, stored: S3Access | undefined): ScheduleSettings {
  const { schedule } = asked;
  if (schedule === null) throw new UserError("INVALID_ARGUMENT", "the request has no schedule");
  const { all, vms, cluster, minutes, zone, to, local, endpoint, region, keep, parallel, bandwidthMib, test } =
    schedule;
  const problem = zoneProblem(zone);
  if (problem !== null)
    throw new UserError("INVALID_ARGUMENT", problem, { next: "Give a name such as Europe/Berlin or UTC." });
  return {
    all,
    ...(vms.length > 0 && { vms }),
    ...(schedule.project !== "" && { project: schedule.project }),
    cluster,
    zone,
    to,
    local,
    minutes: [...new Set(minutes)].sort((one, other) => one - other),
    ...(endpoint !== "" && { s3: { endpoint, region, ...accessOf(asked, endpoint, stored) } }),
    keep: Object.fromEntries(Object.entries(keep ?? {}).filter(([, count]) => count !== 0)),
    ...(parallel !== 0 && { parallel }),
    ...(bandwidthMib !== 0 && { bandwidthMib }),
    // The cast is safe, because the state machine validates the value.
    ...(test !== "" && { test: test as "weekly" }),
  };
}

/** The view never contains a key. */
function scheduleView(
  name: string,
  { settings, encryption, isResting }: Pick<ScheduleRecord, "settings" | "encryption" | "isResting">,
): Omit<ScheduleView, "id" | "renamedVms" | "version"> {
  const {
    all,
    vms = [],
    project = "",
    cluster,
    minutes,
    zone,
    to,
    local,
    s3,
    keep,
    parallel = 0,
    bandwidthMib = 0,
    test = "",
    lockDays = 0,
  } = settings;
  return {
    name,
    all,
    vms,
    project,
    cluster,
    minutes,
    zone,
    to,
    local,
    endpoint: s3?.endpoint ?? "",
    region: s3?.region ?? "",
    keep: { latest: 0, days: 0, weeks: 0, months: 0, years: 0, ...keep },
    parallel,
    bandwidthMib,
    test,
    lockDays,
    removesLock: false,
    isResting: isResting === true,
    encrypt: encryption !== undefined,
    keyId: encryption?.keyId ?? "",
    lacksKey: encryption !== undefined && encryption.key === undefined,
    encryptedSinceMs: encryption?.sinceMs ?? 0,
    nextRunMs: nextRunMs(minutes, TimeZone.find(zone) ?? new TimeZone("UTC"), Date.now()),
  };
}

function backupView(replicated: ReplicatedState, key: string): BackupView {
  const record = replicated.backups.peek(key) as BackupRecord;
  const { schedule, vm, uuid, runMs, state, turn, problem, good, effort, failedTests = [] } = record;
  const present = getVmByUuid(replicated, uuid);
  return {
    key,
    schedule,
    uuid,
    runMs,
    state,
    vm: present?.spec.name ?? vm,
    isBlocked: problem !== undefined && workerFor(replicated, record, present) === undefined,
    turn: turn?.index ?? 0,
    worker: replicated.workers.get(turn?.node ?? "")?.name ?? "",
    problem: problem?.kind ?? "",
    why: textOf(problem?.text ?? "", levelOf(replicated)),
    file: "",
    takenMs: 0,
    bytes: 0,
    verifiedMs: 0,
    testedMs: 0,
    lockedUntilMs: 0,
    ...good,
    durationMs: 0,
    diskReadBytes: 0,
    targetReadBytes: 0,
    endedMs: 0,
    ...effort,
    failedTests,
  };
}
