/** Tasks behave like async functions. */

import { expect, test } from "vitest";
import { promiseOf } from "../../../src/node/host/task-promise.ts";
import { wait, waitForAll, type Task } from "../../../src/shell/task.ts";

test("a task runs at once until it waits, then gets results and errors", async () => {
  const seen: unknown[] = [];
  function* task(): Task<string> {
    seen.push("begun");
    seen.push(yield* wait(Promise.resolve(1)));
    try {
      yield* wait(Promise.reject(new Error("no")));
    } catch (error) {
      seen.push(String(error));
    }
    return "end";
  }
  const result = promiseOf(task());
  expect(seen).toEqual(["begun"]);
  expect(await result).toBe("end");
  expect(seen).toEqual(["begun", 1, "Error: no"]);
});

test("an error that a task does not catch is its outcome", async () => {
  await expect(promiseOf(wait(Promise.reject(new Error("no"))))).rejects.toThrow("no");
});

test("waiting for all gives each outcome at its place, also if an early one is the last to end", async () => {
  const slow = new Promise((done) => setImmediate(done));
  const all = [slow, Promise.reject(new Error("no")), Promise.resolve()];
  expect(await promiseOf(waitForAll(all))).toEqual([true, false, true]);
  expect(await promiseOf(waitForAll([]))).toEqual([]);
});
