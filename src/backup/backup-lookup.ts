/** Finds the one file that `vm restore`, `backup test` and `cluster restore` take. */

import { randomInt } from "node:crypto";
import { basename, dirname } from "node:path";
import { UserError } from "../base/errors.ts";
import { flag, withFlags } from "../base/flagged-text.ts";
import { type BackupTime, timeIn } from "../client/backups/schedule-values.ts";
import type { DaemonSession } from "../client/session/daemon-session.ts";
import { userErrorOf } from "../client/session/user-error.ts";
import { fallBack } from "../system/expected-errors.ts";
import { notify } from "./program-output.ts";
import { listWorkloads } from "../client/vms/workload-list.ts";
import { TimeZone } from "../schedule/time-zone.ts";
import type { BackupView } from "../transport/messages.generated.ts";
import {
  type Candidate,
  type Choice,
  chooseStateBackup,
  chooseVmBackup,
  type ClusterIdentity,
  newestFirst,
  type Origin,
  sourceOf,
  subjectText,
  tagNamed,
} from "./backup-choice.ts";
import {
  filesInTarget,
  type FoundBackup,
  type ListedBackup,
  type Search,
  searchBackups,
  type SearchFlags,
} from "./backup-search.ts";
import { type ClusterBackup, searchByCluster } from "./cluster-restore.ts";
import { listBackups } from "../client/backups/backup-list.ts";
import { headOf, tagOf } from "./schedule-folder.ts";

export interface LookupFlags extends SearchFlags {
  readonly at?: BackupTime | undefined;
  readonly source?: string | undefined;
}

/** `vm` is the name that was asked for, which may differ from that in the file. */
type Chosen<File> = Choice<File> & { readonly vm: string };

type WithOrigins<File> = (files: readonly File[], cluster: ClusterIdentity) => Promise<readonly (File & Candidate)[]>;

/** Number of heads that are read at a time. */
const parallelReads = 16;

/** Takes a random VM if `vm` is undefined. Says on stderr which file it has chosen. */
export async function lookUpVm(
  daemon: DaemonSession,
  vm: string | undefined,
  flags: LookupFlags,
): Promise<FoundBackup> {
  return chooseAmong(daemon, await searchBackups(() => daemon, flags, vm), vm, flags, withOrigins);
}

/** Like `lookUpVm`, but the workers read the targets. They list only what this cluster has written. */
export async function lookUpByCluster(
  daemon: DaemonSession,
  vm: string | undefined,
  flags: LookupFlags,
): Promise<ClusterBackup> {
  return chooseAmong(daemon, await searchByCluster(daemon, flags, vm), vm, flags, async (files, { clusterId, epoch }) =>
    files.map((file) => ({ ...file, origin: { clusterId, epoch } })),
  );
}

async function chooseAmong<File extends ListedBackup>(
  daemon: DaemonSession,
  { files, failures }: Search<File>,
  vm: string | undefined,
  flags: LookupFlags,
  readOrigins: WithOrigins<File>,
): Promise<File> {
  const { cluster, backups } = await readClusterIdentity(daemon);
  let refusal: unknown;
  for (const name of vm === undefined ? namesByChance(files, cluster) : [vm])
    try {
      return announced({ vm: name, ...(await chooseOfVm(files, name, cluster, flags, readOrigins)) }, backups);
    } catch (error) {
      refusal ??= error;
    }
  const none = new UserError("NOT_FOUND", "there is no backup of a VM", { next: "See `blixard backup list`." });
  throw failures[0] ?? refusal ?? none;
}

/** Needs no cluster. Says on stderr which file it has chosen. */
export async function lookUpState(flags: LookupFlags & { readonly from: string }): Promise<FoundBackup> {
  const all = (await filesInTarget(flags.from, flags)).filter(({ vm }) => vm === "");
  const read = await withOrigins(upTo(all, flags));
  const files = read.filter((file) => sourceOf(file) === (flags.source ?? sourceOf(file)));
  if (files.length === 0) throw noBackup("", all.length > 0, flags);
  return announced({ vm: "", ...chooseStateBackup(files) });
}

async function chooseOfVm<File extends ListedBackup>(
  files: readonly File[],
  vm: string,
  cluster: ClusterIdentity,
  flags: LookupFlags,
  readOrigins: WithOrigins<File>,
): Promise<Choice<File>> {
  const present = tagNamed(cluster, vm);
  const named = files.filter((file) => file.vm === vm || (file.vm !== "" && file.tag === present));
  const early = newestFirst(upTo(named, flags));
  const wanted = flags.source === undefined ? undefined : tagOf(flags.source);
  const file = early.find(({ tag }) => tag === (wanted ?? tag));
  if (file === undefined) throw noBackup(vm, named.length > 0, flags);
  if (wanted !== undefined) return { file };
  // One header per VM and folder is enough to identify the cluster that wrote these files.
  const newest = new Map(early.toReversed().map((one) => [`${dirname(one.file)} ${one.tag}`, one]));
  return chooseVmBackup(await readOrigins([...newest.values()], cluster), vm, cluster, flags.from !== undefined);
}

