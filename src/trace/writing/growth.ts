/** Estimates how fast the traces of a node grow, to tell how long their budget lasts. */

export interface SizedFile {
  readonly bytes: number;
  readonly isCompressed: boolean;
  /** For a closed file, about the time when it was closed. */
  readonly changedMs: number;
}

const dayMs = 86_400_000;
const weekMs = 7 * dayMs;
/** Compression leaves about this share of a file. */
const compressedShare = 1 / 20;

/**
 * Returns the compressed bytes that a day adds, by the `files` of the last week; the oldest comes first. Null if they
 * cover less than a day, because a busy hour says nothing about a year, unless they fill half of the budget even so.
 */
export function bytesPerDay(files: readonly SizedFile[], nowMs: number, budgetBytes: number): number | null {
  const lastOld = files.findLastIndex(({ changedMs }) => changedMs <= nowMs - weekMs);
  // Only the end of a file has a time, so the first one only marks the beginning of the second.
  const [first, ...later] = files.slice(Math.max(0, lastOld));
  const spanMs = nowMs - (first?.changedMs ?? nowMs);
  const bytes = later.reduce((sum, file) => sum + file.bytes * (file.isCompressed ? 1 : compressedShare), 0);
  if (spanMs <= 0 || (spanMs < dayMs && bytes < budgetBytes / 2)) return null;
  return Math.round((bytes * dayMs) / spanMs);
}
