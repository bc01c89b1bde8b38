import type { Clock } from "../../../src/client/session/clock.ts";

/** A clock that advances only in `sleep`. */
export class FakeClock implements Clock {
  timeMs = 0;
  readonly sleeps: number[] = [];

  now(): number {
    return this.timeMs;
  }

  async sleep(durationMs: number): Promise<void> {
    this.sleeps.push(durationMs);
    this.timeMs += durationMs;
  }
}
