/**
 * Finds the incomplete files that no later backup would remove: their VM was deleted or has left the schedule while
 * they were written. Another cluster may write into the same folder, and its files must stay.
 */

import type { DaemonSession } from "../session/daemon-session.ts";
import type { Remnant } from "./file-store.ts";
import { type FileName, headOf, parseFileName } from "./schedule-folder.ts";
import { type ScheduleFolder, SubjectFiles } from "./subject-files.ts";

export interface AbandonedFile extends Remnant {
  /** "" for the state of the cluster. */
  readonly vm: string;
  /** False if the file is recent and of unknown origin, so another cluster may still be writing it. */
  readonly isCertain: boolean;
}

/** An incomplete file of unknown origin counts as abandoned at this age. */
const longestWriteMs = 7 * 86_400_000;

/** `remnants` must be listed first, so that the backup of a new VM never looks abandoned. */
export async function abandonedAmong(
  remnants: readonly Remnant[],
  daemon: DaemonSession,
  schedule: string,
  folder: ScheduleFolder,
): Promise<readonly AbandonedFile[]> {
  const abandoned: AbandonedFile[] = [];
  for (const remnant of remnants) {
    const name = parseFileName(remnant.name);
    if (name === null || (await isScheduled(daemon, schedule, name))) continue;
    const origin = await originOf(remnant, name, folder);
    const isCertain = origin === "own" || Date.now() - name.takenMs > longestWriteMs;
    if (origin !== "foreign") abandoned.push({ ...remnant, vm: name.vm, isCertain });
  }
  return abandoned;
}

/** Returns whether the schedule still backs up this VM or the cluster state. If so, its next backup cleans up. */
async function isScheduled(daemon: DaemonSession, schedule: string, { vm, tag }: FileName): Promise<boolean> {
  const request = { read: { consistent: true }, prefix: `${schedule}/${vm === "" ? "cluster" : tag}` };
  return (await daemon.read((client, options) => client.cluster.listBackups(request, options))).backups.length > 0;
}

/**
 * Returns whether this schedule began the incomplete file. If the header cannot be read (an upload to S3, or an empty
 * file), the newest complete backup of the same VM or cluster decides.
 */
async function originOf(
  { path }: Remnant,
  { vm, tag }: FileName,
  folder: ScheduleFolder,
): Promise<"own" | "foreign" | "unknown"> {
  const head = path === undefined ? null : await headOf(folder.store, path);
  if (head?.schedule !== undefined) return head.schedule.id === folder.scheduleId ? "own" : "foreign";
  const files = await new SubjectFiles(folder, { tag, isVm: vm !== "" }).read();
  const [newest] = files.filter(({ name, isArchived }) => parseFileName(name) !== null && isArchived !== true);
  return newest === undefined ? "unknown" : newest.isOwn ? "own" : "foreign";
}
