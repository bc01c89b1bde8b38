/** Lets async functions of the daemon wait for tasks of the shells. */

import { run, type Task } from "../../core/loops/task.ts";

/** Starts a task, and returns its result. */
export function promiseOf<Value>(task: Task<Value>): Promise<Value> {
  return new Promise((resolve, reject) => run(task, resolve, reject));
}
