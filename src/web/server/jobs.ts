/** Long work for one user, such as a download. It goes on when the browser has gone, and ends with this process. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import type { CallError, JobData, Link } from "../page-data.ts";
import { asSentence } from "../sentence.ts";
import type { ProgressReport } from "../../client/session/progress.ts";

export interface JobParts {
  readonly id: string;
  readonly progress: ProgressReport;
  /** Aborted when the user cancels the job. */
  readonly signal: AbortSignal;
}

export interface JobResult {
  readonly text: string;
  readonly notes?: readonly string[];
  readonly link?: Link;
}

export interface JobOrder {
  readonly title: string;
  /** Whether `work` heeds the signal. */
  readonly mayCancel?: boolean;
  readonly work: (parts: JobParts) => Promise<JobResult>;
}

const mostRunning = 4;
const mostKept = 20;

/** Keeps the last step for the page, in place of printing it. */
class Job implements ProgressReport {
  readonly cancelled = new AbortController();
  data: JobData;

  constructor({ title, mayCancel = false }: JobOrder) {
    this.data = { id: randomUUID(), title, state: "running", text: "It begins.", notes: [], mayCancel };
  }

  show(step: string, state: string): void {
    const [, percent] = /(\d+) %/.exec(state) ?? [];
    const text = asSentence(`${step}: ${state.replace(/^\[[#-]+\] /, "")}`);
    this.data = { ...this.data, text, percent: percent === undefined ? undefined : Number(percent) };
  }

  done(step: string, state: string): void {
    this.show(step, state);
  }

  end(): void {}
}

export class Jobs {
  readonly #jobs = new Map<string, Job>();
  readonly #errorOf: (thrown: unknown) => CallError;

  constructor(errorOf: (thrown: unknown) => CallError) {
    this.#errorOf = errorOf;
  }

  get all(): readonly JobData[] {
    return [...this.#jobs.values()].map(({ data }) => data);
  }

  get running(): number {
    return this.all.filter(({ state }) => state === "running").length;
  }

  start(order: JobOrder): { readonly job: string } {
    if (this.running >= mostRunning)
      throw new UserError("OVERLOADED", `${mostRunning} of your uploads, downloads and copies are under way`, {
        next: "Wait until one of them has ended.",
      });
    for (const { id } of this.all.filter(({ state }) => state !== "running").slice(0, -mostKept)) this.#jobs.delete(id);
    const job = new Job(order);
    this.#jobs.set(job.data.id, job);
    void this.#run(job, order);
    return { job: job.data.id };
  }

  /** Cancels a job that runs, and forgets one that has ended. */
  dismiss(id: string): void {
    const job = this.#jobs.get(id);
    if (job?.data.state !== "running") this.#jobs.delete(id);
    else if (job.data.mayCancel) job.cancelled.abort();
  }

  async #run(job: Job, { work }: JobOrder): Promise<void> {
    const { signal } = job.cancelled;
    try {
      const result = await work({ id: job.data.id, progress: job, signal });
      job.data = { ...job.data, ...result, state: "done" };
    } catch (thrown) {
      if (signal.aborted) return void this.#jobs.delete(job.data.id);
      const { message, next } = this.#errorOf(thrown);
      job.data = { ...job.data, state: "failed", text: asSentence(message), notes: next === "" ? [] : [next] };
    }
  }
}
