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
 * Returns the compressed bytes per day over the last week. `files` begins with the oldest. Returns null if they cover
 * less than a day, which is too short to extrapolate, unless they already fill half of the budget.
 */
export function bytesPerDay(files: readonly SizedFile[], nowMs: number, budgetBytes: number): number | null {
  const lastOld = files.findLastIndex(({ changedMs }) => changedMs <= nowMs - weekMs);
  // A file has only the time of its end, so the first file serves only as the start of the measured span.
  const [first, ...later] = files.slice(Math.max(0, lastOld));
  const spanMs = nowMs - (first?.changedMs ?? nowMs);
  const bytes = later.reduce((sum, file) => sum + file.bytes * (file.isCompressed ? 1 : compressedShare), 0);
  if (spanMs <= 0 || (spanMs < dayMs && bytes < budgetBytes / 2)) return null;
  return Math.round((bytes * dayMs) / spanMs);
}
