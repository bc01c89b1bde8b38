/**
 * Keeps a restore from choosing a file that an intruder has left, or that a schedule has discarded.
 *
 * Every node has the keys of a schedule, so an intruder can write a backup with any date, also an encrypted one. The
 * time at which the server received it is the one fact that the file does not state itself. A hidden file may be one
 * that the intruder has deleted, but also a damaged upload, or an expired backup whose base is gone.
 */

import { timeIn } from "../backups/schedule-values.ts";
import type { ProgressReport } from "../session/progress.ts";
import { recover } from "../../base/os/expected-errors.ts";
import type { FoundBackup, ListedBackup } from "./backup-search.ts";
import { notify } from "./program-output.ts";
import { verifyFile } from "./subject-files.ts";

/** A backup is dated when it begins, and the server receives it when it ends. */
const uploadMs = 3_600_000;

type Limit<File> = (file: File) => number;

function isLate<File extends ListedBackup>(file: File, lastMs: Limit<File>): boolean {
  return file.lock !== undefined && file.lock.receivedMs > lastMs(file) + uploadMs;
}

/** Returns the files that claim a time up to `lastMs`, and that the server has received later. */
export function suspectsAmong<File extends ListedBackup>(files: readonly File[], lastMs: Limit<File>): readonly File[] {
  return files.filter((file) => isLate(file, lastMs) && file.takenMs <= lastMs(file));
}

/** `lastMs` is the time up to which the user wants a backup. Names each file that it leaves out. */
export function receivedInTime<File extends ListedBackup>(
  files: readonly File[],
  lastMs: Limit<File>,
): readonly File[] {
  for (const { file, lock, zone } of suspectsAmong(files, lastMs)) {
    const received = timeIn(zone, lock?.receivedMs ?? 0);
    const why = `the server received it only at ${received} in ${zone}, so its date may be forged`;
    notify(`warning: ${file} is left out: ${why}. If you trust it, name it in place of the VM or the target`);
  }
  return files.filter((file) => !isLate(file, lastMs));
}

/** Returns whether a restore may choose the file. Reads all of a hidden one, and says so. */
export async function isUsable({ vm, file, store, hidden }: FoundBackup, progress: ProgressReport): Promise<boolean> {
  if (hidden === undefined) return true;
  const isVerified = await verifyFile(store, file, vm !== "", progress)
    .then(() => true, recover(false, "BACKUP_DAMAGED"))
    .finally(() => progress.end());
  if (!isVerified) notify(`warning: ${file} is left out: it was ${hidden} in the bucket, and does not verify`);
  return isVerified;
}

export function hiddenWarnings({ hidden }: ListedBackup): readonly string[] {
  if (hidden === undefined) return [];
  const advice =
    "If the schedule has not pruned it, suspect an intruder, and give --at with a time before the intrusion";
  return [`warning: this backup was hidden: it was ${hidden} in the bucket, and its first version verifies. ${advice}`];
}
