/** The files that one schedule has written of one subject: a VM, or the state of the cluster. */

import { isFromFuture, newestFirst } from "../../core/retention/backup-order.ts";
import type { KnownFile } from "../../core/retention/retention.ts";
import type { SuccessorFile } from "../../core/retention/vanished-backups.ts";
import { readBackup } from "./backup-file.ts";
import { ArchivedFileError, type FileStore, type FolderEntry, type Removal } from "./file-store.ts";
import { headOf, parseFileName, positionIn, tagOf } from "./schedule-folder.ts";
import { archiveEnding, ignoreDamage, VmArchive } from "./vm-archive.ts";
import type { ProgressReport } from "../session/progress.ts";

export interface FoundFile extends KnownFile, SuccessorFile {
  readonly bytes: number;
  readonly runMs: number;
  /** Absent: it is not encrypted. */
  readonly keyId?: string | undefined;
}

export interface Subject {
  /** See `tagOf`. */
  readonly tag: string;
  readonly isVm: boolean;
  /** The whole uuid of the VM, if it is known. */
  readonly uuid?: string | undefined;
}

export interface ScheduleFolder {
  readonly store: FileStore;
  readonly path: string;
  /** The schedule's id, in the form that the headers of its files have. */
  readonly scheduleId: string;
  readonly progress: ProgressReport;
}

export class SubjectFiles {
  readonly #folder: ScheduleFolder;
  readonly #subject: Subject;

  constructor(folder: ScheduleFolder, subject: Subject) {
    this.#folder = folder;
    this.#subject = subject;
  }

  pathOf(name: string): string {
    return `${this.#folder.path}/${name}`;
  }

  /** Returns the files of this subject, newest first, and those of `vm backup`, which may build on them. */
  async read(entries?: readonly FolderEntry[]): Promise<readonly FoundFile[]> {
    const { store, path, progress } = this.#folder;
    const files: FoundFile[] = [];
    for (const { name, bytes, isFolder } of entries ?? (await store.list(path))) {
      const isManual = name.endsWith(archiveEnding) && parseFileName(name) === null;
      if (isFolder || !(this.#isOfSubject(name) || isManual)) continue;
      progress.show("reading", name);
      files.push({ name, bytes, ...(await this.#describe(name)) });
    }
    return newestFirst(files, Date.now());
  }

  /** Reads all that a restore of this file needs. */
  verify(path: string): Promise<void> {
    return verifyFile(this.#folder.store, path, this.#subject.isVm, this.#folder.progress);
  }

  /** Returns why the file cannot be restored now, or null. */
  defectOf(name: string): Promise<Defect | null> {
    return this.verify(this.pathOf(name)).then(() => null, defectIn);
  }

  /** Deletes the files in `names`, in this order. The base of a locked file stays, and counts as locked. */
  async remove(
    names: readonly string[],
    files: readonly KnownFile[],
    beforeEach = async (): Promise<void> => {},
  ): Promise<ReadonlyMap<string, Removal>> {
    const { store, progress } = this.#folder;
    const removals = new Map<string, Removal>();
    for (const name of names) {
      progress.show("deleting", name);
      await beforeEach();
      const isNeeded = files.some((file) => file.base === name && removals.get(file.name) === "locked");
      removals.set(name, isNeeded ? "locked" : await store.remove(this.pathOf(name)));
    }
    return removals;
  }

  async #describe(name: string): Promise<Omit<FoundFile, "name" | "bytes">> {
    const { store, scheduleId } = this.#folder;
    const isOfSubject = this.#isOfSubject(name);
    try {
      const head = (await headOf(store, this.pathOf(name))) ?? {};
      const { takenMs = 0, base, schedule, uuid, keyId } = head;
      const isOwn = isOfSubject && schedule?.id === scheduleId && uuid === (this.#subject.uuid ?? uuid);
      const { runMs = 0, follows } = schedule ?? {};
      return { takenMs, isOwn, base: base?.file ?? null, position: positionIn(head), runMs, follows, keyId };
    } catch (error) {
      if (!(error instanceof ArchivedFileError)) throw error;
      const takenMs = parseFileName(name)?.takenMs ?? 0;
      return { takenMs, isOwn: false, base: null, runMs: 0, isArchived: isOfSubject };
    }
  }

  #isOfSubject(name: string): boolean {
    const { tag, isVm } = this.#subject;
    const parsed = parseFileName(name);
    if (isVm) return parsed?.tag === tag && parsed.vm !== "";
    return parsed?.vm === "" && [tag, tagOf("")].includes(parsed.tag);
  }
}

/** Reads all that a restore of a VM, or of the state of a cluster, needs from this file. */
export async function verifyFile(
  store: FileStore,
  path: string,
  isVm: boolean,
  progress: ProgressReport,
): Promise<void> {
  if (!isVm) return void (await readBackup(path, store));
  const archive = await VmArchive.open(path, store);
  await archive.verify(true, progress).finally(() => archive.close());
}

type Defect = "damaged" | "archived";

/** Throws the error again unless it is about a file that cannot be used. */
export function defectIn(error: unknown): Defect {
  return error instanceof ArchivedFileError ? "archived" : (ignoreDamage(error) ?? "damaged");
}

function futureNotes([first, ...others]: readonly KnownFile[]): readonly string[] {
  if (first === undefined) return [];
  const what =
    others.length === 0
      ? `${first.name} is dated in the future, so it stays and does not count`
      : `${first.name} and ${others.length} more are dated in the future, so they stay and do not count`;
  return [`${what} as a kept backup: check the clocks of the workers and of this machine`];
}

/** Says why the target has more in it than the rule of the schedule keeps. */
export function retentionNotes(
  files: readonly KnownFile[],
  removals: readonly Removal[],
  hasLock = false,
): readonly string[] {
  const counted = (count: number, what: string): readonly string[] =>
    count === 0 ? [] : [`${count === 1 ? "1 older file stays" : `${count} older files stay`}: ${what}`];
  const versioned = hasLock
    ? "deleted files take up space until their lock has ended"
    : "the bucket keeps deleted files as former versions, so only its lifecycle rules free up space";
  return [
    ...futureNotes(files.filter((file) => file.isOwn && isFromFuture(file, Date.now()))),
    ...counted(files.filter(({ isArchived }) => isArchived).length, "archived, so not readable"),
    ...counted(removals.filter((removal) => removal === "locked").length, "locked against deletion"),
    ...(removals.includes("versioned") ? [versioned] : []),
  ];
}
