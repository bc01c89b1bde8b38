/** Finds the files of schedules: through the cluster, or in a target alone. */

import { UserError } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import type { Phrase } from "../../base/phrase.ts";
import { within } from "../../base/time-limits.ts";
import type { S3Access } from "../../core/state-machine/model/disks/schedule-record.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import type { ScheduleView } from "../../transport/messages.generated.ts";
import { accessOf, keyInEnvironment, type TargetFlags } from "./target-access.ts";
import { ownZone } from "../backups/schedule-values.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { systemErrorOf, userErrorOf } from "../session/user-error.ts";
import { notify } from "./program-output.ts";
import { encryptedStore, keyedDirectory, withKey } from "./encrypted-store.ts";
import { type FileStore, isMissing, type StoreOptions, type VersionFacts } from "./file-store.ts";
import { type FileName, parseFileName, storeFor } from "./schedule-folder.ts";
import { storedKey } from "./schedule-target.ts";
import { listBackups } from "../backups/backup-list.ts";

export interface ListedBackup extends FileName, VersionFacts {
  readonly file: string;
  readonly bytes: number;
  /** The zone in which its time is shown and asked for. */
  readonly zone: string;
}

export interface FoundBackup extends ListedBackup {
  readonly store: FileStore;
}

export interface SearchFlags extends TargetFlags {
  /** The folder of a schedule, or a target with the folders of several. */
  readonly from?: string | undefined;
  readonly schedule?: string | undefined;
  /** Overrides the backup key that the cluster stores. */
  readonly "key-file"?: BackupKey | undefined;
}

export interface Search<File = FoundBackup> {
  readonly files: readonly File[];
  /** Errors of targets that may have further files. */
  readonly failures: readonly unknown[];
}

/** How long a search waits for the target of a schedule that does not cover the VM. */
const unrelatedMs = 5_000;

/** Asks the cluster for its schedules only without `--from`. Throws if a target cannot be read. */
export async function findBackups(daemon: () => DaemonSession, flags: SearchFlags): Promise<readonly FoundBackup[]> {
  const { files, failures } = await searchBackups(daemon, flags);
  if (failures.length > 0) throw failures[0];
  return files;
}

/** Continues with the other targets if one cannot be read. `vm` is the VM whose files are wanted. */
export async function searchBackups(daemon: () => DaemonSession, flags: SearchFlags, vm?: string): Promise<Search> {
  if (flags.from !== undefined) return { files: await filesInTarget(flags.from, flags), failures: [] };
  // Throws if S3 flags are given without `--from`.
  accessOf("", flags);
  return searchSchedules(daemon(), flags, vm);
}

export async function filesInTarget(from: string, flags: SearchFlags): Promise<readonly FoundBackup[]> {
  return filesIn(await storeAt(from, flags), from, ownZone(), 1);
}

/** Returns whether an argument names a file in a bucket. */
export function isFileInS3(argument: string): boolean {
  return argument.startsWith("s3://");
}

/** Returns the store of a file that the user has named; undefined for a local file without a key. */
export async function storeOfNamedFile(file: string, flags: SearchFlags): Promise<FileStore | undefined> {
  return isFileInS3(file) ? storeAt(file, flags) : keyedDirectory(flags["key-file"]);
}

async function storeAt(path: string, flags: SearchFlags): Promise<FileStore> {
  return withKey(await storeFor(path, accessOf(path, flags), { readsVersions: true }), flags["key-file"]);
}

