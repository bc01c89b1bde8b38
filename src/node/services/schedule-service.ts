/** Handlers for schedules of backups. */

import { nextRunMs } from "../../schedule/due-runs.ts";
import { TimeZone, zoneProblem } from "../../schedule/time-zone.ts";
import { UserError } from "../../base/errors.ts";
import { workerFor } from "../../machine/decisions/backup-turns.ts";
import { backupLevel, levelOf, singleBackupLevel } from "../../machine/model/level.ts";
import { parseName } from "../../machine/model/names.ts";
import type {
  BackupCommand,
  BackupRecord,
  ScheduleRecord,
  ScheduleSettings,
} from "../../machine/model/schedule-record.ts";
import { getVmByUuid } from "../../machine/state/query.ts";
import type { MachineState } from "../../machine/state/state.ts";
import { textOf } from "../../machine/texts/wording.ts";
import type { BackupView, ScheduleView, SetScheduleRequest } from "../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../transport/service.ts";
import { recordAccess } from "./access-record.ts";
import { type Asked, hashedEnvelope, readAs, requireLevel, type ServiceParts, timeoutOf } from "./service-parts.ts";
import { uuidOf } from "./vm-service.ts";

export type ScheduleHandlers = Pick<
  ServiceHandlers["cluster"],
  "setSchedule" | "removeSchedule" | "runSchedule" | "listBackups" | "readScheduleKey"
>;

const pageRows = 500;

export function scheduleHandlers(parts: ServiceParts): ScheduleHandlers {
  const { replica, requests } = parts;
  const execute = async (asked: Asked, command: BackupCommand, context: CallContext) => {
    requireLevel(parts, backupLevel, "there are schedules of backups");
    const envelope = hashedEnvelope(parts, asked, command, context);
    const { index, value } = await requests.execute<{ changed?: boolean; runMs?: number }>(
      envelope,
      timeoutOf(context),
    );
    return { index, changed: true, ...value };
  };
  const nameOf = (asked: { readonly name: string }) => parseName(asked.name, "schedule name");
  return {
    async setSchedule(asked, context) {
      const [name, id, settings] = [nameOf(asked), uuidOf(asked.request), settingsOf(asked)];
      const answer = await execute(asked, { kind: "backup-schedule", name, id, settings }, context);
      return { ...answer, schedule: scheduleView(name, settings) };
    },
    removeSchedule: async (asked, context) => execute(asked, { kind: "backup-remove", name: nameOf(asked) }, context),
    async runSchedule(asked, context) {
      if (asked.vm !== "") requireLevel(parts, singleBackupLevel, "a schedule can back up one VM alone");
      const alone = asked.vm === "" ? {} : { vm: parseName(asked.vm, "VM name") };
      return execute(asked, { kind: "backup-run", name: nameOf(asked), ...alone }, context);
    },
    async listBackups({ read, prefix, after, onlyProblems }, context) {
      const freshness = await readAs(parts, read, context);
      const { machine } = replica;
      const isWanted = (key: string): boolean =>
        key > after && key.startsWith(prefix) && (!onlyProblems || machine.backups.peek(key)?.problem !== undefined);
      const keys = machine.backups.keys().filter(isWanted);
      const schedules = after === "" && !onlyProblems ? machine.schedules.keys() : [];
      return {
        freshness,
        schedules: schedules.map((name) => {
          const { id, settings } = machine.schedules.get(name) as ScheduleRecord;
          return { ...scheduleView(name, settings), id };
        }),
        backups: keys.slice(0, pageRows).map((key) => backupView(machine, key)),
        truncated: keys.length > pageRows,
      };
    },
    async readScheduleKey(asked, context) {
      await readAs(parts, { consistent: true }, context);
      const name = nameOf(asked);
      const s3 = replica.machine.schedules.get(name)?.settings.s3;
      if (s3 === undefined)
        throw new UserError("NOT_FOUND", `there is no schedule ${name} with a target in S3`, {
          next: "See `blixard backup list`.",
        });
      await recordAccess(parts, context, "backup-read-key", name);
      return { accessKey: s3.accessKey, secretKey: s3.secretKey };
    },
  };
}

function settingsOf({ schedule, key }: SetScheduleRequest): ScheduleSettings {
  if (schedule === null) throw new UserError("INVALID_ARGUMENT", "the request has no schedule");
  const { all, vms, cluster, minutes, zone, to, local, endpoint, region, keep } = schedule;
  const problem = zoneProblem(zone);
  if (problem !== null)
    throw new UserError("INVALID_ARGUMENT", problem, { next: "Give a name such as Europe/Berlin or UTC." });
  const { accessKey = "", secretKey = "" } = key ?? {};
  return {
    ...{ all, ...(vms.length > 0 && { vms }), cluster, zone, to, local },
    minutes: [...new Set(minutes)].sort((one, other) => one - other),
    ...(endpoint !== "" && { s3: { endpoint, region, accessKey, secretKey } }),
    keep: Object.fromEntries(Object.entries(keep ?? {}).filter(([, count]) => count !== 0)),
  };
}

/** It has no field for the key. */
function scheduleView(name: string, settings: ScheduleSettings): Omit<ScheduleView, "id"> {
  const { all, vms = [], cluster, minutes, zone, to, local, s3, keep } = settings;
  return {
    ...{ name, all, vms, cluster, minutes, zone, to, local, endpoint: s3?.endpoint ?? "", region: s3?.region ?? "" },
    keep: { latest: 0, days: 0, weeks: 0, months: 0, years: 0, ...keep },
    nextRunMs: nextRunMs(minutes, TimeZone.find(zone) ?? new TimeZone("UTC"), Date.now()),
  };
}

function backupView(machine: MachineState, key: string): BackupView {
  const record = machine.backups.peek(key) as BackupRecord;
  const { schedule, vm, uuid, runMs, state, turn, problem, good } = record;
  const present = getVmByUuid(machine, uuid);
  return {
    ...{ key, schedule, uuid, runMs, state, vm: present?.spec.name ?? vm },
    isBlocked: problem !== undefined && workerFor(machine, record, present) === undefined,
    ...{ turn: turn?.index ?? 0, worker: machine.workers.get(turn?.node ?? "")?.name ?? "" },
    ...{ problem: problem?.kind ?? "", why: textOf(problem?.text ?? "", levelOf(machine)) },
    ...{ file: "", takenMs: 0, bytes: 0, ...good },
  };
}
