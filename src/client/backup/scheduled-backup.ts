/**
 * Writes one backup of a schedule on a worker, tests it if that is due, locks it, and deletes the expired backups.
 *
 * The worker may lose its backup slot (`turn`) at any moment, even between a check and a write. That is safe: no file
 * is ever replaced, and the worker deletes only files that it listed before it confirmed its slot. A later backup
 * builds on the newest file or on none, and the deleted files are neither the newest nor among its bases.
 */

import { once } from "node:events";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { assert } from "../../base/assert.ts";
import { type BackupJob, type BackupOutcome, reportable } from "../../core/retention/job.ts";
import { afterRun, catalogueChange } from "../../core/retention/lost-backups.ts";
import { expiredBeforeNewest, expiredFiles, type KnownFile } from "../../core/retention/retention.ts";
import { TimeZone } from "../../core/retention/time-zone.ts";
import { vanishedFile } from "../../core/retention/vanished-backups.ts";
import { continuesChain, isWeeklyDue, readsWholeChain } from "../../core/retention/weekly-work.ts";
import { exitStatus, UserError } from "../../base/errors.ts";
import { catalogueLevel } from "../../core/state-machine/model/level.ts";
import type { BackupFile } from "../../core/state-machine/model/disks/schedule-record.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import { ignore, logUnexpected } from "../../base/os/expected-errors.ts";
import { abandonedAmong } from "./abandoned-files.ts";
import type { ScheduleMark } from "./archive-format.ts";
import { writeBackupFile } from "./backup-file.ts";
import { FailedTest } from "./backup-test.ts";
import { type FileStore, isFull, type Remnant, type Removal, type StoreOptions } from "./file-store.ts";
import { type Meter, meteredStore } from "./metered-store.ts";
import { newFileName, parseFileName, tagOf } from "./schedule-folder.ts";
import type { RenewedLocks, ScheduleLocks } from "./s3/schedule-locks.ts";
import { openTarget, storedKey } from "./schedule-target.ts";
import { deleteFormerCopy, testInSlot } from "./scheduled-test.ts";
import { prepareFolder } from "./share-check.ts";
import { defectIn, type FoundFile, retentionNotes, type Subject, SubjectFiles } from "./subject-files.ts";
import { VmArchive } from "./vm-archive.ts";
import { writeArchive } from "./vm-backup.ts";
import { notify, failureText } from "./program-output.ts";
import { ProgressLines, type ProgressReport } from "../session/progress.ts";

/** Time to confirm the backup slot. It outlasts an election, so that a backup of several hours is not wasted. */
const confirmMs = 60_000;

/**
 * Runs the job that the daemon sends on stdin. Exits when stdin closes, which happens however the daemon ends. The
 * daemon uses the progress output as a heartbeat.
 */
export async function runJobOfDaemon(connect: (job: BackupJob) => DaemonSession): Promise<BackupOutcome> {
  const exit = (): never => process.exit(exitStatus.failed);
  const input = createInterface(process.stdin).once("close", exit);
  const [line] = (await once(input, "line")) as [string];
  const job = JSON.parse(line) as BackupJob;
  const daemon = connect(job);
  const startMs = performance.now();
  const meter = { diskReadBytes: 0, targetReadBytes: 0 };
  const findings: Findings = {};
  try {
    const outcome = await runJob(daemon, job, new ProgressLines(notify), meter, findings).catch((error: unknown) => ({
      failure: failureText(error),
    }));
    const effort = { durationMs: Math.ceil(performance.now() - startMs), ...meter };
    return reportable({ ...outcome, ...findings, effort }, job);
  } finally {
    input.off("close", exit);
    process.stdin.destroy();
  }
}

/** What an attempt reports also if it fails. */
export type Findings = { -readonly [Field in "catalogue" | "failedTest"]?: NonNullable<BackupOutcome[Field]> };

