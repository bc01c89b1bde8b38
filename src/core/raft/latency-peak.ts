/** The duration of the slowest recent write to a disk. It rises at once, and falls as faster writes follow. */

export interface LatencyPeak {
  readonly ms: number;
  /** When the latest write ended. */
  readonly atMs: number;
}

export const noLatency: LatencyPeak = { ms: 0, atMs: 0 };

const halfLifeMs = 10_000;
/** Longer writes are capped: they indicate a stall or a frozen process, and do not predict the next write. */
const longestWriteMs = 2_500;

/**
 * Returns the peak after a write of `writeMs` that ends now. One write halves the peak at most, so an idle node does
 * not forget that its disk is slow.
 */
export function withWrite(peak: LatencyPeak, writeMs: number, nowMs: number): LatencyPeak {
  const halvings = Math.min(1, (nowMs - peak.atMs) / halfLifeMs);
  return { ms: Math.max(Math.min(writeMs, longestWriteMs), peak.ms * 0.5 ** halvings), atMs: nowMs };
}
