/** The clock of sessions. Tests pass one that does not wait. */

export interface Clock {
  /** Monotonic time in milliseconds. */
  now(): number;
  sleep(durationMs: number): Promise<void>;
}

export const realClock: Clock = {
  now: () => performance.now(),
  sleep: (durationMs) => new Promise((resolve) => setTimeout(resolve, durationMs)),
};
