/** Decides whether a backup belongs to the present project of its name, or to a deleted one with the same name. */

/** What a backup says about its project, besides the name. */
export interface BackupOrigin {
  /** Absent in a file that was written below level 8. */
  readonly projectId?: string | undefined;
  readonly takenMs: number;
}

export interface PresentProject {
  readonly id: string;
  /** 0: not known. */
  readonly createdMs: number;
}

/** A backup without a project id matches by name, unless the project is known to be newer than the backup. */
export function isOfProject({ projectId, takenMs }: BackupOrigin, { id, createdMs }: PresentProject): boolean {
  return projectId === undefined ? takenMs >= createdMs : projectId === id;
}
