/** Finds the one file that `vm restore`, `backup test`, `backup files` and `cluster restore` take. */

import { randomInt } from "node:crypto";
import { basename, dirname } from "node:path";
import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { groupBy } from "../../base/lists.ts";
import { type BackupTime, timeIn } from "../backups/schedule-values.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { notify } from "./program-output.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { type DatedFile, newestFirst } from "../../core/retention/backup-order.ts";
import { TimeZone } from "../../core/retention/time-zone.ts";
import type { BackupView } from "../../transport/messages.generated.ts";
import {
  type Candidate,
  type Choice,
  chooseStateBackup,
  chooseVmBackup,
  type ClusterIdentity,
  sourceOf,
  subjectText,
  tagNamed,
} from "./backup-choice.ts";
import { beside } from "./file-store.ts";
import {
  filesInTarget,
  type FoundBackup,
  type ListedBackup,
  type Search,
  searchBackups,
  type SearchFlags,
} from "./backup-search.ts";
import { type ClusterBackup, searchByCluster } from "./cluster-restore.ts";
import { listBackups } from "../backups/backup-list.ts";
import { clockWarnings, futureWarnings } from "./clock-warnings.ts";
import { withHeads } from "./file-heads.ts";
import { tagOf } from "./schedule-folder.ts";
import { hiddenWarnings, isUsable, receivedInTime, suspectsAmong } from "./suspect-files.ts";
import type { ProgressReport } from "../session/progress.ts";

export interface LookupFlags extends SearchFlags {
  readonly at?: BackupTime | undefined;
  readonly source?: string | undefined;
}

/** A file with what its head says. `base` is a name in the same folder. */
type Described<File> = File & Candidate & Pick<DatedFile, "base" | "position">;

interface Chosen<File> extends Choice<File> {
  /** The name that was asked for, which may differ from that in the file. */
  readonly vm: string;
  /** All files of the same subject, the newest first. */
  readonly siblings: readonly (File & DatedFile)[];
}

interface Known {
  readonly cluster: ClusterIdentity;
  readonly backups: readonly BackupView[];
}

/** `files` are those of the VM `vm`. */
type Describe<File> = (
  files: readonly File[],
  vm: string,
  cluster: ClusterIdentity,
) => Promise<readonly Described<File>[]>;

interface Reading<File> {
  readonly describe: Describe<File>;
  /** Returns false if the chosen file must give way to an older one. */
  readonly check: (file: File) => Promise<boolean>;
}

/** Takes a random VM if `vm` is undefined. Says on stderr which file it has chosen. */
export async function lookUpVm(
  daemon: DaemonSession,
  vm: string | undefined,
  flags: LookupFlags,
): Promise<FoundBackup> {
  const search = await searchBackups(() => daemon, flags, vm);
  const check = (file: FoundBackup) => isUsable(file, daemon.newProgress());
  return chooseAmong(await readClusterIdentity(daemon), search, vm, flags, { describe: withHeads, check });
}

/** Like `lookUpVm`, but needs no cluster. So it finds a VM only by the name that the files have. */
export async function lookUpVmInTarget(
  vm: string,
  flags: LookupFlags & { readonly from: string },
  progress: ProgressReport,
): Promise<FoundBackup> {
  const cluster = { clusterId: "", epoch: 0, scheduleIds: new Set<string>(), names: new Map<string, string>() };
  const reading = { describe: withHeads, check: (file: FoundBackup) => isUsable(file, progress) };
  const files = await filesInTarget(flags.from, flags);
  const { file, siblings } = await chooseOfVm(files, vm, { cluster, backups: [] }, flags, reading);
  return announced({ vm, file, siblings });
}