export async function runJob(
  daemon: DaemonSession,
  job: BackupJob,
  progress: ProgressReport,
  meter: Meter = { diskReadBytes: 0, targetReadBytes: 0 },
  findings: Findings = {},
): Promise<BackupOutcome> {
  const { s3, bandwidthMib, test, lockDays } = job.settings;
  if (job.encryption !== undefined) storedKey(job.encryption.key);
  const confirm = (): Promise<void> => confirmSlot(daemon, job);
  await confirm();
  if (s3 === undefined) await prepareFolder(job).catch((error: unknown) => throwNamed(error, job));
  const { clusterId, nodeId } = await daemon.read(
    (client, options) => client.cluster.nodeStatus({}, options),
    confirmMs,
  );
  const onWait = (line: string): void => progress.done("target", line);
  const storeOptions = { beforeChange: confirm, isUnattended: true, onWait, isLocking: lockDays !== undefined };
  const store = await openTarget(job, storeOptions, (target) =>
    meteredStore(target, meter, { mibPerSecond: bandwidthMib, onLongPause: () => onWait("waiting for bandwidth") }),
  );
  const parts = { daemon, job, clusterId, nodeId, progress, confirm, store, storeOptions };
  const slot = new BackupSlot({ ...parts, meter, findings });
  await slot.guardFormerFiles();
  if (test !== undefined && job.vm !== null) await deleteFormerCopy(daemon, job.key);
  const locked = await slot.lock(await slot.test(await slot.backUpFreeingSpace()));
  const outcome = { ...locked, good: { ...locked.good, node: nodeId as NodeId } };
  // Keep what is left: the report of the loss may lead somebody to bring the other files back.
  const lost = findings.catalogue?.lost ?? [];
  // The cluster words the losses that it still has in its catalogue.
  if (slot.vanished !== null && !(lost.includes(slot.vanished) && (job.level ?? 0) >= catalogueLevel))
    return { ...outcome, failure: lossText(job, slot.vanished) };
  if (lost.length > 0) return outcome;
  // Delete older files only if the new backup and all that it needs of its bases were just verified.
  if (outcome.good.verifiedMs !== outcome.good.takenMs) return outcome;
  try {
    const notes = await slot.deleteExpired(basename(outcome.good.file));
    const note = [outcome.note, ...notes].filter(Boolean).join("; ");
    return { ...outcome, ...(note !== "" && { note }) };
  } catch (error) {
    const why = failureText(error);
    return { ...outcome, failure: `the backup was written, but older ones were not deleted: ${why}` };
  }
}

function lossText({ schedule, settings: { to } }: BackupJob, file: string): string {
  const loss = `the backup was written, but earlier ones have vanished from ${to}/${schedule}: ${file} is gone`;
  return `${loss}. Find out what deletes files there, such as a lifecycle rule or a clean-up job, and whether all workers mount the same share`;
}

/** Rethrows `error`. If the target is full, throws an error that names the target instead. */
function throwNamed(error: unknown, { schedule, settings: { to, s3, lockDays } }: BackupJob): never {
  if (!isFullTarget(error)) throw error;
  const pruning =
    lockDays === undefined
      ? `\`blixard backup prune ${schedule} --dry-run\` shows what the schedule does not need.`
      : "Pruning frees nothing that is locked.";
  throw new UserError("DISK_FULL", `the target ${to}${s3 === undefined ? "" : ` at ${s3.endpoint}`} is full`, {
    next: `Give it more space. ${pruning}`,
  });
}

/** Distinguishes a full backup target from a full disk of a daemon, whose error names a node. */
function isFullTarget(error: unknown): boolean {
  return isFull(error) && userErrorOf(error)?.place.node === undefined;
}

async function confirmSlot(daemon: DaemonSession, { key, turn }: BackupJob): Promise<void> {
  const { backups } = await daemon.read(
    (client, options) => client.cluster.listBackups({ read: { consistent: true }, prefix: key }, options),
    confirmMs,
  );
  if (backups.some((backup) => backup.key === key && backup.turn === turn)) return;
  throw new UserError("CONFLICT", "this worker has lost its turn for the backup");
}

interface SlotParts {
  readonly daemon: DaemonSession;
  readonly job: BackupJob;
  readonly clusterId: string;
  readonly nodeId: string;
  readonly progress: ProgressReport;
  readonly store: FileStore;
  readonly storeOptions: StoreOptions;
  readonly meter: Meter;
  readonly findings: Findings;
  readonly confirm: () => Promise<void>;
}

