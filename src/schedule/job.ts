/** What a daemon and the process that writes a backup for it tell each other. */

import type { BackupFile, ScheduleSettings } from "../machine/model/schedule-record.ts";

/** The first line on stdin of the process. It is no argument, because it contains the key of the target. */
export interface BackupJob {
  readonly schedule: string;
  readonly scheduleId: string;
  readonly settings: ScheduleSettings;
  /** Whether the schedule has written to its target before. */
  readonly isUsed: boolean;
  readonly dataDir: string;
  /** Key of the row of the backup. */
  readonly key: string;
  /** Null: the state of the cluster. */
  readonly vm: { readonly name: string; readonly uuid: string } | null;
  readonly runMs: number;
  readonly turn: number;
}

export interface BackupOutcome {
  /** Absent: no backup was written. */
  readonly good?: BackupFile;
  /** Why there is no backup, or what has failed after it was written. */
  readonly failure?: string;
  /** What the user should know about a good backup. */
  readonly note?: string;
}
