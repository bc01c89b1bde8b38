/** Passes the requests of handlers for jobs to the worker (`core/worker/vms/jobs.ts`), and its answers back. */

import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { AskedJob, JobEffect, VmEvent } from "../worker/vms/event.ts";

/** The permission to do a job. */
export interface Grant {
  /** Aborts when another job cancels this one. The reason is the error for its client. */
  readonly cancelled: AbortSignal;
  readonly noteProgress: (bytes: number, total: number) => void;
  /** From now on, a job that this one would refuse waits for its end. */
  readonly noteEnding: () => void;
  /** Must be called when nothing is left of the job, in QEMU and in files. */
  readonly end: () => void;
}

export interface JobRequest extends Omit<AskedJob, "id"> {
  /** Aborts when the client has gone. */
  readonly signal?: AbortSignal | undefined;
}

export interface JobProgress {
  readonly bytes: number;
  readonly totalBytes: number;
}

interface OpenJob {
  readonly grant: () => void;
  readonly refuse: (error: unknown) => void;
  readonly cancellation: AbortController;
  progress: JobProgress | null;
}

export class JobGrants {
  readonly #report: (event: VmEvent) => void;
  readonly #open = new Map<number, OpenJob>();
  #lastId = 0;
  #stopped = false;

  constructor(report: (event: VmEvent) => void) {
    this.#report = report;
  }

  /** Calls exactly one of the two functions, possibly before it returns. */
  ask({ signal, ...asked }: JobRequest, granted: (grant: Grant) => void, refused: (error: unknown) => void): void {
    if (this.#stopped) return refused(daemonStops());
    if (signal?.aborted === true) return refused(signal.reason);
    const id = ++this.#lastId;
    const { uuid } = asked;
    let isGranted = false;
    const noteEnding = (): void => this.#report({ kind: "job-changed", uuid, id, stage: "ending" });
    const onAbort = (): void => (isGranted ? noteEnding() : job.refuse(signal?.reason));
    const end = (): void => {
      signal?.removeEventListener("abort", onAbort);
      if (this.#open.delete(id)) this.#report({ kind: "job-changed", uuid, id, stage: "ended" });
    };
    const noteProgress = (bytes: number, total: number): void => {
      job.progress = { bytes: Math.min(bytes, total), totalBytes: total };
    };
    const job: OpenJob = {
      cancellation: new AbortController(),
      progress: null,
      grant() {
        assert(!isGranted, "a job is granted once");
        isGranted = true;
        granted({ cancelled: job.cancellation.signal, noteProgress, noteEnding, end });
      },
      refuse(error) {
        if (isGranted) return;
        end();
        refused(error);
      },
    };
    this.#open.set(id, job);
    signal?.addEventListener("abort", onAbort, { once: true });
    this.#report({ kind: "job-asked", job: { ...asked, id } });
  }

  carryOut(effect: JobEffect): void {
    const job = this.#open.get(effect.id);
    if (effect.kind === "grant-job") return job?.grant();
    const { code, message, next } = effect.refusal;
    const error = new UserError(code, message, { next });
    return effect.kind === "refuse-job" ? job?.refuse(error) : job?.cancellation.abort(error);
  }

  /** Returns how far a job is, or null if it has not said so. */
  progressOf(id: number | null): JobProgress | null {
    return (id === null ? undefined : this.#open.get(id))?.progress ?? null;
  }

  /** Refuses the jobs that wait, and all further ones. */
  stop(): void {
    this.#stopped = true;
    for (const job of this.#open.values()) job.refuse(daemonStops());
  }
}

function daemonStops(): UserError {
  return new UserError("UNREACHABLE", "the daemon of the worker stops", { next: "Run the command again." });
}
