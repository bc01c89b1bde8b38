/** Measures the writes of the log, and decides when one has stalled. */

import { noLatency, withWrite } from "../raft/latency-peak.ts";

export interface StallBound {
  /** If a write takes longer, this node gives up leadership. */
  readonly diskStallMs: number;
  /** Returns the duration of the leases of workers. If present, the stall limit grows with the latency of the disk. */
  readonly leaseMs?: (() => number) | undefined;
}

/** On a slow disk, a write may take this many times as long as the slowest recent one. */
const slowdown = 5;
/** The stall limit grows up to this share of a lease. The rest is left for an election on slow disks, and a renewal. */
const leaseShare = 0.25;

export class DiskWatch {
  readonly #bound: StallBound;
  #peak = noLatency;
  #latestMs = [0, 0, 0];

  constructor(bound: StallBound) {
    this.#bound = bound;
  }

  add(writeMs: number, nowMs: number): void {
    this.#peak = withWrite(this.#peak, writeMs, nowMs);
    this.#latestMs.shift();
    this.#latestMs.push(writeMs);
  }

  /** Returns whether a write that began `writingMs` ago has stalled. */
  isStalled(writingMs: number): boolean {
    const { diskStallMs, leaseMs } = this.#bound;
    if (writingMs <= diskStallMs) return false;
    return leaseMs === undefined || writingMs > Math.min(this.#peak.ms * slowdown, leaseMs() * leaseShare);
  }

  /** Returns the median of the last three writes, or the age of the write in progress if that has stalled. */
  latencyMs(writingMs: number): number {
    const [, medianMs = 0] = this.#latestMs.toSorted((one, other) => one - other);
    return this.isStalled(writingMs) ? Math.max(writingMs, medianMs) : medianMs;
  }
}
