/**
 * Limits the number of VMs that may move within a minute (row W9). If many workers appear to fail at once, the cause
 * may be the leader itself.
 */

const minuteMs = 60_000;

export class Pace {
  readonly #perMinute: number;
  #moves: number[] = [];

  constructor(perMinute: number) {
    this.#perMinute = perMinute;
  }

  /** Returns how many moves are allowed now. */
  left(nowMs: number): number {
    this.#moves = this.#moves.filter((ms) => nowMs - ms < minuteMs);
    return Math.max(0, this.#perMinute - this.#moves.length);
  }

  /** Returns as many of `moves` as are allowed now. Each of them counts as made. */
  allow<T>(moves: readonly T[], nowMs: number): readonly T[] {
    const allowed = moves.slice(0, this.left(nowMs));
    for (let at = 0; at < allowed.length; at += 1) this.#moves.push(nowMs);
    return allowed;
  }
}
