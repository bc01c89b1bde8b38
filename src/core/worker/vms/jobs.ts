/**
 * Admits the jobs of a VM, such as starts, backups, snapshots and live migrations (`docs/internals/jobs.md`). Many of
 * them use the same disk or the same QEMU, and only the table in `job-table.ts` decides which may overlap.
 *
 * 1. A handler asks with `askForJob`, and the worker itself with `asJob`. The job is queued.
 * 2. `decide` looks it up against each running job of the VM. It runs if all of them allow that. Otherwise it waits,
 *    cancels a running job and waits for its end, or is refused.
 * 3. After each event, `reviewJobs` decides the waiting jobs again, the oldest first.
 *
 * A job is admitted as a whole and asks for no second one, so jobs cannot wait for each other in a cycle. Nothing is
 * stored: the jobs of clients end with the daemon, and `adopt`, `run` and `move` follow from what the next daemon
 * finds.
 */

import { briefMs, hangMs } from "../../../base/time-limits.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { AskedJob } from "./event.ts";
import { jobVerdict, type JobKind, type Refusal, refusalBy, type Verdict, type WantedKind } from "./job-table.ts";
import { RequestFailed, wakeAt } from "./work.ts";
import type { Job, Steps, Worker } from "./worker.ts";

/** How long a job waits for an adoption. That takes milliseconds, but needs a quorum if the VM has another owner. */
const adoptionWaitMs = 60_000;

export type RunningJob = Pick<Job, "id" | "user" | "isEnding"> & { readonly kind: JobKind };

/** Returns the jobs of a VM that run here. Those that were asked for come first. */
export function runningJobs(worker: Worker, uuid: string): readonly RunningJob[] {
  const { unadopted, processes, jobs } = worker;
  const running = processes.get(uuid);
  const implied: JobKind[] = [];
  if (unadopted === "all" || unadopted.has(uuid)) implied.push("adopt");
  if (running !== undefined) implied.push("run");
  if (running?.isSuspended === true) implied.push("move");
  if (running !== undefined && worker.shutdown.has("leaving")) implied.push("leave");
  return [
    ...(jobs.get(uuid) ?? []).filter(({ state }) => state === "running"),
    ...implied.map((kind) => ({ kind, id: null, user: "", isEnding: false })),
  ];
}

export function hasJob(worker: Worker, uuid: string, kind: JobKind): boolean {
  return runningJobs(worker, uuid).some((job) => job.kind === kind);
}

/** Returns the running job that would refuse `wanted`, by the same table as the real admission. For dry runs. */
export function jobInTheWay(worker: Worker, uuid: string, wanted: WantedKind): RunningJob | undefined {
  return runningJobs(worker, uuid).find((first) => verdictOn(worker, first, wanted) === "refuse" && !first.isEnding);
}

/** Returns the job for whose end a queued job of the kind `wanted` waits. */
export function awaitedJob(worker: Worker, uuid: string, wanted: WantedKind): RunningJob | undefined {
  const isQueued = worker.jobs.get(uuid)?.some(({ kind, state }) => kind === wanted && state === "waiting");
  if (isQueued !== true) return undefined;
  return runningJobs(worker, uuid).find((first) => verdictOn(worker, first, wanted) !== "run");
}

function verdictOn(worker: Worker, first: RunningJob, wanted: WantedKind): Verdict {
  return jobVerdict(first.kind, wanted, worker.options.jobTable);
}

/** Queues the job of a handler. The effect `grant-job` or `refuse-job` answers it. */
export function askForJob(worker: Worker, asked: AskedJob): void {
  enqueue(worker, { ...asked, isPatient: false });
}

function enqueue(worker: Worker, asked: Pick<Job, "id" | "uuid" | "kind" | "user" | "isPatient">): Job {
  const job: Job = { ...asked, askedMs: worker.nowMs, state: "waiting", isEnding: false };
  worker.jobs.set(job.uuid, [...(worker.jobs.get(job.uuid) ?? []), job]);
  return job;
}

function remove({ jobs }: Worker, job: Job): void {
  const left = (jobs.get(job.uuid) ?? []).filter((other) => other !== job);
  if (left.length === 0) jobs.delete(job.uuid);
  else jobs.set(job.uuid, left);
}

