/** Starts the threads of the checker, which speak the protocol of `thread-task.ts`. */

import type { Worker } from "node:worker_threads";
import { startThreadBeside } from "../../base/os/start-thread.ts";

/**
 * Nearly all objects that the evaluation creates become garbage immediately. Some live for a few thousand lines, and a
 * small young generation would copy them again and again. One third of this size is one semi-space.
 */
const resourceLimits = { maxYoungGenerationSizeMb: 96 };

/** Starts a thread with the module `name` of this directory. */
export function startThread(name: string, workerData: unknown = null): Worker {
  return startThreadBeside(import.meta.url, name, { workerData, resourceLimits });
}
