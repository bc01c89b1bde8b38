/**
 * Measures how much data may be on its way to another node without a long queue. QEMU sends a resync itself, with a
 * window that is fixed for each job, so the window must be known before the first byte.
 */

import { targetDelayMs } from "./send-window.ts";

/** The smallest unit that QEMU copies. */
const leastBytes = 64 * 1024;
/** The first attempts may wait for a new connection, for the slow start of TCP, or for a busy machine. */
const attempts = 3;

export interface BurstSize {
  readonly bytes: number;
  /** False if the link could take more than the caller has asked for. */
  readonly fillsLink: boolean;
}

/**
 * Doubles a burst until it takes too long, or reaches `mostBytes`. `timeBurst` sends a burst, and returns the
 * milliseconds until it is acknowledged. A burst may take one round trip for the latency, another one to pass the
 * slowest link, and `targetDelayMs`.
 */
export async function measureBurstSize(
  timeBurst: (bytes: number) => Promise<number>,
  mostBytes: number,
): Promise<BurstSize> {
  let roundTripMs = Infinity;
  for (let attempt = 0; attempt < attempts; attempt += 1) roundTripMs = Math.min(roundTripMs, await timeBurst(0));
  const passes = async (bytes: number): Promise<boolean> => {
    for (let attempt = 0; attempt < attempts; attempt += 1)
      if ((await timeBurst(bytes)) <= 2 * roundTripMs + targetDelayMs) return true;
    return false;
  };
  // Start below `leastBytes`, so that no burst fills the queue of a very slow link.
  for (let bytes = leastBytes / 2; bytes <= Math.max(leastBytes, mostBytes); bytes *= 2)
    if (!(await passes(bytes))) return { bytes: Math.max(leastBytes, bytes / 2), fillsLink: true };
  return unmeasuredBurstSize(mostBytes);
}

/** The result for a link that is not the limit. */
export function unmeasuredBurstSize(mostBytes: number): BurstSize {
  return { bytes: 2 ** Math.floor(Math.log2(Math.max(leastBytes, mostBytes))), fillsLink: false };
}
