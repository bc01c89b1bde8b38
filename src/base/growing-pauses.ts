/** Exponential backoff for commands that are refused: each refusal is an entry of the log. */

interface Pause {
  readonly ms: number;
  readonly untilMs: number;
}

export class GrowingPauses {
  readonly #firstMs: number;
  readonly #lastMs: number;
  readonly #memoryMs: number;
  /** By the key of the command. */
  readonly #pauses = new Map<string, Pause>();
  #cleanAtMs = 0;

  /** A refusal doubles the former pause unless that ended more than `memoryMs` ago. */
  constructor(firstMs: number, lastMs: number, memoryMs = lastMs) {
    this.#memoryMs = memoryMs;
    this.#firstMs = firstMs;
    this.#lastMs = lastMs;
  }

  /** Begins a pause after a refusal, and returns its length. */
  begin(key: string, nowMs: number): number {
    this.#clean(nowMs);
    const former = this.#pauses.get(key);
    const ms =
      former === undefined || this.#isOld(former, nowMs) ? this.#firstMs : Math.min(2 * former.ms, this.#lastMs);
    this.#pauses.set(key, { ms, untilMs: nowMs + ms });
    return ms;
  }

  isPaused(key: string, nowMs: number): boolean {
    return nowMs < (this.#pauses.get(key)?.untilMs ?? -Infinity);
  }

  #clean(nowMs: number): void {
    if (nowMs < this.#cleanAtMs) return;
    this.#cleanAtMs = nowMs + this.#lastMs;
    for (const [key, pause] of this.#pauses) if (this.#isOld(pause, nowMs)) this.#pauses.delete(key);
  }

  #isOld({ untilMs }: Pause, nowMs: number): boolean {
    return nowMs > untilMs + this.#memoryMs;
  }
}