async function searchSchedules(daemon: DaemonSession, flags: SearchFlags, vm?: string): Promise<Search> {
  const { schedule: only, "key-file": key } = flags;
  const { schedules, backups } = await listBackups(daemon, { read: { consistent: true } });
  const chosen = schedules.filter(({ name }) => name === (only ?? name));
  if (chosen.length === 0) throw noSchedule(only);
  const covers = ({ name, all, project, vms }: ScheduleView): boolean =>
    vm === undefined ||
    all ||
    Boolean(project) ||
    vms.includes(vm) ||
    backups.some((row) => row.schedule === name && row.vm === vm);
  const failures: unknown[] = [];
  const search = async (schedule: ScheduleView): Promise<readonly FoundBackup[]> => {
    const isRelated = only !== undefined || covers(schedule);
    const listing = filesOfSchedule(daemon, schedule, key);
    try {
      const files = await (isRelated ? listing : within(unrelatedMs, listing, null));
      if (files === null) notify(`the target of schedule ${schedule.name} was not searched: it does not answer`);
      return files ?? [];
    } catch (error) {
      notify(`the target of schedule ${schedule.name} was not searched: ${reasonOf(error)}`);
      if (isRelated) failures.push(error);
      return [];
    }
  };
  return { files: (await Promise.all(chosen.map(search))).flat(), failures };
}

async function filesOfSchedule(
  daemon: DaemonSession,
  schedule: ScheduleView,
  key?: BackupKey,
): Promise<readonly FoundBackup[]> {
  const folder = `${schedule.to}/${schedule.name}`;
  const store = await storeOf(daemon, schedule, key, { readsVersions: true });
  return filesIn(store, folder, schedule.zone, 0).catch((error: unknown) => {
    if (!isMissing(error)) throw error;
    notify(`${folder} is not there: the schedule has written nothing yet, or this machine lacks its share`);
    return [];
  });
}

function reasonOf(error: unknown): string {
  return (systemErrorOf(error) ?? (error as Error)).message;
}

export function noSchedule(name: string | undefined): UserError {
  return new UserError("NOT_FOUND", `there is no schedule ${name ?? "of backups"}`, {
    next: sentences("See `blixard backup list`.", withFlags`Name a target without a schedule with ${flag("from")}.`),
  });
}

function storedKeys(daemon: DaemonSession, name: string, next: string | Phrase) {
  return daemon
    .read((client, options) => client.cluster.readScheduleKey({ name }, options))
    .catch((thrown: unknown) => {
      if (userErrorOf(thrown)?.code !== "FORBIDDEN") throw thrown;
      throw new UserError("FORBIDDEN", `only administrators may read the key of schedule ${name}`, { next });
    });
}

/** Undefined for a directory. */
export async function s3AccessOf(daemon: DaemonSession, schedule: ScheduleView): Promise<S3Access | undefined> {
  const { name, endpoint, region } = schedule;
  if (endpoint === "") return undefined;
  const next = "Set BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY to a key of your own.";
  const { accessKey, secretKey } = keyInEnvironment() ?? (await storedKeys(daemon, name, next));
  return { endpoint, region, accessKey, secretKey };
}

/** The store decrypts with `key`. Without it, the store fetches the schedule's key when a file needs it. */
export async function storeOf(
  daemon: DaemonSession,
  schedule: ScheduleView,
  key?: BackupKey,
  options: StoreOptions = {},
): Promise<FileStore> {
  const { name, to, encrypt, encryptedSinceMs: sinceMs } = schedule;
  const stored = (next: Phrase) => storedKeys(daemon, name, next);
  const store = await storeFor(to, await s3AccessOf(daemon, schedule), options);
  if (!encrypt) return withKey(store, key);
  let known = key;
  const ask = async () =>
    storedKey((await stored(withFlags`Give ${flag("key-file")} with its recovery key.`)).recoveryKey);
  return encryptedStore(store, { key: async () => (known ??= await ask()), sinceMs });
}

async function filesIn(store: FileStore, folder: string, zone: string, depth: number): Promise<readonly FoundBackup[]> {
  const found: FoundBackup[] = [];
  for (const { name, bytes, isFolder, ...facts } of await store.list(folder)) {
    const file = `${folder}/${name}`;
    const parsed = parseFileName(name);
    if (!isFolder && parsed !== null) found.push({ ...parsed, ...facts, file, bytes, store, zone });
    // Search only folders with a valid schedule name; this skips `lost+found`.
    else if (isFolder && depth > 0 && /^[a-z0-9-]+$/.test(name))
      await filesIn(store, file, zone, 0).then(
        (files) => found.push(...files),
        (error: unknown) => notify(`${file} was not searched: ${reasonOf(error)}`),
      );
  }
  return found;
}
