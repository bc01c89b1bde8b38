/** Exponential backoff: the pause after a failure grows with each further one, up to a limit. */

export interface Backoff {
  readonly firstMs: number;
  readonly lastMs: number;
  /** Default: 2. */
  readonly factor?: number;
}

/** Returns the length of the next pause after `earlierPauses` pauses. */
export function backoffMs({ firstMs, lastMs, factor = 2 }: Backoff, earlierPauses: number): number {
  return Math.min(lastMs, firstMs * factor ** Math.min(earlierPauses, 32));
}

/** Returns the pause that follows one of `pauseMs`. */
export function nextBackoffMs(backoff: Backoff, pauseMs: number): number {
  return backoffMs({ ...backoff, firstMs: pauseMs }, 1);
}

interface Pause {
  readonly ms: number;
  readonly untilMs: number;
}

/** A separate backoff for each refused command, because every refused retry adds a log entry. */
export class GrowingPauses {
  readonly #backoff: Backoff;
  readonly #memoryMs: number;
  /** By the key of the command. */
  readonly #pauses = new Map<string, Pause>();
  #cleanAtMs = 0;

  /** A refusal doubles the former pause unless that ended more than `memoryMs` ago. */
  constructor(firstMs: number, lastMs: number, memoryMs = lastMs) {
    this.#memoryMs = memoryMs;
    this.#backoff = { firstMs, lastMs };
  }

  /** Begins a pause after a refusal, and returns its length. */
  begin(key: string, nowMs: number): number {
    this.#clean(nowMs);
    const former = this.#pauses.get(key);
    const ms =
      former === undefined || this.#isOld(former, nowMs)
        ? this.#backoff.firstMs
        : nextBackoffMs(this.#backoff, former.ms);
    this.#pauses.set(key, { ms, untilMs: nowMs + ms });
    return ms;
  }

  /** Begins a pause of a given length, after a refusal that is known to last. */
  pauseFor(key: string, nowMs: number, ms: number): void {
    this.#clean(nowMs);
    this.#pauses.set(key, { ms, untilMs: nowMs + ms });
  }

  isPaused(key: string, nowMs: number): boolean {
    return nowMs < (this.#pauses.get(key)?.untilMs ?? -Infinity);
  }

  #clean(nowMs: number): void {
    if (nowMs < this.#cleanAtMs) return;
    this.#cleanAtMs = nowMs + this.#backoff.lastMs;
    for (const [key, pause] of this.#pauses) if (this.#isOld(pause, nowMs)) this.#pauses.delete(key);
  }

  #isOld({ untilMs }: Pause, nowMs: number): boolean {
    return nowMs > untilMs + this.#memoryMs;
  }
}
