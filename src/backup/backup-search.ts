/** Finds the files of schedules: through the cluster, or in a target alone. */

import { TimeZone } from "../schedule/time-zone.ts";
import { UserError } from "../base/errors.ts";
import type { S3Access } from "../machine/model/schedule-record.ts";
import type { CallOptions, Connection } from "../transport/client.ts";
import type {
  BackupView,
  ListBackupsRequest,
  ListBackupsResponse,
  ScheduleView,
} from "../transport/messages.generated.ts";
import type { Init } from "../transport/wire.ts";
import { accessOf, type BackupTime, keyInEnvironment, ownZone, type TargetFlags } from "../cli/flags/backup-flags.ts";
import type { DaemonSession } from "../cli/session/daemon-session.ts";
import { userErrorOf } from "../cli/session/failure.ts";
import { notify } from "../cli/terminal/output.ts";
import { type FileStore, isMissing } from "./file-store.ts";
import { type FileName, parseFileName, storeFor } from "./schedule-folder.ts";

export interface FoundBackup extends FileName {
  readonly file: string;
  readonly bytes: number;
  readonly store: FileStore;
  /** The zone in which its time is shown and asked for. */
  readonly zone: string;
}

/** Fetches all pages as one answer. */
export async function listBackups(
  daemon: DaemonSession,
  request: Init<ListBackupsRequest>,
): Promise<ListBackupsResponse> {
  const ask = (after: string): Promise<ListBackupsResponse> =>
    daemon.read((asked, options) => asked.cluster.listBackups({ ...request, after }, options));
  const first = await ask("");
  const backups: BackupView[] = [...first.backups];
  for (let page = first; page.truncated; backups.push(...page.backups)) page = await ask(backups.at(-1)?.key ?? "");
  return { ...first, backups, truncated: false };
}

/** Returns the first backups with a problem. A daemon of a former release, or without a cluster, has none. */
export async function backupProblems(asked: Connection, options: CallOptions): Promise<readonly BackupView[]> {
  try {
    return (await asked.cluster.listBackups({ onlyProblems: true }, options)).backups;
  } catch (error) {
    if (["NOT_IMPLEMENTED", "NOT_INITIALIZED"].includes(userErrorOf(error)?.code ?? "")) return [];
    throw error;
  }
}

export interface SearchFlags extends TargetFlags {
  /** The folder of a schedule, or a target with the folders of several. */
  readonly from?: string | undefined;
  readonly schedule?: string | undefined;
}

/** Asks the cluster for its schedules only without `--from`. */
export async function findBackups(daemon: () => DaemonSession, flags: SearchFlags): Promise<readonly FoundBackup[]> {
  const { from } = flags;
  const s3 = accessOf(from ?? "", flags);
  return from === undefined ? filesOfSchedules(daemon(), flags.schedule) : filesInTarget(from, s3);
}

export async function filesInTarget(from: string, s3: S3Access | undefined): Promise<readonly FoundBackup[]> {
  return filesIn(await storeFor(from, s3), from, ownZone(), 1);
}

async function filesOfSchedules(daemon: DaemonSession, only: string | undefined): Promise<readonly FoundBackup[]> {
  const { schedules } = await listBackups(daemon, { read: { consistent: true } });
  const chosen = schedules.filter(({ name }) => name === (only ?? name));
  if (chosen.length === 0) throw noSchedule(only);
  const found: FoundBackup[] = [];
  for (const schedule of chosen) {
    const folder = `${schedule.to}/${schedule.name}`;
    const files = await filesIn(await storeOf(daemon, schedule), folder, schedule.zone, 0).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
      notify(`${folder} is not there: the schedule has written nothing yet, or this machine lacks its share`);
      return [];
    });
    found.push(...files);
  }
  return found;
}

export function noSchedule(name: string | undefined): UserError {
  return new UserError("NOT_FOUND", `there is no schedule ${name ?? "of backups"}`, {
    next: "See `blixard backup list`. Name a target without a schedule with --from.",
  });
}

async function storeOf(daemon: DaemonSession, { name, to, endpoint, region }: ScheduleView): Promise<FileStore> {
  if (endpoint === "") return storeFor(to);
  const stored = () =>
    daemon
      .read((asked, options) => asked.cluster.readScheduleKey({ name }, options))
      .catch((thrown: unknown) => {
        if (userErrorOf(thrown)?.code !== "FORBIDDEN") throw thrown;
        throw new UserError("FORBIDDEN", `only administrators may read the key of schedule ${name}`, {
          next: "Set BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY to a key of your own.",
        });
      });
  return storeFor(to, { endpoint, region, ...(keyInEnvironment() ?? (await stored())) });
}

async function filesIn(store: FileStore, folder: string, zone: string, depth: number): Promise<readonly FoundBackup[]> {
  const found: FoundBackup[] = [];
  for (const { name, bytes, isFolder } of await store.list(folder)) {
    const [file, parsed] = [`${folder}/${name}`, parseFileName(name)];
    if (!isFolder && parsed !== null) found.push({ ...parsed, file, bytes, store, zone });
    // Schedules have such names; `lost+found` has not.
    else if (isFolder && depth > 0 && /^[a-z0-9-]+$/.test(name)) found.push(...(await filesIn(store, file, zone, 0)));
  }
  return found;
}

/** Returns the newest backup of `vm` that is not later than `at`. "" stands for the state of the cluster. */
export function backupAt(files: readonly FoundBackup[], vm: string, at: BackupTime, nowMs = Date.now()): FoundBackup {
  const own = files.filter((file) => file.vm === vm).sort((one, other) => other.takenMs - one.takenMs);
  const found = own.find(({ takenMs, zone }) => takenMs <= at.lastMs(new TimeZone(zone), nowMs));
  if (found !== undefined) return found;
  const what = vm === "" ? "the state of the cluster" : `VM ${vm}`;
  const when = own.length === 0 ? "" : ` from ${at.text} or before`;
  throw new UserError("NOT_FOUND", `there is no backup of ${what}${when}`, {
    next: "See `blixard backup list` with --files or --from.",
  });
}
