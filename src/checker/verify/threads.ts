/** Checks runs, and groups of one run, in several threads. */

import type { Worker } from "node:worker_threads";
import { type ErrorCode, type ErrorDetails, UserError } from "../../base/errors.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import { groupsAhead, hasPeriod, type TraceRun } from "../../trace/reading/trace-files.ts";
import { startThread } from "./start-thread.ts";
import { firstOf, type RunVerdict } from "./sum.ts";
import type { Verdict } from "./verdict.ts";
import type { RunCheckOptions, Share, VerifyOptions } from "./check-options.ts";

/** A task for a thread. */
export interface ThreadTask {
  readonly run: TraceRun;
  readonly options: Omit<RunCheckOptions, "onProgress"> & { readonly allowTorn?: boolean };
}

/** Messages from a thread: any number of `progress`, then one of the others. */
export type ThreadAnswer =
  | { readonly kind: "progress"; readonly lines: number }
  | { readonly kind: "verdict"; readonly verdict: Verdict }
  | { readonly kind: "user-error"; readonly code: ErrorCode; readonly message: string; readonly place: ErrorDetails }
  | { readonly kind: "error"; readonly error: Error };

/** Returns the verdicts in the order of `runs`. The threads end when the caller stops the iteration. */
export async function* checkInThreads(runs: readonly TraceRun[], options: VerifyOptions): AsyncGenerator<RunVerdict> {
  const { jobs = 1 } = options;
  const cases = runs.map((run) => ({ run, shares: sharesOf(run, runs.length, jobs, options) }));
  const pool = new Pool(
    Math.min(
      jobs,
      cases.reduce((total, { shares }) => total + shares.length, 0),
    ),
    options,
  );
  try {
    const asked = cases.map(({ run, shares }) => ({
      run,
      verdicts: Promise.all(shares.map((share) => pool.check(run, share))),
    }));
    for (const { verdicts } of asked) verdicts.catch(reportedElsewhere);
    for (const { run, verdicts } of asked) {
      const shares = await verdicts;
      // A gap found in one group affects all groups and the check of shards, so check the run again undivided.
      const mustRepeat = shares.length > 1 && shares.some(({ gaps }) => gaps !== undefined);
      yield { run: run.root, verdict: mustRepeat ? await pool.check(run, undefined) : firstOf(shares) };
    }
  } finally {
    await pool.close();
  }
}

/** Whether there is work for a second thread. A single one would only add the time of its start. */
export function isDivisible(runs: readonly TraceRun[], options: VerifyOptions): boolean {
  return runs.length > 1 || runs.some((run) => sharesOf(run, 1, options.jobs ?? 1, options).length > 1);
}

/** Divides a run into shares if there are more threads than runs and the run has several groups. */
function sharesOf(run: TraceRun, runs: number, jobs: number, { group }: VerifyOptions): readonly (Share | undefined)[] {
  const spare = Math.floor(jobs / runs);
  // A checkpoint has the states of all groups, and cannot be divided.
  if (spare < 2 || group !== undefined || hasPeriod(run)) return [undefined];
  const of = Math.min(spare, groupsAhead(run).size);
  return of < 2 ? [undefined] : Array.from({ length: of }, (_, part) => ({ part, of }));
}

interface Waiting {
  readonly task: ThreadTask;
  readonly resolve: (verdict: Verdict) => void;
  readonly reject: (error: Error) => void;
}

/** Threads that take tasks in order. A thread that has failed takes no further task. */
class Pool {
  readonly #options: VerifyOptions;
  readonly #idle: Worker[] = [];
  readonly #all: Worker[] = [];
  readonly #waiting: Waiting[] = [];
  readonly #lines = new Map<Worker, number>();
  readonly #startedMs = performance.now();
  /** Functions that end the tasks in progress with an error. */
  readonly #running = new Map<Worker, (error: Error) => void>();
  readonly #stop = (): void => {
    const reason = this.#options.signal?.reason as Error;
    for (const fail of this.#running.values()) fail(reason);
    for (const { reject } of this.#waiting.splice(0)) reject(reason);
  };
  #done = 0;

  constructor(size: number, options: VerifyOptions) {
    this.#options = options;
    options.signal?.addEventListener("abort", this.#stop, { once: true });
    for (let n = 0; n < size; n++) {
      const worker = startThread("check-thread");
      this.#all.push(worker);
      this.#idle.push(worker);
    }
  }

  check(run: TraceRun, share: Share | undefined): Promise<Verdict> {
    const { specDirectory, module, group, bound, states, allowTorn, lost, interpret, fromStart } = this.#options;
    const options = { specDirectory, module, group, bound, states, allowTorn, lost, interpret, fromStart, share };
    const task = {
      run,
      options: Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)),
    } as unknown as ThreadTask;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ task, resolve, reject });
      this.#begin();
    });
  }

  async close(): Promise<void> {
    this.#options.signal?.removeEventListener("abort", this.#stop);
    this.#waiting.length = 0;
    await Promise.all(this.#all.map((worker) => worker.terminate()));
  }

  #begin(): void {
    const worker = this.#idle.pop();
    const next = worker === undefined ? undefined : this.#waiting.shift();
    if (worker === undefined || next === undefined) {
      if (worker !== undefined) this.#idle.push(worker);
      return;
    }
    const settle = (act: () => void): void => {
      worker.off("error", fail).off("exit", ended).off("message", receive);
      this.#lines.delete(worker);
      this.#running.delete(worker);
      act();
    };
    const fail = (error: Error): void => settle(() => next.reject(error));
    const ended = (code: number): void => fail(new Error(`a checking thread ended with ${code}`));
    const receive = (answer: ThreadAnswer): void => {
      if (answer.kind === "progress") {
        this.#lines.set(worker, answer.lines);
        this.#reportProgress(fail);
        return;
      }
      settle(() => {
        if (answer.kind === "verdict") {
          this.#done += answer.verdict.lines;
          next.resolve(answer.verdict);
        } else
          next.reject(
            answer.kind === "error" ? answer.error : new UserError(answer.code, answer.message, answer.place),
          );
      });
      this.#idle.push(worker);
      this.#begin();
    };
    this.#running.set(worker, fail);
    worker.on("error", fail).on("exit", ended).on("message", receive);
    // The rule is about windows. A message to a thread has no target origin.
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    worker.postMessage(next.task);
  }

  /** Calls `onProgress`. If it throws, the check ends with that error. */
  #reportProgress(fail: (error: Error) => void): void {
    const lines = [...this.#lines.values()].reduce((total, count) => total + count, this.#done);
    try {
      this.#options.onProgress?.({ lines, seconds: (performance.now() - this.#startedMs) / 1000 });
    } catch (error) {
      fail(error as Error);
    }
  }
}
