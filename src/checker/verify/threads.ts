/** Checks runs, and groups of one run, in several threads. */

import type { Worker } from "node:worker_threads";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import { groupsAhead, hasPeriod, type TraceRun } from "../../trace/reading/trace-files.ts";
import { runTask } from "../../base/os/thread-task.ts";
import { startThread } from "./start-thread.ts";
import { firstOf, type RunVerdict } from "./sum.ts";
import type { Verdict } from "./verdict.ts";
import type { RunCheckOptions, Share, VerifyOptions } from "./check-options.ts";

/** A task for a thread. */
export interface ThreadTask {
  readonly run: TraceRun;
  readonly options: Omit<RunCheckOptions, "onProgress"> & { readonly allowTorn?: boolean };
}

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

/** Threads that take tasks in order. After a failure, the caller closes the pool. */
class Pool {
  readonly #options: VerifyOptions;
  readonly #idle: Worker[] = [];
  readonly #all: Worker[] = [];
  readonly #waiting: Waiting[] = [];
  readonly #lines = new Map<Worker, number>();
  readonly #startedMs = performance.now();
  readonly #stop = (): void => {
    for (const { reject } of this.#waiting.splice(0)) reject(this.#options.signal?.reason as Error);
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
    const worker = this.#waiting.length > 0 ? this.#idle.pop() : undefined;
    const next = worker && this.#waiting.shift();
    if (worker !== undefined && next !== undefined) this.#run(worker, next.task).then(next.resolve, next.reject);
  }

  async #run(worker: Worker, task: ThreadTask): Promise<Verdict> {
    const { onProgress, signal } = this.#options;
    const report = (checked: number): void => {
      const lines = this.#lines
        .set(worker, checked)
        .values()
        .reduce((total, count) => total + count, this.#done);
      onProgress?.({ lines, seconds: (performance.now() - this.#startedMs) / 1000 });
    };
    const verdict = await runTask<number, Verdict>(worker, task, report, signal);
    this.#lines.delete(worker);
    this.#done += verdict.lines;
    this.#idle.push(worker);
    this.#begin();
    return verdict;
  }
}
