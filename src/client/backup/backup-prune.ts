/**
 * `backup prune`: deletes files of a schedule without a new backup. A run may go on meanwhile: it builds on the newest
 * file of a VM, which stays with its bases as long as the VM exists.
 */

import { basename } from "node:path";
import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { detailsIn } from "../vms/vm-details.ts";
import type { SettingDetails } from "../../daemon/services/vms/setting-details.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { catalogueLevel } from "../../core/state-machine/model/level.ts";
import { type KeepRule, mostForgotten } from "../../core/state-machine/model/disks/schedule-record.ts";
import { expiredBeforeNewest, unneededFiles } from "../../core/retention/retention.ts";
import { TimeZone } from "../../core/retention/time-zone.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import { abandonedAmong } from "./abandoned-files.ts";
import { noSchedule, s3AccessOf, storeOf } from "./backup-search.ts";
import { listBackups } from "../backups/backup-list.ts";
import { isMissing, type Removal } from "./file-store.ts";
import { parseFileName, tagOf } from "./schedule-folder.ts";
import { type FoundFile, retentionNotes, type ScheduleFolder, SubjectFiles } from "./subject-files.ts";
import type { ProgressReport } from "../session/progress.ts";

export interface PruneOptions {
  readonly schedule: string;
  /** Overrides the retention rule of the schedule. */
  readonly keep?: KeepRule | undefined;
  /** Delete all backups of VMs that do not exist. Those of a VM that a restore has replaced also need `vm`. */
  readonly deleted: boolean;
  /** Only the VMs that have or had this name. */
  readonly vm?: string | undefined;
  /** Overrides the backup key that the cluster stores. */
  readonly key?: BackupKey | undefined;
}

export interface PrunedFile {
  /** "" for the state of the cluster. */
  readonly vm: string;
  readonly file: string;
  readonly bytes: number;
}

export interface Pruning {
  readonly files: readonly PrunedFile[];
  readonly notes: readonly string[];
}

/** `files` are those that `run` would delete. */
export interface PrunePlan extends Pruning {
  run(): Promise<Pruning>;
}

interface SubjectPlan {
  readonly subject: SubjectFiles;
  readonly files: readonly FoundFile[];
  readonly names: readonly string[];
  /** The file that must be usable; null if all backups of the subject go. */
  readonly newest: string | null;
  readonly isGone: boolean;
  /** The living VM that may have been restored from these backups, unless the user has named them. */
  readonly successor: string | undefined;
}

export async function planPrune(
  daemon: DaemonSession,
  options: PruneOptions,
  progress: ProgressReport,
): Promise<PrunePlan> {
  const opened = await openFolder(daemon, options, progress);
  const { folder, clusterId, keep, zone, lastGood } = opened;
  const entries = await folder.store.list(folder.path).catch((error: unknown) => {
    if (!isMissing(error)) throw error;
    throw new UserError("NOT_FOUND", `this machine does not find ${folder.path}`, {
      next: "Run the command on a worker, or mount the share. Before the first backup, there is nothing to prune.",
    });
  });
  // List the VMs after the files, so that a new VM never looks deleted.
  const { vms } = await listWorkloads(daemon, "vm", true);
  const present = new Map(vms.map(({ uuid, name }) => [tagOf(uuid), name]));
  const successors = successorsIn(vms);
  const tags = entries.flatMap(({ name }) => {
    const { vm = "", tag = "" } = parseFileName(name) ?? {};
    return vm !== "" && [undefined, present.get(tag) ?? vm].includes(options.vm) ? [tag] : [];
  });
  const subjects = [...new Set(tags)].map((tag) => ({ tag, isVm: true }));
  if (options.vm === undefined) subjects.push({ tag: tagOf(clusterId), isVm: false });
  const plans: SubjectPlan[] = [];
  for (const { tag, isVm } of subjects) {
    const subject = new SubjectFiles(folder, { tag, isVm });
    const files = await subject.read(entries);
    const own = files.filter(({ isOwn }) => isOwn);
    const isGone = isVm && !present.has(tag) && own.length > 0;
    const keys =
      isGone && options.vm === undefined ? [`tag ${tag}`, ...own.map(({ name }) => `name ${vmOf(name)}`)] : [];
    const [successor] = keys.flatMap((key) => successors.get(key) ?? []);
    const chosen =
      isGone && options.deleted && successor === undefined
        ? { names: unneededFiles(files, own, Date.now()), newest: null }
        : expiredBeforeNewest(files, options.keep ?? keep, zone, lastGood, Date.now());
    plans.push({ subject, files, isGone, successor, ...chosen });
  }
  const remnants = await folder.store.remnants(folder.path);
  const abandoned = (await abandonedAmong(remnants, daemon, options.schedule, folder)).filter(
    ({ vm, isCertain }) => (isCertain || options.deleted) && [undefined, vm].includes(options.vm),
  );
  const incomplete = abandoned.map(({ vm, name, path = `${folder.path}/${name}` }): PrunedFile => {
    return { vm, file: path, bytes: entries.find((entry) => entry.name === basename(path))?.bytes ?? 0 };
  });
  progress.end();
  const notes = planNotes(plans, options);
  return {
    files: [...incomplete, ...plans.flatMap((plan) => listed(plan, plan.names))],
    notes,
    async run() {
      for (const file of abandoned) await file.remove();
      const pruning = await carryOut(daemon, opened, plans, progress);
      const freed = await freeUnlocked(daemon, opened);
      return { files: [...incomplete, ...pruning.files], notes: [...notes, ...pruning.notes, ...freed] };
    },
  };
}

