/** Decides whether a backup is of the project that has its project's name today. */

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

/** A file without an id stays with the name, unless the project is known to be younger than the file. */
export function isOfProject({ projectId, takenMs }: BackupOrigin, { id, createdMs }: PresentProject): boolean {
  return projectId === undefined ? takenMs >= createdMs : projectId === id;
}
