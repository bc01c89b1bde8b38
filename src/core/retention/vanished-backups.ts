/**
 * Decides whether the last good backup has vanished from its target, as by a lifecycle rule or a wrong clean-up.
 *
 * A schedule deletes the last good backup only after it has written a newer one. The worker may die before it reports
 * that file. So each file names the last good backup that its run has found, and thus explains why that one is gone.
 */

import type { DatedFile } from "./backup-order.ts";
import type { BackupJob } from "./job.ts";

export interface SuccessorFile extends DatedFile {
  /** Whether this schedule has written it in this epoch. */
  readonly isOwn: boolean;
  /** The name of the last good backup when it was written, unless that had vanished. */
  readonly follows?: string | undefined;
}

/**
 * Returns the name of the last good backup, or of a file on which it builds, if that is lost; otherwise null. `files`
 * are those that schedules have written of this subject, as the worker `node` sees them.
 */
export function vanishedFile(
  { schedule, settings: { to, local }, lastGood }: Pick<BackupJob, "schedule" | "settings" | "lastGood">,
  files: readonly SuccessorFile[],
  node: string,
): string | null {
  const folder = `${to}/${schedule}/`;
  if (lastGood?.file.startsWith(folder) !== true) return null;
  // A local folder has only the files that its own worker has written.
  if (local && !to.startsWith("s3:") && lastGood.node !== node) return null;
  const name = lastGood.file.slice(folder.length);
  // The files of a former release name nothing, and a restored cluster does not know what its original has pruned.
  const mayHavePruned = ({ isOwn, position, follows, takenMs }: SuccessorFile): boolean =>
    isOwn && position !== undefined ? follows === name : takenMs > lastGood.takenMs;
  const byName = new Map(files.map((file) => [file.name, file]));
  if (!byName.has(name)) return files.some(mayHavePruned) ? null : name;
  const chain = new Set([name]);
  for (const link of chain) {
    const file = byName.get(link);
    if (file === undefined) return link;
    chain.add(file.base ?? link);
  }
  return null;
}
