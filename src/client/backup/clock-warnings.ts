/** Tells the user of a restore or a list that the dates of backups show a wrong clock. */

import { counted } from "../../base/counted.ts";
import { timeIn } from "../backups/schedule-values.ts";
import { backdatedFiles, type DatedFile, isFromFuture } from "../../core/retention/backup-order.ts";
import type { ListedBackup } from "./backup-search.ts";

export function futureWarnings(files: readonly ListedBackup[], nowMs: number): readonly string[] {
  const future = files.filter((file) => isFromFuture(file, nowMs));
  const [first] = future;
  if (first === undefined) return [];
  const which = `${counted(future.length, "backup")} ${future.length === 1 ? "is" : "are"}`;
  const own = `the clock of this machine, which shows ${timeIn(first.zone, nowMs)} in ${first.zone}`;
  return [`warning: ${which} dated in the future. Either ${own}, is behind, or that of a worker was ahead`];
}

/** `siblings` are all files of the subject of `chosen`. */
export function clockWarnings(
  chosen: ListedBackup,
  siblings: readonly (ListedBackup & DatedFile)[],
  nowMs: number,
): readonly string[] {
  const isBackdated = [...backdatedFiles(siblings, nowMs)].some(({ file }) => file === chosen.file);
  const backdated = "warning: this backup was written after one with a later date, so the clock of a worker was wrong";
  return [...futureWarnings(siblings, nowMs), ...(isBackdated ? [backdated] : [])];
}
