/** Lists and restores the files of one schedule on a worker, for a user whose machine does not reach the target. */

import { stat } from "node:fs/promises";
import { UserError } from "../../base/errors.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type {
  RestoreOrder,
  RestoreResult,
  TargetFile,
  TargetOfSchedule,
  TargetTask,
} from "../../core/retention/target-task.ts";
import { isMissing } from "./file-store.ts";
import { restoreInPlace } from "./in-place-restore.ts";
import { parseFileName } from "./schedule-folder.ts";
import { openTarget } from "./schedule-target.ts";
import { testForDaemon } from "./scheduled-test.ts";
import { VmArchive } from "./vm-archive.ts";
import { restoreVm } from "./vm-restore.ts";
import { copyNotes } from "./copy-notes.ts";
import type { ProgressReport } from "../session/progress.ts";
import { ownText } from "../session/own-advice.ts";
import { failureText } from "./program-output.ts";
import type { ArchiveHead } from "./archive-format.ts";
import { withHeads } from "./file-heads.ts";
import { withOwners } from "./file-owners.ts";
import { formerContentNote } from "../snapshots/former-content.ts";
import { recover } from "../../base/os/expected-errors.ts";

const folderOf = ({ schedule, settings }: TargetOfSchedule): string => `${settings.to}/${schedule}`;

export async function listTarget(
  target: TargetOfSchedule,
  presentTags?: readonly string[],
  ordered?: TargetTask["ordered"],
): Promise<readonly TargetFile[]> {
  const folder = folderOf(target);
  const store = await openTarget(target);
  const entries = await store.list(folder).catch((error: unknown) => {
    if (!isMissing(error) || target.settings.s3 !== undefined) throw error;
    return refuseLostFolder(target).then(() => []);
  });
  const listed = entries.flatMap(({ name: file, bytes, isFolder }) => {
    const parsed = isFolder ? null : parseFileName(file);
    return parsed === null ? [] : [{ ...parsed, file, bytes }];
  });
  const wanted = listed.filter(({ vm, tag }) => vm !== "" && (vm === ordered?.vm || tag === ordered?.tag));
  const heads = await withHeads(wanted.map(({ file }) => ({ name: file, file: `${folder}/${file}`, store })));
  const orders = new Map(heads.map(({ name, base, position }) => [name, { base, position }]));
  const files = listed.map((one) => ({ ...one, ...orders.get(one.file) }));
  return presentTags === undefined ? files : withOwners(store, folder, files, new Set(presentTags));
}

/** Only the first backup creates the folder of a schedule. Before that, the target itself must be there. */
async function refuseLostFolder(target: TargetOfSchedule): Promise<void> {
  const { isUsed, settings } = target;
  if (!isUsed && (await stat(settings.to).catch(recover(null, "absent"))) !== null) return;
  throw new UserError("NOT_FOUND", `the folder ${isUsed ? folderOf(target) : settings.to} is not there`, {
    next: "Mount its share on this worker.",
  });
}

export interface RestoreParts {
  readonly daemon: DaemonSession;
  readonly progress: ProgressReport;
  /** Is called before the first change, and throws if the user may not restore this VM. */
  readonly permit: (head: ArchiveHead, wanted?: VmSpec) => Promise<void>;
}

export async function restoreFromTarget(
  target: TargetOfSchedule,
  order: RestoreOrder,
  parts: RestoreParts,
): Promise<RestoreResult> {
  const { daemon, permit, progress } = parts;
  const { name, start, team, wishes: { node = "", ...wishes } = {} } = order;
  // Such a name has no slash, so the file is in the folder.
  const { vm = "", takenMs = 0 } = parseFileName(order.file) ?? {};
  if (vm === "")
    throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(order.file.slice(0, 120))} is not the backup of a VM`, {
      next: `Give the name of a file from the list of schedule ${target.schedule}, without its folder.`,
    });
  const file = `${folderOf(target)}/${order.file}`;
  const store = await openTarget(target);
  if (order.isTest === true) {
    const tested = await testForDaemon(daemon, { vm, file, takenMs, store }, name, progress, {
      team,
      permit,
      progress,
    });
    return { notes: ["the copy was up, and is deleted"], upAfterMs: tested.upAfterMs };
  }
  const archive = await VmArchive.open(file, store);
  try {
    if (order.inPlace) return await replaceDisks(archive, order, parts);
    const options = { ...wishes, name, node, start, team, permit: (wanted: VmSpec) => permit(archive.head, wanted) };
    const copied = await restoreVm(daemon, archive, options, progress);
    return { notes: copyNotes(copied).map((note) => ownText(note)), leftOut: JSON.stringify(copied.leftOut) };
  } finally {
    await archive.close();
  }
}

async function replaceDisks(archive: VmArchive, order: RestoreOrder, parts: RestoreParts): Promise<RestoreResult> {
  const { daemon, permit, progress } = parts;
  const { name, start, team, expectedUuid } = order;
  const confirm = (): Promise<void> => permit(archive.head);
  const { former, notes } = await restoreInPlace(
    daemon,
    archive,
    name,
    confirm,
    progress,
    team !== undefined,
    expectedUuid,
  );
  const all = [...notes, formerContentNote(former)];
  if (!start) return { notes: all, former };
  return daemon
    .write((client, request, options) => client.vm.start({ request, name, expected: { uuid: expectedUuid } }, options))
    .then(
      () => ({ notes: all, former }),
      (error: unknown) => ({ notes: [...all, `it was not started: ${failureText(error)}`], former }),
    );
}
