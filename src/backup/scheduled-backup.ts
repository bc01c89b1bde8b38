/**
 * Writes one backup of a schedule on a worker, and then deletes those that have expired.
 *
 * The worker may lose its turn at any moment, also between a check and a write. That does no harm: no file is ever
 * replaced, and it deletes only files that it has listed before it confirmed its turn. A later turn builds on the
 * newest file or on none, and these files are neither the newest nor needed by it.
 */

import { once } from "node:events";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import type { BackupJob, BackupOutcome } from "../schedule/job.ts";
import { expiredBeforeNewest, expiredFiles } from "../schedule/retention.ts";
import { TimeZone } from "../schedule/time-zone.ts";
import { exitStatus, UserError, withAdvice } from "../base/errors.ts";
import type { BackupFile } from "../machine/model/schedule-record.ts";
import type { DaemonSession } from "../cli/session/daemon-session.ts";
import { systemErrorOf, userErrorOf } from "../cli/session/failure.ts";
import { Progress } from "../cli/terminal/progress.ts";
import { writeBackupFile } from "./backup-file.ts";
import { type FileStore, isFull } from "./file-store.ts";
import { newFileName, parseFileName, storeFor, tagOf } from "./schedule-folder.ts";
import { prepareFolder } from "./share-check.ts";
import { defectIn, retentionNotes, SubjectFiles } from "./subject-files.ts";
import { VmArchive } from "./vm-archive.ts";
import { writeArchive } from "./vm-backup.ts";

/** A longer chain would keep `--keep` from deleting its files. */
const longestChain = 7;
/** An election must not waste a backup that has taken hours. */
const confirmMs = 60_000;

/** The daemon holds the other end of stdin, which is closed however it ends. It takes progress as a sign of life. */
export async function runJobOfDaemon(daemon: DaemonSession): Promise<BackupOutcome> {
  const exit = (): never => process.exit(exitStatus.failed);
  const input = createInterface(process.stdin).once("close", exit);
  const [line] = (await once(input, "line")) as [string];
  try {
    return await runJob(daemon, JSON.parse(line) as BackupJob, new Progress());
  } catch (thrown) {
    const error = systemErrorOf(thrown) ?? thrown;
    return { failure: withAdvice(error) };
  } finally {
    input.off("close", exit);
    process.stdin.destroy();
  }
}

export async function runJob(daemon: DaemonSession, job: BackupJob, progress: Progress): Promise<BackupOutcome> {
  const { to, s3 } = job.settings;
  const confirm = (): Promise<void> => confirmTurn(daemon, job);
  await confirm();
  if (s3 === undefined) await prepareFolder(job).catch((error: unknown) => throwNamed(error, job));
  const { clusterId } = await daemon.read((asked, options) => asked.cluster.nodeStatus({}, options), confirmMs);
  const onWait = (line: string): void => progress.done("target", line);
  const store = await storeFor(to, s3, { beforeChange: confirm, isUnattended: true, onWait });
  const turn = new Turn({ daemon, job, clusterId, progress, confirm, store });
  const outcome = await turn.backUpWithRoom();
  try {
    const notes = await turn.deleteExpired(basename(outcome.good.file));
    const note = [outcome.note, ...notes].filter(Boolean).join("; ");
    return { ...outcome, ...(note !== "" && { note }) };
  } catch (error) {
    const why = withAdvice(systemErrorOf(error) ?? error);
    return { ...outcome, failure: `the backup was written, but older ones were not deleted: ${why}` };
  }
}

/** Throws the error again; for a full target, one that names it. */
function throwNamed(error: unknown, { schedule, settings: { to, s3 } }: BackupJob): never {
  if (!isFullTarget(error)) throw error;
  throw new UserError("DISK_FULL", `the target ${to}${s3 === undefined ? "" : ` at ${s3.endpoint}`} is full`, {
    next: `Give it more room. \`blixard backup prune ${schedule} --dry-run\` shows what the schedule does not need.`,
  });
}

/** The error about the disk of a daemon names its node. */
function isFullTarget(error: unknown): boolean {
  return isFull(error) && userErrorOf(error)?.place.node === undefined;
}

async function confirmTurn(daemon: DaemonSession, { key, turn }: BackupJob): Promise<void> {
  const { backups } = await daemon.read(
    (asked, options) => asked.cluster.listBackups({ read: { consistent: true }, prefix: key }, options),
    confirmMs,
  );
  if (backups.some((backup) => backup.key === key && backup.turn === turn)) return;
  throw new UserError("CONFLICT", "this worker has lost its turn for the backup");
}