/** Like `lookUpVm`, but the workers read the targets. They list only what this cluster has written. */
export async function lookUpByCluster(
  daemon: DaemonSession,
  vm: string | undefined,
  flags: LookupFlags,
): Promise<ClusterBackup> {
  const search = await searchByCluster(daemon, flags, vm);
  const describe: Describe<ClusterBackup> = async (files, name, { clusterId, epoch }) => {
    // The workers read the heads only in a search for one VM.
    const read = vm === undefined ? (await searchByCluster(daemon, flags, name)).files : files;
    return read.map((file) => ({ ...file, origin: { clusterId, epoch } }));
  };
  // The workers list no hidden files.
  return chooseAmong(await readClusterIdentity(daemon), search, vm, flags, { describe, check: async () => true });
}

async function chooseAmong<File extends ListedBackup>(
  known: Known,
  { files, failures }: Search<File>,
  vm: string | undefined,
  flags: LookupFlags,
  reading: Reading<File>,
): Promise<File> {
  let refusal: unknown;
  for (const name of vm === undefined ? namesByChance(files, known.cluster) : [vm])
    try {
      return announced(await chooseOfVm(files, name, known, flags, reading), known.backups);
    } catch (error) {
      if (error instanceof UnreadLatest) throw error;
      refusal ??= error;
    }
  const none = new UserError("NOT_FOUND", "there is no backup of a VM", { next: "See `blixard backup list`." });
  throw failures[0] ?? refusal ?? none;
}

/** Needs no cluster. Says on stderr which file it has chosen. */
export async function lookUpState(
  flags: LookupFlags & { readonly from: string },
  progress: ProgressReport,
): Promise<FoundBackup> {
  const all = (await filesInTarget(flags.from, flags)).filter(({ vm }) => vm === "");
  const ordered = inOrder(await withHeads(withoutLate(all, flags)));
  const siblings = ordered.filter((file) => sourceOf(file) === (flags.source ?? sourceOf(file)));
  const choice = await firstUsable(upTo(siblings, flags), chooseStateBackup, (file) => isUsable(file, progress));
  if (choice === null) throw suspectsError("", all, flags) ?? noBackup("", all, flags);
  return announced({ vm: "", siblings, ...choice });
}

async function chooseOfVm<File extends ListedBackup>(
  files: readonly File[],
  vm: string,
  known: Known,
  flags: LookupFlags,
  { describe, check }: Reading<File>,
): Promise<Chosen<File>> {
  const { cluster } = known;
  const present = tagNamed(cluster, vm);
  const named = files.filter((file) => file.vm === vm || (file.vm !== "" && file.tag === present));
  const ordered = inOrder(withSuperseded(await describe(withoutLate(named, flags), vm, cluster), known));
  const wanted = flags.source === undefined ? undefined : tagOf(flags.source);
  const candidates = upTo(ordered, flags).filter(({ tag }) => tag === (wanted ?? tag));
  const early = asksLatest(flags) ? withoutFailedTests(candidates, known.backups) : candidates;
  const choose = (left: Candidates<Described<File>>): Choice<Described<File>> => {
    if (wanted !== undefined) return { file: left[0] };
    // The newest file of each VM and folder identifies the cluster that wrote these files.
    const newest = [...groupBy(left, (one) => `${dirname(one.file)} ${one.tag}`).values()].map(([first]) => first);
    return chooseVmBackup(newest, vm, cluster, flags.from !== undefined);
  };
  const choice = await firstUsable(early, choose, check);
  if (choice === null)
    throw suspectsError(vm, named, flags) ?? failedError(vm, candidates, early) ?? noBackup(vm, named, flags);
  // After a wrong clock, a file with a later date may be the earlier one.
  const notNewer = new Set(
    ordered.slice(ordered.findIndex(({ file }) => file === choice.file.file)).map(({ file }) => basename(file)),
  );
  const others = known.backups.filter(({ file }) => !notNewer.has(basename(file)));
  if (asksLatest(flags) && flags.from === undefined) requireLatest(choice.file, others, flags);
  return { ...choice, vm, siblings: ordered.filter(({ tag }) => tag === choice.file.tag) };
}

