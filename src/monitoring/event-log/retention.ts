/** Decides which files of the event log to delete. The oldest come first, so a deletion never leaves a hole. */

import type { Deletion } from "./notes.ts";
import type { Segment } from "./segment.ts";

export interface Retention {
  /** Events before this time have expired. */
  readonly sinceMs: number;
  readonly budgetBytes: number;
}

/** Returns the deletion that is due, or null. `files` are in order. */
export function dueDeletion(
  files: readonly (Segment & { readonly bytes: number })[],
  { sinceMs, budgetBytes }: Retention,
): Deletion | null {
  let bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  let due: Deletion | null = null;
  let toMs = 0;
  for (const file of files) {
    const hasExpired = file.toMs < sinceMs;
    if (!hasExpired && bytes <= budgetBytes) break;
    bytes -= file.bytes;
    // A file without events is deleted only together with a later one.
    if (file.toMs === 0) continue;
    toMs = Math.max(toMs, file.toMs);
    due = { reason: hasExpired ? "expired" : "budget", upTo: file.upTo, toMs, budgetBytes };
  }
  return due;
}

/** Returns false if the limits have grown since the deletion, or the clock was wrong. The gap is then refilled. */
export function isStillDue(deletion: Deletion, { sinceMs, budgetBytes }: Retention): boolean {
  return deletion.toMs < sinceMs || (deletion.reason === "budget" && budgetBytes <= deletion.budgetBytes);
}
