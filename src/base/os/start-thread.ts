/** Starts threads that can be ended at any moment, by `terminate` or with the process. */

import { getEnvironmentData, setEnvironmentData, Worker, type WorkerOptions } from "node:worker_threads";

import { moduleBeside } from "./module-beside.ts";

/** Indexes of the two flags that a thread shares with its parent. */
const isBusy = 0;
const isEnding = 1;
/** Limits the wait for `isBusy`, which a thread that has run out of memory never clears. */
const longestWaitMs = 10_000;
/** Undefined in the main thread. */
const ownFlags = getEnvironmentData("flags") as Int32Array | undefined;
const running = new Set<Int32Array>();

/**
 * Does short work during which this thread is not ended. Calls of zlib need that: Node.js 20 aborts the whole process
 * if a thread ends while it sets up a compression.
 */
export function uninterrupted<Result>(work: () => Result): Result {
  if (ownFlags === undefined) return work();
  Atomics.store(ownFlags, isBusy, 1);
  try {
    if (Atomics.load(ownFlags, isEnding) === 0) return work();
  } finally {
    Atomics.store(ownFlags, isBusy, 0);
    Atomics.notify(ownFlags, isBusy);
  }
  for (;;) Atomics.wait(ownFlags, isEnding, 1);
}

/** Waits for the uninterrupted work of a thread, and lets it begin no more. */
function prepareEnd(flags: Int32Array): void {
  if (!running.delete(flags)) return;
  Atomics.store(flags, isEnding, 1);
  Atomics.wait(flags, isBusy, 1, longestWaitMs);
}

const prepareExit = (): void => running.forEach(prepareEnd);

/**
 * Starts a thread with the module `name` in the directory of the calling module, whose `import.meta.url` is `beside`.
 */
export function startThreadBeside(beside: string, name: string, options: WorkerOptions): Worker {
  const flags = new Int32Array(new SharedArrayBuffer(8));
  setEnvironmentData("flags", flags);
  let thread: Worker;
  try {
    thread = new Worker(moduleBeside(beside, name), options).once("exit", () => running.delete(flags));
  } finally {
    // Another bundle may load this module later in the same thread.
    setEnvironmentData("flags", ownFlags);
  }
  running.add(flags);
  process.off("exit", prepareExit).on("exit", prepareExit);
  const terminate = thread.terminate.bind(thread);
  thread.terminate = () => (prepareEnd(flags), terminate());
  return thread;
}