/** After a wrong clock, a run can have the time of a former one, so only files after the last good one count. */
function unreported(newestFirst: readonly FoundFile[], { runMs, lastGood }: BackupJob): readonly FoundFile[] {
  const at = newestFirst.findIndex(({ name }) => name === basename(lastGood?.file ?? ""));
  return newestFirst.slice(0, at === -1 ? undefined : at).filter((file) => file.runMs === runMs);
}

const takenMsOf = (name: string): number => parseFileName(name)?.takenMs ?? 0;

const redatingNote =
  "the server dates a file anew with each lock, so a restore with --at cannot tell it from a forged one, and takes it only if you name it. The locks hold";

type Written = BackupOutcome & { readonly good: BackupFile };

class BackupSlot {
  /** The file of the last good backup that the target has lost; known after the backup. */
  vanished: string | null = null;
  readonly #parts: SlotParts;
  readonly #folder: string;
  readonly #tag: string;
  readonly #subject: Subject;
  readonly #files: SubjectFiles;
  /** What the user should know about the server. */
  #serverNotes: readonly string[] = [];

  constructor(parts: SlotParts) {
    const { job, store, progress } = parts;
    const { settings, schedule, scheduleId, vm } = job;
    this.#parts = parts;
    this.#folder = `${settings.to}/${schedule}`;
    this.#tag = tagOf(vm?.uuid ?? parts.clusterId);
    this.#subject = { tag: this.#tag, isVm: vm !== null, uuid: vm?.uuid };
    this.#files = new SubjectFiles({ store, path: this.#folder, scheduleId, progress }, this.#subject);
  }

  /**
   * Compares the target with the catalogue, and renews the locks up to the last good backup. This comes first, because
   * the former files are needed most if the new backup fails.
   */
  async guardFormerFiles(): Promise<void> {
    const { job, nodeId: node, findings } = this.#parts;
    const all = await this.#files.read();
    const files = all.filter(({ name }) => parseFileName(name) !== null);
    findings.catalogue = catalogueChange(job, { files, node, nowMs: Date.now(), takenMsOf });
    const lastGood = basename(job.lastGood?.file ?? "");
    const at = all.findIndex(({ name, isOwn }) => isOwn && name === lastGood);
    // A lock that cannot be set now fails the backup after the new file has been written.
    if (at >= 0) await this.#renew(all.slice(at), lastGood).catch(ignore("UserError"));
  }

