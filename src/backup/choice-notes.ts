/** Says which backup was chosen, and why it may not be the newest one. */

import { basename, dirname } from "node:path";
import type { BackupView } from "../transport/messages.generated.ts";
import { timeIn } from "../client/backups/schedule-values.ts";
import type { ListedBackup } from "./backup-search.ts";
import { tagOf } from "./schedule-folder.ts";

/** Says which backup a time has chosen. */
export function chosenLine({ file, zone, takenMs }: ListedBackup): string {
  return `taking the backup of ${timeIn(zone, takenMs)} in ${zone}: ${file}`;
}

/** Warns of a file that is newer than the last good backup of its schedule, which has reported a problem since. */
export function doubtLines(
  { file, tag, takenMs, zone }: ListedBackup,
  backups: readonly BackupView[],
): readonly string[] {
  const backup = backups.find(({ schedule, uuid }) => schedule === basename(dirname(file)) && tagOf(uuid) === tag);
  if (backup === undefined || backup.problem === "" || takenMs <= backup.takenMs) return [];
  return [
    `schedule ${backup.schedule} has not recorded this file as good: ${backup.why}`,
    ...(backup.file === "" ? [] : [`to take the last good backup, give --at ${timeIn(zone, backup.takenMs)}`]),
  ];
}
