/** Spreads data over time, so that it does not exceed a rate. Senders are served in the order in which they ask. */

export class SendSchedule {
  readonly #creditMs: number;
  /** The time until which the rate is used up. */
  #usedUntilMs = -Infinity;

  /** `creditMs`: the idle time that may be made up for. It covers late timers, and the work between two portions. */
  constructor(creditMs: number) {
    this.#creditMs = creditMs;
  }

  /** Reserves time for `bytes`. Returns how long the caller must wait before it sends them. */
  reserve(bytes: number, bytesPerSecond: number, nowMs: number): number {
    this.#usedUntilMs = Math.max(this.#usedUntilMs, nowMs - this.#creditMs) + (1_000 * bytes) / bytesPerSecond;
    return Math.max(0, this.#usedUntilMs - nowMs);
  }
}
