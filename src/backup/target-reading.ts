/** Lists and restores the files of one schedule on a worker, for a user whose machine does not reach the target. */

import { UserError } from "../base/errors.ts";
import type { DaemonSession } from "../client/session/daemon-session.ts";
import type { RestoreOrder, TargetFile, TargetOfSchedule } from "../schedule/target-task.ts";
import { isMissing } from "./file-store.ts";
import { restoreInPlace } from "./in-place-restore.ts";
import { parseFileName } from "./schedule-folder.ts";
import { openTarget } from "./schedule-target.ts";
import { VmArchive } from "./vm-archive.ts";
import { restoreVm } from "./vm-restore.ts";
import { copyNotes } from "./copy-notes.ts";
import type { ProgressReport } from "../client/session/progress.ts";
import { ownText } from "../client/session/own-advice.ts";
import { failureText } from "./program-output.ts";
import type { ArchiveHead } from "./archive-format.ts";
import { withOwners } from "./file-owners.ts";

const folderOf = ({ schedule, settings }: TargetOfSchedule): string => `${settings.to}/${schedule}`;

export async function listTarget(
  target: TargetOfSchedule,
  presentTags?: readonly string[],
): Promise<readonly TargetFile[]> {
  const folder = folderOf(target);
  const store = await openTarget(target);
  const entries = await store.list(folder).catch((error: unknown) => {
    if (!isMissing(error) || target.settings.s3 !== undefined) throw error;
    // A local folder exists only on the workers that have written to it.
    if (!target.isUsed || target.settings.local) return [];
    throw new UserError("NOT_FOUND", `the folder ${folder} is not there`, { next: "Mount its share on this worker." });
  });
  const files = entries.flatMap(({ name: file, bytes, isFolder }) => {
    const parsed = isFolder ? null : parseFileName(file);
    return parsed === null ? [] : [{ ...parsed, file, bytes }];
  });
  return presentTags === undefined ? files : withOwners(store, folder, files, new Set(presentTags));
}

export interface RestoreParts {
  readonly daemon: DaemonSession;
  readonly progress: ProgressReport;
  /** Is called before the first change, and throws if the user may not restore this VM. */
  readonly permit: (head: ArchiveHead) => Promise<void>;
}

/** Returns what the user should know about the result. */
export async function restoreFromTarget(
  target: TargetOfSchedule,
  order: RestoreOrder,
  parts: RestoreParts,
): Promise<readonly string[]> {
  const { file, name, start } = order;
  // Such a name has no slash, so the file is in the folder.
  if (!parseFileName(file)?.vm)
    throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(file.slice(0, 120))} is not the backup of a VM`, {
      next: `Give the name of a file from the list of schedule ${target.schedule}, without its folder.`,
    });
  const archive = await VmArchive.open(`${folderOf(target)}/${file}`, await openTarget(target));
  try {
    if (order.inPlace) return await replaceDisks(archive, order, parts);
    await parts.permit(archive.head);
    const copied = await restoreVm(parts.daemon, archive, { name, node: "", start }, parts.progress);
    return copyNotes(copied).map((note) => ownText(note));
  } finally {
    await archive.close();
  }
}

async function replaceDisks(archive: VmArchive, { name, start }: RestoreOrder, parts: RestoreParts) {
  const { daemon, permit, progress } = parts;
  const { former, notes } = await restoreInPlace(daemon, archive, name, () => permit(archive.head), progress);
  const all = [...notes, `the former content of its disks is in snapshot ${former}`];
  if (!start) return all;
  return daemon
    .write((asked, request, options) => asked.vm.start({ request, name }, options))
    .then(
      () => all,
      (error: unknown) => [...all, `it was not started: ${failureText(error)}`],
    );
}
