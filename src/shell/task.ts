/**
 * Work of several steps that waits in between. A task is written like an async function, with `yield* wait(...)` for
 * `await`. Unlike such a function, it does not need the event loop of Node.js, so the simulator can run it.
 */

import type { Pending } from "./ports.ts";

type Wait = (done: (value: unknown) => void, failed: (error: unknown) => void) => void;

export type Task<Value> = Generator<Wait, Value, unknown>;

/** Returns the result, or throws its error. */
export function* wait<Value>(pending: Pending<Value>): Task<Value> {
  return (yield (done, failed) => void pending.then(done, failed)) as Value;
}

/** Waits for all outcomes. Returns for each whether it is a success. */
export function* waitForAll(all: readonly Pending<unknown>[]): Task<readonly boolean[]> {
  return (yield* outcomesOf(all)).map((outcome) => outcome !== null);
}

/** Waits for all outcomes. Returns each result, or undefined for a failure. */
export function* resultsOf<Value>(all: readonly Pending<Value>[]): Task<readonly (Value | undefined)[]> {
  return (yield* outcomesOf(all)).map((outcome) => outcome?.value);
}

function* outcomesOf<Value>(all: readonly Pending<Value>[]): Task<readonly ({ readonly value: Value } | null)[]> {
  const outcomes: ({ readonly value: Value } | null)[] = all.map(() => null);
  let left = all.length;
  if (left === 0) return outcomes;
  yield (done) => {
    const note = (at: number, outcome: (typeof outcomes)[number]): void => {
      outcomes[at] = outcome;
      if (--left === 0) done(undefined);
    };
    for (const [at, pending] of all.entries())
      pending.then(
        (value) => note(at, { value }),
        () => note(at, null),
      );
  };
  return outcomes;
}

/** Runs a task until it waits for the first time, and continues it whenever a result has come. */
export function run<Value>(task: Task<Value>, done: (value: Value) => void, failed: (error: unknown) => void): void {
  const advance = (resume: () => IteratorResult<Wait, Value>): void => {
    let step: IteratorResult<Wait, Value>;
    try {
      step = resume();
    } catch (error) {
      return failed(error);
    }
    if (step.done === true) return done(step.value);
    step.value(
      (value) => advance(() => task.next(value)),
      (error) => advance(() => task.throw(error)),
    );
  };
  advance(() => task.next());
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