/** The VMs that exist come first, because the backups of deleted ones stay in the target. */
function namesByChance(files: readonly ListedBackup[], { names }: ClusterIdentity): readonly string[] {
  const saved = files.filter(({ vm }) => vm !== "");
  const groups = [saved.flatMap(({ tag }) => names.get(tag) ?? []), saved.map(({ vm }) => vm)];
  return groups.flatMap((group) => {
    const all = [...new Set(group)];
    const first = randomInt(all.length || 1);
    return [...all.slice(first), ...all.slice(0, first)];
  });
}

function upTo<File extends ListedBackup>(files: readonly File[], { at }: LookupFlags): readonly File[] {
  if (at === undefined) return files;
  const zones = [...new Set(files.map(({ zone }) => zone))];
  const lastMs = new Map(zones.map((zone) => [zone, at.lastMs(new TimeZone(zone), Date.now())]));
  return files.filter(({ takenMs, zone }) => takenMs <= (lastMs.get(zone) ?? 0));
}

async function withOrigins(files: readonly FoundBackup[]): Promise<readonly (FoundBackup & Candidate)[]> {
  const read: (FoundBackup & Candidate)[] = [];
  for (let first = 0; first < files.length; first += parallelReads) {
    const some = files.slice(first, first + parallelReads);
    read.push(...(await Promise.all(some.map(async (file) => ({ ...file, origin: await originOf(file) })))));
  }
  return read;
}

/** Ignores unreadable headers; the restore reports them. */
async function originOf({ store, file }: FoundBackup): Promise<Origin | null> {
  const head = await headOf(store, file).catch(fallBack(null, "UserError", "absent"));
  if (head?.blixard === undefined) return null;
  const [scheduleId, epoch = head.epoch ?? 1] = head.schedule?.id.split("/") ?? [];
  return { clusterId: head.clusterId ?? head.schedule?.clusterId, scheduleId, epoch: Number(epoch) };
}

async function readClusterIdentity(
  daemon: DaemonSession,
): Promise<{ readonly cluster: ClusterIdentity; readonly backups: readonly BackupView[] }> {
  const { clusterId, epoch } = await daemon.read((asked, options) => asked.cluster.nodeStatus({}, options));
  const { vms } = await listWorkloads(daemon, "vm", true);
  // With --from, the daemon may be of a release without schedules.
  const { schedules, backups } = await listBackups(daemon, { read: { consistent: true } }).catch((error: unknown) => {
    if (userErrorOf(error)?.code !== "NOT_IMPLEMENTED") throw error;
    return { schedules: [], backups: [] };
  });
  const names = new Map(vms.map(({ uuid, name }) => [tagOf(uuid), name]));
  return { cluster: { clusterId, epoch, names, scheduleIds: new Set(schedules.map(({ id }) => id)) }, backups };
}

function announced<File extends ListedBackup>(
  { vm, file, note }: Chosen<File>,
  backups: readonly BackupView[] = [],
): File {
  notify(chosenLine(file));
  if (note !== undefined) notify(note);
  for (const line of doubtLines(file, backups)) notify(line);
  return { ...file, vm };
}

function noBackup(vm: string, hasOthers: boolean, { at, source }: LookupFlags): UserError {
  const when = hasOthers && at !== undefined ? ` from ${at.text} or before` : "";
  const whose = source === undefined ? "" : ` with the source ${source}`;
  return new UserError("NOT_FOUND", `there is no backup of ${subjectText(vm)}${whose}${when}`, {
    next: withFlags`See \`blixard backup list\` with ${flag("files")} or ${flag("from")}.`,
  });
}

/** Returns the line that tells the user which backup was selected. */
function chosenLine({ file, zone, takenMs }: ListedBackup): string {
  return `taking the backup of ${timeIn(zone, takenMs)} in ${zone}: ${file}`;
}

/** Warns of a file that is newer than the last good backup of its schedule, which has reported a problem since. */
function doubtLines({ file, tag, takenMs, zone }: ListedBackup, backups: readonly BackupView[]): readonly string[] {
  const backup = backups.find(({ schedule, uuid }) => schedule === basename(dirname(file)) && tagOf(uuid) === tag);
  if (backup === undefined || backup.problem === "" || takenMs <= backup.takenMs) return [];
  return [
    `schedule ${backup.schedule} has not recorded this file as good: ${backup.why}`,
    ...(backup.file === "" ? [] : [`to take the last good backup, give --at ${timeIn(zone, backup.takenMs)}`]),
  ];
}