/**
 * Returns the living VMs by the tags and the names of the VMs whose place they may have taken. The name counts, because
 * a restore below level 10 leaves no record unless the guest has cloud-init.
 */
function successorsIn(vms: readonly VmView[]): ReadonlyMap<string, string> {
  return new Map(
    vms.flatMap((vm) => {
      const { restoredFrom = [], guestId } = detailsIn<SettingDetails>(vm) ?? {};
      const tags = [...restoredFrom, ...(guestId === undefined ? [] : [guestId])].map((uuid) => `tag ${tagOf(uuid)}`);
      return [`name ${vm.name}`, ...tags].map((key) => [key, vm.name] as const);
    }),
  );
}

async function openFolder(daemon: DaemonSession, { schedule: name, key }: PruneOptions, progress: ProgressReport) {
  const { schedules, backups } = await listBackups(daemon, { read: { consistent: true }, prefix: `${name}/` });
  const schedule = schedules.find((one) => one.name === name);
  if (schedule === undefined) throw noSchedule(name);
  const { clusterId, epoch, program } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  const store = await storeOf(daemon, schedule, key);
  const path = `${schedule.to}/${name}`;
  const folder: ScheduleFolder = { store, path, scheduleId: `${schedule.id}/${epoch}`, progress };
  const keep: KeepRule = Object.fromEntries(Object.entries(schedule.keep ?? {}).filter(([, count]) => count !== 0));
  const lastGood = new Set(backups.map(({ file }) => basename(file)));
  return { folder, clusterId, keep, zone: new TimeZone(schedule.zone), lastGood, schedule, level: program?.level ?? 1 };
}

type Opened = Awaited<ReturnType<typeof openFolder>>;

/** Must precede the deletion, so that the next run does not take these files for lost. */
async function forget(daemon: DaemonSession, { schedule: { name }, level }: Opened, names: readonly string[]) {
  if (level < catalogueLevel) return;
  for (let at = 0; at < names.length; at += mostForgotten) {
    const files = names.slice(at, at + mostForgotten);
    await daemon.write((client, request, options) => client.cluster.forgetBackups({ request, name, files }, options));
  }
}

async function freeUnlocked(
  daemon: DaemonSession,
  { schedule, folder, clusterId }: Opened,
): Promise<readonly string[]> {
  const access = schedule.lockDays > 0 ? await s3AccessOf(daemon, schedule) : undefined;
  if (access === undefined) return [];
  const { ScheduleLocks } = await import("./s3/schedule-locks.ts");
  const locks = new ScheduleLocks(folder, { tag: tagOf(clusterId), isVm: false }, access, {});
  const count = await locks.deleteUnlocked(async () => {}, "all").finally(() => folder.progress.end());
  return count === 0 ? [] : [`hidden files that were deleted, because their lock has ended: ${count}`];
}

function planNotes(plans: readonly SubjectPlan[], { deleted }: PruneOptions): readonly string[] {
  const files = plans.flatMap((plan) => plan.files);
  const foreign = files.filter(({ isOwn, isArchived }) => !isOwn && isArchived !== true).map(({ name }) => name);
  const nameOf = (plan: SubjectPlan): string => vmOf(plan.files.find(({ isOwn }) => isOwn)?.name);
  const gone = plans.filter(({ isGone }) => isGone).map(nameOf);
  const spared = plans.filter(({ successor }) => deleted && successor !== undefined);
  return [
    ...spared.map(
      (plan) =>
        `the deleted VM ${nameOf(plan)} keeps backups, because VM ${plan.successor} may have been restored from them; only --vm ${nameOf(plan)} includes them`,
    ),
    ...(foreign.length === 0 ? [] : [`files that this schedule has not written stay: ${new Set(foreign).size}`]),
    ...(deleted || gone.length === 0 ? [] : [`without --deleted, deleted VMs keep backups: ${gone.join(", ")}`]),
    ...retentionNotes(files, []),
  ];
}

async function carryOut(
  daemon: DaemonSession,
  opened: Opened,
  plans: readonly SubjectPlan[],
  progress: ProgressReport,
): Promise<Pruning> {
  const pruned: PrunedFile[] = [];
  const notes: string[] = [];
  const removals: Removal[] = [];
  for (const plan of plans.filter(({ names }) => names.length > 0)) {
    const { subject, files, names, newest } = plan;
    const defect = newest === null ? null : await subject.defectOf(newest);
    if (defect !== null) {
      notes.push(`the files before ${newest} stay, because it or a file on which it builds is ${defect}`);
      continue;
    }
    await forget(daemon, opened, names);
    const removed = await subject.remove(names, files);
    const gone = names.filter((name) => removed.get(name) !== "locked");
    pruned.push(...listed(plan, gone));
    removals.push(...removed.values());
  }
  progress.end();
  return { files: pruned, notes: [...notes, ...retentionNotes([], removals, opened.schedule.lockDays > 0)] };
}

function listed({ subject, files }: SubjectPlan, names: readonly string[]): readonly PrunedFile[] {
  const chosen = files.filter(({ name }) => names.includes(name));
  return chosen.map(({ name, bytes }) => ({ vm: vmOf(name), file: subject.pathOf(name), bytes }));
}

function vmOf(name = ""): string {
  return parseFileName(name)?.vm ?? "";
}
