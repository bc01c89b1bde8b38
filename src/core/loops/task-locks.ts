/** Like `SerialQueues`, for tasks. */

import type { Task } from "./task.ts";

/** Runs one task at a time for each key. */
export class TaskLocks {
  /** The queued tasks by key. A key is present while one of its tasks runs. */
  readonly #waiting = new Map<string, (() => void)[]>();

  *run<Value>(key: string, task: Task<Value>): Task<Value> {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) this.#waiting.set(key, []);
    else yield (done) => void waiting.push(() => done(undefined));
    try {
      return yield* task;
    } finally {
      const next = this.#waiting.get(key)?.shift();
      if (next === undefined) this.#waiting.delete(key);
      else next();
    }
  }
}