  #noteInCatalogue(written: readonly string[], deleted: readonly string[]): void {
    const { job, findings } = this.#parts;
    if (findings.catalogue === undefined) return;
    const known = new Set([...(job.catalogue?.names ?? []), ...(findings.catalogue.added ?? [])]);
    const dropped = deleted.filter((name) => known.has(name));
    findings.catalogue = afterRun(findings.catalogue, written, dropped);
  }

  /** If the target is full, deletes backups that have already expired (as after a smaller `--keep`), and retries. */
  async backUpFreeingSpace(): Promise<Written> {
    const { job } = this.#parts;
    try {
      return await this.#backUp();
    } catch (error) {
      if (!isFullTarget(error) || !(await this.#freeUpSpace())) throwNamed(error, job);
      return this.#backUp().catch((again: unknown) => throwNamed(again, job));
    }
  }

  async #freeUpSpace(): Promise<boolean> {
    const { job } = this.#parts;
    const files = await this.#files.read();
    const lastGood = new Set([basename(job.lastGood?.file ?? "")]);
    const { keep, zone } = job.settings;
    const { names, newest } = expiredBeforeNewest(files, keep, new TimeZone(zone), lastGood, Date.now());
    const locks = await this.#locks();
    if ((names.length === 0 && locks === null) || newest === "") return false;
    if ((await this.#files.defectOf(newest)) !== null) return false;
    const removals = await this.#remove(names, files, newest);
    return ((await locks?.deleteUnlocked(this.#parts.confirm, "orphans")) ?? 0) > 0 || removals.includes("deleted");
  }

  async #remove(names: readonly string[], files: readonly KnownFile[], verified: string): Promise<readonly Removal[]> {
    const expired = new Set<string | null>(names);
    assert(!expired.has(verified), "the backup that was just verified stays");
    for (const { name, base, isOwn } of files)
      if (expired.has(name)) assert(isOwn, "a schedule deletes only its own backups");
      else assert(!expired.has(base), "the base of a backup stays as long as that backup");
    const removals = await this.#files.remove(names, files, this.#parts.confirm);
    const deleted = names.filter((name) => removals.get(name) !== "locked");
    this.#noteInCatalogue([], deleted);
    return [...removals.values()];
  }

  async #backUp(): Promise<Written> {
    const { job, nodeId, store, confirm } = this.#parts;
    const scheduled = (await this.#files.read()).filter(({ name }) => parseFileName(name) !== null);
    this.vanished = vanishedFile(job, scheduled, nodeId);
    // All files of a chain have the same key, or none.
    const own = scheduled.filter(({ isOwn, keyId }) => isOwn && keyId === job.encryption?.keyId);
    const remnants = await store.remnants(this.#folder);
    const isOwn = ({ name }: Remnant): boolean => parseFileName(name)?.tag === this.#tag;
    await confirm();
    for (const remnant of remnants.filter(isOwn)) await remnant.remove();
    // The files of others must not make this backup fail. The next one tries again.
    await this.#removeAbandoned(remnants.filter((remnant) => !isOwn(remnant))).catch(logUnexpected);
    // An earlier attempt may have written the file, but ended before it could report that.
    for (const { name, takenMs, bytes } of unreported(own, job))
      if ((await this.#files.defectOf(name)) === null)
        return { good: { file: this.#files.pathOf(name), takenMs, bytes, verifiedMs: takenMs } };
    if (job.vm === null) return this.#writeState();
    const [latest] = own;
    try {
      return await this.#writeVm(job.vm, latest?.name);
    } catch (error) {
      if (latest === undefined) throw error;
      const note = `it is a full backup, because ${latest.name} or a file on which that builds is ${defectIn(error)}`;
      return { ...(await this.#writeVm(job.vm)), note };
    }
  }

  async #removeAbandoned(remnants: readonly Remnant[]): Promise<void> {
    const { daemon, job, store, progress } = this.#parts;
    const folder = { store, path: this.#folder, scheduleId: job.scheduleId, progress };
    for (const file of await abandonedAmong(remnants, daemon, job.schedule, folder))
      if (file.isCertain) await file.remove();
  }

  /** Boots a copy from the backup, if that is due. If it throws, the backup has failed. */
  async test(written: Written): Promise<Written> {
    const { daemon, job, store, progress, confirm } = this.#parts;
    const { settings, vm, key, lastGood: { testedMs } = {} } = job;
    const { file, takenMs } = written.good;
    this.#noteInCatalogue([basename(file)], []);
    if (settings.test === undefined || vm === null || !isWeeklyDue(vm.uuid, testedMs, takenMs))
      return { ...written, good: { ...written.good, ...(testedMs !== undefined && { testedMs }) } };
    await confirm();
    await testInSlot(daemon, key, { vm: vm.name, file, takenMs, store }, progress).catch((error: unknown) => {
      // Another error, such as a lack of capacity, says nothing about the file.
      if (error instanceof FailedTest) this.#parts.findings.failedTest = basename(file);
      throw error;
    });
    const note = [written.note, "a copy has booted from it"].filter(Boolean).join("; ");
    return { note, good: { ...written.good, testedMs: takenMs } };
  }

  /** Locks all that the retention keeps. If it throws, the backup has failed. */
  async lock(written: Written): Promise<Written> {
    if (this.#parts.job.settings.lockDays === undefined) return written;
    const renewed = await this.#renew(await this.#files.read(), basename(written.good.file));
    if (renewed === null) return written;
    const note = [written.note, ...renewed.notes, ...this.#serverNotes].filter(Boolean).join("; ");
    return { good: { ...written.good, lockedUntilMs: renewed.lockedUntilMs }, ...(note !== "" && { note }) };
  }

  async #renew(files: readonly KnownFile[], good: string): Promise<RenewedLocks | null> {
    const { keep, zone, lockDays } = this.#parts.job.settings;
    const locks = await this.#locks();
    if (locks === null || lockDays === undefined) return null;
    const expired = new Set(expiredFiles(files, good, keep, new TimeZone(zone), Date.now()));
    const kept = files.filter(({ name }) => !expired.has(name));
    const renewed = await locks.renew(kept, good, lockDays);
    if (renewed.redatesFiles) this.#serverNotes = [redatingNote];
    return renewed;
  }

  /** Only a schedule with a lock loads the code for it, and the S3 client. */
  async #locks(): Promise<ScheduleLocks | null> {
    const { job, progress, storeOptions } = this.#parts;
    const { s3, lockDays } = job.settings;
    if (s3 === undefined || lockDays === undefined) return null;
    const folder = { path: this.#folder, scheduleId: job.scheduleId, progress };
    return new (await import("./s3/schedule-locks.ts")).ScheduleLocks(folder, this.#subject, s3, storeOptions);
  }

  /** Returns notes about the files that stay. */
  async deleteExpired(good: string): Promise<readonly string[]> {
    const { keep, zone } = this.#parts.job.settings;
    const files = await this.#files.read();
    const removals = await this.#remove(expiredFiles(files, good, keep, new TimeZone(zone), Date.now()), files, good);
    const locks = await this.#locks();
    await locks?.deleteUnlocked(this.#parts.confirm, "orphans");
    return retentionNotes(files, removals, locks !== null);
  }

  async #writeVm({ name: vm, uuid }: NonNullable<BackupJob["vm"]>, latest?: string): Promise<Written> {
    const { daemon, job, store, progress, meter } = this.#parts;
    const base = latest === undefined ? null : await this.#openBase(latest, uuid);
    const readsBases = readsWholeChain(uuid, base?.chain ?? null, job.lastGood, Date.now());
    const source = { vm, base, series: job.schedule, meter };
    const backup = await writeArchive(daemon, source, progress, (view, takenMs) => {
      if (view.uuid !== uuid) throw new UserError("CONFLICT", `another VM has got the name ${vm}`);
      return {
        store,
        withImage: true,
        schedule: this.#mark(),
        path: this.#files.pathOf(newFileName({ vm, takenMs, tag: this.#tag })),
        readsBases,
      };
    });
    const { file, takenMs, bytes, warning } = backup;
    const verifiedMs = readsBases ? takenMs : (job.lastGood?.verifiedMs ?? 0);
    return { good: { file, takenMs, bytes, verifiedMs }, ...(warning !== "" && { note: warning }) };
  }

  async #openBase(name: string, uuid: string): Promise<VmArchive | null> {
    const base = await VmArchive.open(this.#files.pathOf(name), this.#parts.store);
    if (continuesChain(uuid, base.chain, Date.now())) return base;
    await base.close();
    return null;
  }

  #mark(): ScheduleMark {
    const { job, clusterId } = this.#parts;
    const { scheduleId: id, runMs, turn, lastGood } = job;
    const follows = this.vanished === null && lastGood !== undefined && { follows: basename(lastGood.file) };
    return { id, runMs, clusterId, turn, ...follows };
  }

  async #writeState(): Promise<Written> {
    const { daemon, job, store } = this.#parts;
    const takenMs = Date.now();
    const file = this.#files.pathOf(newFileName({ vm: "", takenMs, tag: this.#tag }));
    const request = { read: { consistent: true }, withKeys: job.encryption !== undefined };
    const chunks = daemon.stream((client, options) => client.cluster.backup(request, options));
    const label = { takenMs, schedule: this.#mark() };
    const draft = await store.create(file, false, 0, label);
    await writeBackupFile(draft, chunks, label, (at) => this.#files.verify(at));
    return { good: { file, takenMs, bytes: draft.bytes, verifiedMs: takenMs } };
  }
}
