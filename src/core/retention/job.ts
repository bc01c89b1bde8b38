/** What a daemon and the process that writes a backup for it tell each other. */

import { catalogueLevel } from "../state-machine/model/level.ts";
import type { Catalogue, CatalogueChange } from "../state-machine/model/disks/backup-catalogue.ts";
import type {
  BackupEffort,
  BackupFile,
  RunAuthor,
  ScheduleEncryption,
  ScheduleSettings,
} from "../state-machine/model/disks/schedule-record.ts";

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
  /** Level of the cluster. */
  readonly level: number;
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

/** Omits the fields that need level 10 if the cluster lacks it. */
export function reportable(whole: BackupOutcome, { level }: Pick<BackupJob, "level">): BackupOutcome {
  const { catalogue: _catalogue, failedTest: _failedTest, ...outcome } = whole;
  return level >= catalogueLevel ? whole : outcome;
}