function asksLatest({ at }: LookupFlags): boolean {
  return at === undefined || at.text === "latest";
}

function withoutFailedTests<File extends ListedBackup>(files: readonly File[], backups: readonly BackupView[]) {
  const failed = new Set(backups.flatMap(({ failedTests }) => failedTests));
  const [newest] = files;
  if (newest !== undefined && failed.has(basename(newest.file)))
    notify(`warning: ${newest.file} is left out: its test has failed. To take it, give --at ${timeOf(newest)}`);
  return files.filter(({ file }) => !failed.has(basename(file)));
}

function failedError(vm: string, all: readonly ListedBackup[], left: readonly ListedBackup[]): UserError | undefined {
  const [newest] = all;
  if (newest === undefined || left.length > 0) return undefined;
  return new UserError("WRONG_STATE", `the test of each backup of ${subjectText(vm)} has failed`, {
    next: withFlags`To take the newest one all the same, give ${flag("at")} ${timeOf(newest)}.`,
  });
}

class UnreadLatest extends UserError {}

/** Throws if the cluster knows of a newer good backup, as on a share that is not mounted here. */
function requireLatest(chosen: ListedBackup, backups: readonly BackupView[], { schedule: only }: LookupFlags): void {
  // The name of a file has its time in whole seconds.
  const isNewer = ({ takenMs }: BackupView): boolean => takenMs >= chosen.takenMs + 1_000;
  const newer = backups.find(
    (row) => tagOf(row.uuid) === chosen.tag && row.schedule === (only ?? row.schedule) && isNewer(row),
  );
  if (newer === undefined) return;
  const what = `the latest backup, of ${timeIn(chosen.zone, newer.takenMs)} by schedule ${newer.schedule}, cannot be read here`;
  throw new UnreadLatest("WRONG_STATE", what, {
    next: withFlags`Nothing was changed. Check that its target is mounted and has the file. To take the older backup, give ${flag("at")} ${timeOf(chosen)}.`,
  });
}

/** Returns an error if a backup of the wanted time exists, and was left out only because it may be forged. */
function suspectsError(vm: string, files: readonly ListedBackup[], { at }: LookupFlags): UserError | undefined {
  const suspects = at === undefined ? [] : suspectsAmong(files, limitOf(files, at));
  if (suspects.length === 0) return undefined;
  const names = suspects
    .toSorted((one, other) => other.takenMs - one.takenMs)
    .slice(0, mostNamed)
    .map(({ file }) => file);
  const what = `the server dates each backup of ${subjectText(vm)} from ${at?.text} or before as received later`;
  return new UserError("WRONG_STATE", `${what}, so none is taken unasked: ${names.join(", ")}`, {
    next: "It may be forged, or the server dates a file anew with each lock, as Ceph's RGW before 18 does. If you trust a file, name it in place of the VM or the target.",
  });
}

const mostNamed = 5;
const timeOf = ({ zone, takenMs }: ListedBackup): string => timeIn(zone, takenMs);

type Candidates<File> = readonly [File, ...File[]];

/** Repeats the choice without each file that fails the check. Returns null if none is left. */
async function firstUsable<File>(
  files: readonly File[],
  choose: (left: Candidates<File>) => Choice<File>,
  check: (file: File) => Promise<boolean>,
): Promise<Choice<File> | null> {
  for (let left = files; left.length > 0;) {
    const choice = choose(left as Candidates<File>);
    if (await check(choice.file)) return choice;
    left = left.filter((file) => file !== choice.file);
  }
  return null;
}

function inOrder<File extends Described<ListedBackup>>(files: readonly File[]): readonly (File & DatedFile)[] {
  const dated = files.map((file) => ({ ...file, name: file.file, base: file.base && beside(file.file, file.base) }));
  return newestFirst(dated, Date.now());
}

