/** Whether the file systems of a guest were frozen when a point-in-time view of its volume was taken. */

export interface Freeze {
  readonly frozen: boolean;
  /** Why the file systems were not frozen, for people; empty if they were or if there are none. */
  readonly warning: string;
}

/** Describes the result; `problem` is null if the file systems were frozen. */
export function freezeResult(problem: string | null): Freeze {
  if (problem === null) return { frozen: true, warning: "" };
  const warning = `its file systems could not be frozen (${problem}), so the backup is like a disk after a power failure`;
  return { frozen: false, warning };
}
