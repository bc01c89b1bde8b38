/** Queue of asynchronous jobs. */

import { SerialQueue } from "../base/serial-queue.ts";

/**
 * Runs one job at a time, in order. After the first error no further job starts, in this lane or in any other that
 * shares its `Fate`: the disk may have lost data that it had accepted.
 */
export class Lane {
  readonly #fate: Fate;
  readonly #queue = new SerialQueue();

  constructor(fate: Fate) {
    this.#fate = fate;
  }

  /** Runs `job` after all earlier ones have ended. `doing` describes it in the error. */
  run<T>(doing: string, job: () => Promise<T>): Promise<T> {
    return this.#queue.run(async () => {
      if (this.#fate.failure !== undefined) throw this.#fate.failure;
      try {
        return await job();
      } catch (error) {
        throw this.#fate.fail(doing, error);
      }
    });
  }

  /** Resolves when all jobs have ended, successfully or not. */
  settled(): Promise<void> {
    return this.#queue.settled();
  }
}

/** Error state that several lanes share. The first error is final. */
export class Fate {
  failure: unknown;
  readonly #explain: (doing: string, error: unknown) => unknown;

  /** `explain` creates the error for users. */
  constructor(explain: (doing: string, error: unknown) => unknown) {
    this.#explain = explain;
  }

  /** Records an error, and returns the first one that was recorded. */
  fail(doing: string, error: unknown): unknown {
    this.failure ??= this.#explain(doing, error);
    return this.failure;
  }
}