/** Records that the job of a handler is cleaning up (`ending`) or has ended. A job that still waits is removed. */
export function noteJob(worker: Worker, uuid: string, id: number, stage: "ending" | "ended"): void {
  const job = worker.jobs.get(uuid)?.find((one) => one.id === id);
  if (job === undefined) return;
  if (stage === "ended" || job.state === "waiting") remove(worker, job);
  else job.isEnding = true;
}

interface OwnJob extends Pick<Job, "uuid" | "kind"> {
  /** Ends the wait for other jobs. */
  readonly isOver?: () => boolean;
  /** The job waits where the table refuses it, because no client waits for an answer. */
  readonly isPatient?: boolean;
}

/** Runs `steps` as a job of the worker itself. Throws `RequestFailed` if the job is refused. */
export function* asJob<T>(worker: Worker, own: OwnJob, steps: Steps<T>): Steps<T> {
  const { uuid, kind, isOver = () => false, isPatient = false } = own;
  const job = enqueue(worker, { id: null, uuid, kind, user: "", isPatient });
  try {
    decide(worker, job);
    while (job.state === "waiting") {
      yield;
      if (isOver()) throw new RequestFailed("the VM has a newer request");
    }
    if (job.state !== "running") throw new RequestFailed(job.state.message);
    return yield* steps;
  } finally {
    remove(worker, job);
  }
}

/** Decides about all jobs that wait, the oldest first. Returns true if a work of the worker can continue. */
export function reviewJobs(worker: Worker): boolean {
  let canContinue = false;
  for (const [uuid, jobs] of worker.jobs) {
    if (hasJob(worker, uuid, "leave")) cancelFor(worker, uuid, { kind: "leave", user: "" });
    for (const job of jobs) {
      if (job.state !== "waiting") continue;
      decide(worker, job);
      canContinue ||= job.id === null && job.state !== "waiting";
    }
  }
  return canContinue;
}

function decide(worker: Worker, job: Job): void {
  const others = runningJobs(worker, job.uuid).filter((first) => verdictOn(worker, first, job.kind) !== "run");
  if (others.length === 0) {
    job.state = "running";
    if (job.id !== null) worker.effects.push({ kind: "grant-job", id: job.id });
    return;
  }
  const limitOf = (first: RunningJob): number => job.askedMs + waitLimitMs(worker, first, job);
  const refusing = others.find((first) => limitOf(first) <= worker.nowMs);
  if (refusing === undefined) {
    cancelFor(worker, job.uuid, job);
    return wakeAt(worker, Math.min(...others.map(limitOf)));
  }
  job.state = refusalOf(worker, job, refusing);
  remove(worker, job);
  if (job.id !== null) worker.effects.push({ kind: "refuse-job", id: job.id, refusal: job.state });
}

/** Returns how long `job` waits for `first` before it is refused. */
function waitLimitMs(worker: Worker, first: RunningJob, job: Job): number {
  if (job.isPatient) return Infinity;
  if (first.kind === "adopt") return adoptionWaitMs;
  if (verdictOn(worker, first, job.kind) !== "refuse") return Infinity;
  if (first.isEnding) return hangMs;
  // Wait briefly: the daemon notices a client's exit late, and that must not fail the user's next command.
  const holds = (kind: JobKind): boolean => kind === "backup" || kind === "snapshot";
  return holds(first.kind) && holds(job.kind) && [first.kind, job.kind].includes("backup") ? briefMs : 0;
}

function cancelFor(worker: Worker, uuid: string, wanted: Pick<Job, "kind" | "user">): void {
  for (const first of worker.jobs.get(uuid) ?? []) {
    if (first.state !== "running" || first.isEnding || verdictOn(worker, first, wanted.kind) !== "cancel") continue;
    first.isEnding = true;
    if (first.id !== null)
      worker.effects.push({ kind: "cancel-job", id: first.id, refusal: refusalOf(worker, first, wanted) });
  }
}

function refusalOf({ state }: Worker, { uuid, kind }: Job, by: Pick<RunningJob, "kind" | "user">): Refusal {
  const vm = getVmByUuid(state, uuid);
  return refusalBy(by, kind, vm === undefined ? "the VM" : titleOf(vm.spec.name));
}
