/** What a daemon and the process that writes a backup for it tell each other. */

import { backupWriterLevel, catalogueLevel, largeBackupLevel } from "../machine/model/level.ts";
import type { Catalogue, CatalogueChange } from "../machine/model/disks/backup-catalogue.ts";
import type {
  BackupEffort,
  BackupFile,
  RunAuthor,
  ScheduleEncryption,
  ScheduleSettings,
} from "../machine/model/disks/schedule-record.ts";

/** The first line on stdin of the backup process. It contains keys, so it is not passed as an argument. */
export interface BackupJob {
  readonly schedule: string;
  readonly scheduleId: string;
  readonly settings: ScheduleSettings;
  readonly encryption?: ScheduleEncryption;
  /** The latest successful backup that a worker has reported. */
  readonly lastGood?: BackupFile;
  readonly catalogue?: Catalogue;
  /** Whether the schedule has written to its target before. */
  readonly isUsed: boolean;
  readonly dataDir: string;
  /** Key of the row of the backup. */
  readonly key: string;
  /** Null: the state of the cluster. */
  readonly vm: { readonly name: string; readonly uuid: string } | null;
  readonly runMs: number;
  readonly turn: number;
  /** The events of the job name this user. */
  readonly author?: RunAuthor;
  /** Level of the cluster. A daemon of 0.2.0 does not say it. */
  readonly level?: number;
}

export interface BackupOutcome {
  /** Absent: no backup was written. */
  readonly good?: BackupFile;
  /** Why there is no backup, or what has failed after it was written. */
  readonly failure?: string;
  /** What the user should know about a good backup. */
  readonly note?: string;
  readonly effort?: BackupEffort;
  readonly catalogue?: CatalogueChange;
  /** The name of the file whose test has failed. */
  readonly failedTest?: string;
}

/** Omits fields that the cluster's level does not support. Without `verifiedMs`, each backup reads the whole chain. */
export function reportable(whole: BackupOutcome, { level = 0 }: Pick<BackupJob, "level">): BackupOutcome {
  if (level >= catalogueLevel) return whole;
  const { catalogue: _catalogue, failedTest: _failedTest, ...outcome } = whole;
  if (level >= backupWriterLevel) return outcome;
  if (level >= largeBackupLevel) {
    if (outcome.good === undefined) return outcome;
    const { node: _, ...good } = outcome.good;
    return { ...outcome, good };
  }
  const { good, effort: _, ...rest } = outcome;
  return {
    ...rest,
    ...(good !== undefined && { good: { file: good.file, takenMs: good.takenMs, bytes: good.bytes } }),
  };
}
