/** Asynchronous work that must not overlap, or only up to a limit. */

/** Runs one piece of work at a time, in the order of the calls. A failure reaches only its own caller. */
export class SerialQueue {
  #last: Promise<void> = Promise.resolve();

  run<T>(work: () => T | Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result.then(ignore, ignore);
    return result;
  }

  /** Acquires the queue like a lock, and returns the release function. For work that `run` cannot wrap: generators. */
  acquire(): Promise<() => void> {
    return new Promise((begin) => void this.run(() => new Promise<void>((end) => begin(end))));
  }

  /** Resolves when all work that is queued now has ended, successfully or not. */
  settled(): Promise<void> {
    return this.#last;
  }
}

/** One queue for each key. A key without work takes no memory. */
export class SerialQueues<Key> {
  readonly #queues = new Map<Key, SerialQueue>();

  run<T>(key: Key, work: () => T | Promise<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? new SerialQueue();
    this.#queues.set(key, queue);
    const result = queue.run(work);
    const settled = queue.settled();
    void settled.then(() => queue.settled() === settled && this.#queues.delete(key));
    return result;
  }

  /** The number of keys that have work. */
  get size(): number {
    return this.#queues.size;
  }
}

/** Calls `work` for all items, for some of them at a time. */
export async function inParallel<T>(
  items: Iterable<T>,
  atOnce: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const waiting = [...items].values();
  const worker = async (): Promise<void> => {
    for (const item of waiting) await work(item);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

function ignore(): void {}
