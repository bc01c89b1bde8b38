/**
 * Work of several steps that waits in between. A task is written like an async function, with `yield* wait(...)` for
 * `await`. Unlike such a function, it does not need the event loop of Node.js, so the simulator can run it.
 */

import { UserError } from "../../base/errors.ts";
import type { Pending } from "./ports.ts";

type Wait = Pending<unknown> | ((done: (value: unknown) => void, failed: (error: unknown) => void) => void);

export type Task<Value> = Generator<Wait, Value, unknown>;

/** Returns the result, or throws its error. */
export function* wait<Value>(pending: Pending<Value>): Task<Value> {
  return (yield pending) as Value;
}

/** Waits for all outcomes. Returns for each whether it is a success. */
export function* waitForAll(results: readonly Pending<unknown>[]): Task<readonly boolean[]> {
  return (yield* outcomesOf(results)).map((outcome) => outcome !== null);
}

/** Waits for all outcomes. Returns each result, or undefined for a failure. */
export function* resultsOf<Value>(results: readonly Pending<Value>[]): Task<readonly (Value | undefined)[]> {
  return (yield* outcomesOf(results)).map((outcome) => outcome?.value);
}

function* outcomesOf<Value>(results: readonly Pending<Value>[]): Task<readonly ({ readonly value: Value } | null)[]> {
  const outcomes: ({ readonly value: Value } | null)[] = results.map(() => null);
  let left = results.length;
  if (left === 0) return outcomes;
  yield (done) => {
    const note = (at: number, outcome: (typeof outcomes)[number]): void => {
      outcomes[at] = outcome;
      if (--left === 0) done(undefined);
    };
    for (const [at, pending] of results.entries())
      pending.then(
        (value) => note(at, { value }),
        () => note(at, null),
      );
  };
  return outcomes;
}

/** Runs the tasks at the same time. Returns all results, or throws the first error. */
export function* all<Value>(tasks: readonly Task<Value>[]): Task<readonly Value[]> {
  const values: Value[] = [];
  let left = tasks.length;
  if (left === 0) return values;
  yield (done, failed) => {
    const fail = (error: unknown): void => {
      if (left < 0) return;
      left = -1;
      failed(error);
    };
    for (const [at, task] of tasks.entries()) {
      const note = (value: Value): void => {
        values[at] = value;
        if (--left === 0) done(undefined);
      };
      run(task, note, fail);
    }
  };
  return values;
}

/** Runs one or more tasks at the same time. Returns the first result, or throws the last error if all fail. */
export function* any<Value>(tasks: readonly Task<Value>[]): Task<Value> {
  let left = tasks.length;
  return (yield (done, failed) => {
    const succeed = (value: Value): void => {
      if (left < 0) return;
      left = -1;
      done(value);
    };
    for (const task of tasks) run(task, succeed, (error) => void (--left === 0 && failed(error)));
  }) as Value;
}

/** Returns undefined if the task fails with a `UserError`. */
export function* tried<Value>(task: Task<Value>): Task<Value | undefined> {
  try {
    return yield* task;
  } catch (error) {
    if (error instanceof UserError) return undefined;
    throw error;
  }
}

/** Runs a task until it waits for the first time, and continues it whenever a result has come. */
export function run<Value>(task: Task<Value>, done: (value: Value) => void, failed: (error: unknown) => void): void {
  // Each request about keys is a task, so a step allocates no function.
  const advance = (result: unknown, isError = false): void => {
    let step: IteratorResult<Wait, Value>;
    try {
      step = isError ? task.throw(result) : task.next(result);
    } catch (error) {
      return failed(error);
    }
    if (step.done === true) done(step.value);
    else if (typeof step.value === "function") step.value(resume, abort);
    else step.value.then(resume, abort);
  };
  const resume = (value: unknown): void => advance(value);
  const abort = (error: unknown): void => advance(error, true);
  advance(undefined);
}

/** Starts a task in the background. If it throws, that is a bug, so the error is not caught. */
export function spawn(task: Task<void>): void {
  run(
    task,
    () => {},
    (error) => {
      throw error;
    },
  );
}