/** The files of former releases may prove no order. But a last good backup is the latest if no attempt followed it. */
function withSuperseded<File extends Described<ListedBackup>>(
  files: readonly File[],
  { cluster, backups }: Known,
): readonly File[] {
  const settled = new Set(backups.filter(({ state }) => state === "done").map(({ file }) => file));
  const latest = files.filter(({ file, origin }) => settled.has(file) && origin?.epoch === cluster.epoch);
  const isSuperseded = ({ file, tag, takenMs }: File): boolean =>
    latest.some((last) => last.tag === tag && dirname(last.file) === dirname(file) && last.takenMs < takenMs);
  return files.map((file) => (file.position === undefined ? { ...file, isSuperseded: isSuperseded(file) } : file));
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

/** A time that the user names refers to the dates of the files, so these then decide the order, too. */
function upTo<File extends ListedBackup>(files: readonly File[], { at }: LookupFlags): readonly File[] {
  if (at === undefined || asksLatest({ at })) return files;
  const lastMs = limitOf(files, at);
  return files.filter((file) => file.takenMs <= lastMs(file)).sort((one, other) => other.takenMs - one.takenMs);
}

/** Must come before the heads are read, because a forged head could change the order of the other files. */
function withoutLate<File extends ListedBackup>(files: readonly File[], { at }: LookupFlags): readonly File[] {
  return at === undefined ? files : receivedInTime(files, limitOf(files, at));
}

/** Returns the last moment that `at` names, in the zone of each file. */
function limitOf(files: readonly ListedBackup[], at: BackupTime): (file: ListedBackup) => number {
  const zones = [...new Set(files.map(({ zone }) => zone))];
  const lastMs = new Map(zones.map((zone) => [zone, at.lastMs(new TimeZone(zone), Date.now())]));
  return ({ zone }) => lastMs.get(zone) ?? 0;
}

async function readClusterIdentity(daemon: DaemonSession): Promise<Known> {
  const { clusterId, epoch } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  const { vms } = await listWorkloads(daemon, "vm", true);
  const { schedules, backups } = await listBackups(daemon, { read: { consistent: true } });
  const names = new Map(vms.map(({ uuid, name }) => [tagOf(uuid), name]));
  return { cluster: { clusterId, epoch, names, scheduleIds: new Set(schedules.map(({ id }) => id)) }, backups };
}

function announced<File extends ListedBackup>(
  { vm, file, note, siblings }: Chosen<File>,
  backups: readonly BackupView[] = [],
): File {
  notify(chosenLine(file));
  if (note !== undefined) notify(note);
  const warnings = [...hiddenWarnings(file), ...clockWarnings(file, siblings, Date.now())];
  for (const line of [...warnings, ...doubtLines(file, siblings, backups)]) notify(line);
  return { ...file, vm };
}

function noBackup(vm: string, others: readonly ListedBackup[], { at, source }: LookupFlags): UserError {
  for (const line of futureWarnings(others, Date.now())) notify(line);
  const when = others.length > 0 && at !== undefined ? ` from ${at.text} or before` : "";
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
function doubtLines(
  { file, tag, takenMs, zone }: ListedBackup,
  siblings: readonly ListedBackup[],
  backups: readonly BackupView[],
): readonly string[] {
  const backup = backups.find(({ schedule, uuid }) => schedule === basename(dirname(file)) && tagOf(uuid) === tag);
  if (backup === undefined || backup.problem === "") return [];
  const [chosenAt = 0, goodAt = 0] = [file, backup.file].map((path) =>
    siblings.findIndex((one) => basename(one.file) === basename(path)),
  );
  if (goodAt === -1 ? takenMs <= backup.takenMs : chosenAt >= goodAt) return [];
  return [
    `schedule ${backup.schedule} has not recorded this file as good: ${backup.why}`,
    ...(backup.file === "" ? [] : [`to take the last good backup, give --at ${timeIn(zone, backup.takenMs)}`]),
  ];
}