interface TurnParts {
  readonly daemon: DaemonSession;
  readonly job: BackupJob;
  readonly clusterId: string;
  readonly progress: Progress;
  readonly store: FileStore;
  readonly confirm: () => Promise<void>;
}

type Written = BackupOutcome & { readonly good: BackupFile };

class Turn {
  readonly #parts: TurnParts;
  readonly #folder: string;
  readonly #tag: string;
  readonly #files: SubjectFiles;

  constructor(parts: TurnParts) {
    const { job, store, progress } = parts;
    const { settings, schedule, scheduleId, vm } = job;
    this.#parts = parts;
    this.#folder = `${settings.to}/${schedule}`;
    this.#tag = tagOf(vm?.uuid ?? parts.clusterId);
    const subject = { tag: this.#tag, isVm: vm !== null, uuid: vm?.uuid };
    this.#files = new SubjectFiles({ store, path: this.#folder, scheduleId, progress }, subject);
  }

  /** If the target is full, it deletes what has expired already, such as after a smaller `--keep`, and tries again. */
  async backUpWithRoom(): Promise<Written> {
    const { job } = this.#parts;
    try {
      return await this.#backUp();
    } catch (error) {
      if (!isFullTarget(error) || !(await this.#makeRoom())) throwNamed(error, job);
      return this.#backUp().catch((again: unknown) => throwNamed(again, job));
    }
  }

  async #makeRoom(): Promise<boolean> {
    const { job, confirm } = this.#parts;
    const files = await this.#files.read();
    const { names, newest } = expiredBeforeNewest(files, job.settings.keep, new TimeZone(job.settings.zone));
    if (names.length === 0 || (await this.#files.defectOf(newest)) !== null) return false;
    return [...(await this.#files.remove(names, files, confirm)).values()].includes("deleted");
  }

  async #backUp(): Promise<Written> {
    const { job, store, confirm } = this.#parts;
    const own = (await this.#files.read()).filter(({ isOwn }) => isOwn);
    const remnants = (await store.remnants(this.#folder)).filter(({ name }) => parseFileName(name)?.tag === this.#tag);
    await confirm();
    for (const remnant of remnants) await remnant.remove();
    // An earlier turn may have ended between its file and its report.
    for (const { name, takenMs, bytes } of own.filter(({ runMs }) => runMs === job.runMs))
      if ((await this.#files.defectOf(name)) === null)
        return { good: { file: this.#files.pathOf(name), takenMs, bytes } };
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

  /** Returns notes about the files that stay. */
  async deleteExpired(good: string): Promise<readonly string[]> {
    const { job, confirm } = this.#parts;
    const { keep, zone } = job.settings;
    const files = await this.#files.read();
    const removals = await this.#files.remove(expiredFiles(files, good, keep, new TimeZone(zone)), files, confirm);
    return retentionNotes(files, [...removals.values()]);
  }

  async #writeVm({ name: vm, uuid }: NonNullable<BackupJob["vm"]>, latest?: string): Promise<Written> {
    const { daemon, job, clusterId, store, progress } = this.#parts;
    const backup = await writeArchive(daemon, vm, progress, async (held, takenMs) => {
      if (held.uuid !== uuid) throw new UserError("CONFLICT", `another VM has got the name ${vm}`);
      return {
        ...{ store, withImage: true, schedule: { id: job.scheduleId, runMs: job.runMs, clusterId } },
        path: this.#files.pathOf(newFileName({ vm, takenMs, tag: this.#tag })),
        base: latest === undefined ? null : await this.#openBase(latest),
      };
    });
    const { file, takenMs, bytes, warning } = backup;
    return { good: { file, takenMs, bytes }, ...(warning !== "" && { note: warning }) };
  }

  async #openBase(name: string): Promise<VmArchive | null> {
    const base = await VmArchive.open(this.#files.pathOf(name), this.#parts.store);
    if (base.length < longestChain) return base;
    await base.close();
    return null;
  }

  async #writeState(): Promise<Written> {
    const { daemon, job, store } = this.#parts;
    const takenMs = Date.now();
    const file = this.#files.pathOf(newFileName({ vm: "", takenMs, tag: this.#tag }));
    const chunks = daemon.stream((asked, options) => asked.cluster.backup({ read: { consistent: true } }, options));
    const more = { takenMs, schedule: { id: job.scheduleId, runMs: job.runMs } };
    const { bytes } = await writeBackupFile(await store.create(file, false), chunks, more, (at) =>
      this.#files.verify(at),
    );
    return { good: { file, takenMs, bytes } };
  }
}
