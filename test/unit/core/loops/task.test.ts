/** Tasks behave like async functions. */

import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { promiseOf } from "../../../../src/daemon/host/task-promise.ts";
import { all, any, tried, wait, waitForAll, type Task } from "../../../../src/core/loops/task.ts";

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
  const results = [slow, Promise.reject(new Error("no")), Promise.resolve()];
  expect(await promiseOf(waitForAll(results))).toEqual([true, false, true]);
  expect(await promiseOf(waitForAll([]))).toEqual([]);
});

const slowly = (value: number) => wait(new Promise<number>((done) => setImmediate(done, value)));
const failing = (error: Error) => wait<number>(Promise.reject(error));

test("`all` gives the results in the order of the tasks, or the first error", async () => {
  expect(await promiseOf(all([slowly(1), wait(Promise.resolve(2))]))).toEqual([1, 2]);
  expect(await promiseOf(all([]))).toEqual([]);
  const tasks = [slowly(1), failing(new Error("first")), failing(new Error("second"))];
  await expect(promiseOf(all(tasks))).rejects.toThrow("first");
});

test("`any` gives the first result, and fails only if all tasks do", async () => {
  expect(await promiseOf(any([failing(new Error("no")), slowly(1), slowly(2)]))).toBe(1);
  await expect(promiseOf(any([failing(new Error("first")), failing(new Error("last"))]))).rejects.toThrow("last");
});

test("`tried` ignores an error for users, but not a bug", async () => {
  expect(await promiseOf(tried(failing(new UserError("TIMEOUT", "late"))))).toBeUndefined();
  await expect(promiseOf(tried(failing(new Error("bug"))))).rejects.toThrow("bug");
});
