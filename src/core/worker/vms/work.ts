/**
 * Runs the operations of a worker that take several steps, such as the start of a VM. The worker is a pure function
 * from events to effects (`step.ts`), so it cannot await anything. Each operation is a generator instead, called a
 * *work*:
 *
 * 1. `request` emits an effect with a new id, and yields.
 * 2. The shell carries out the effect, and reports the outcome as an event with this id.
 * 3. After every event, `advanceWorks` resumes all works. So after a `yield`, a work must check whether its condition
 *    is met, and must expect that the applied state has changed.
 *
 * `workOn` runs at most one work for each VM, so a start and a stop never overlap. `watchOnce` and `workBeside` run in
 * parallel with it. An unhandled `RequestFailed` ends a work after a pause.
 *
 * Works are not stored. After a failure or a crash, the worker compares the applied state with its machine again, and
 * starts the works that are still needed (`vm-check.ts`).
 */

import { assert } from "../../../base/assert.ts";
import type { Name } from "../../state-machine/model/records.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { TracedClusterStep } from "../../../trace/event.ts";
import { log as logEffect, type LogEffect } from "../record-effect.ts";
import type { Request, ResultOf } from "./event.ts";
import type { WantedKind } from "./job-table.ts";
import type { Steps, Work, Worker, WorkSubject } from "./worker.ts";
import type { ErrorCode } from "../../../base/errors.ts";

/** Minimum time between a failure and the next attempt. */
const retryPauseMs = 500;

/**
 * A request has failed. If the work does not handle this error, it ends, and starts again later if it is still needed.
 */
export class RequestFailed extends Error {
  override readonly name = "RequestFailed";
  readonly code: ErrorCode | undefined;

  constructor(message: string, code?: ErrorCode) {
    super(message);
    this.code = code;
  }
}

/** The state has refused a command. */
export class CommandRefused extends RequestFailed {}

/** Returns the name that a VM has in the applied state. It may have been renamed since `known` was read. */
export function presentName<Known extends string>(worker: Worker, uuid: string, known: Known): Known | Name {
  return getVmByUuid(worker.state, uuid)?.spec.name ?? known;
}

/** Emits a trace line. The check compares it with the applied state, so the line gets the VM's name in that state. */
export function trace(worker: Worker, line: TracedClusterStep): void {
  const step = "uuid" in line ? { ...line, vm: presentName(worker, line.uuid, line.vm) } : line;
  worker.effects.push({ kind: "trace", step });
}

export function log(
  worker: Worker,
  level: LogEffect["level"],
  message: string,
  fields: LogEffect["fields"] = {},
): void {
  worker.effects.push(logEffect(level, message, fields));
}

/** Starts work on a VM, unless other work on it is in progress. */
export function workOn(worker: Worker, name: string, begin: () => Steps): void {
  if (!worker.works.has(name)) start(worker, name, { vm: name, steps: begin() });
}

/** Starts a watch that runs in parallel with the work on its VM, unless `subject` has one. */
export function watchOnce(worker: Worker, subject: WorkSubject, begin: () => Steps): void {
  if (!worker.works.has(subject)) start(worker, subject, { vm: null, steps: begin() });
}

/** Starts work that may run in parallel with any other. */
export function workBeside(worker: Worker, steps: Steps): void {
  const work: Work = { vm: null, steps };
  start(worker, work, work);
}

function start(worker: Worker, subject: WorkSubject, work: Work): void {
  worker.works.set(subject, work);
  // If the work ends at once, nothing has changed, so the VMs need no new check.
  advance(worker, subject, work);
}

/** Continues all works after an event. */
export function advanceWorks(worker: Worker): void {
  for (const [subject, work] of Array.from(worker.works))
    if (advance(worker, subject, work) && work.vm !== null) worker.isDue = true;
}

/** Continues a work. Returns true if it has ended. */
function advance(worker: Worker, subject: WorkSubject, work: Work): boolean {
  if (!runNextStep(worker, work)) return false;
  worker.works.delete(subject);
  return true;
}

/** Runs the next step. Returns true if the work has ended. After a failure, the work first waits. */
function runNextStep(worker: Worker, work: Work): boolean {
  try {
    return work.steps.next().done === true;
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    log(worker, "warn", "a step for a VM failed", { vm: work.vm, error: error.message });
    work.steps = error instanceof CommandRefused ? backOff(worker, work.vm ?? "") : sleep(worker, retryPauseMs);
    return work.steps.next().done === true;
  }
}

/** Waits after a refused command, longer after each further refusal about this VM. */
function* backOff(worker: Worker, name: string): Steps {
  const pauseMs = worker.refusals.begin(name, worker.nowMs);
  const hasChanged = changeTest(worker, name);
  yield* sleep(worker, retryPauseMs);
  yield* sleep(worker, pauseMs - retryPauseMs, hasChanged);
}

/**
 * Waits if the same report was refused before. The first refusal needs no pause: it usually means that the VM has
 * changed, and the worker then decides again.
 */
export function* backOffIfRepeated(worker: Worker, report: { readonly name: string }): Steps {
  const pauseMs = worker.refusals.begin(JSON.stringify(report), worker.nowMs);
  yield* sleep(worker, pauseMs - retryPauseMs, changeTest(worker, report.name));
}

/**
 * Returns a function that says whether the record of the VM has changed since this call. A change must end a backoff,
 * because the waiting work blocks all other work on the VM.
 */
function changeTest(worker: Worker, name: string): () => boolean {
  const changedIndex = (): number | undefined => worker.state.vms.get(name)?.changedIndex;
  const before = changedIndex();
  return () => changedIndex() !== before;
}

/** For each request that changes a VM's disks or directory: the jobs of which one must be running. */
const jobsOfRequests: Partial<Readonly<Record<Request["kind"], readonly WantedKind[]>>> = {
  "check-volume": ["start"],
  "make-volume": ["start"],
  "take-equal-mark": ["start"],
  launch: ["start"],
  "delete-copy": ["delete"],
  "remove-directory": ["delete"],
  "fit-disks": ["resize", "move"],
};

function hasItsJob({ jobs }: Worker, request: Request): boolean {
  const needed = jobsOfRequests[request.kind];
  if (needed === undefined || !("uuid" in request)) return true;
  return jobs.get(request.uuid)?.some(({ kind, state }) => needed.includes(kind) && state === "running") === true;
}

/** Sends a request and returns its id, under which the outcome is stored. */
export function send(worker: Worker, request: Request): number {
  assert(hasItsJob(worker, request), "a request that changes the files of a VM belongs to a job");
  const id = ++worker.lastRequest;
  worker.outcomes.set(id, null);
  worker.effects.push({ ...request, id });
  return id;
}

/** Cancels a request. Its outcome is dropped. */
export function cancel(worker: Worker, id: number): void {
  if (worker.outcomes.get(id) === null) worker.effects.push({ kind: "cancel", id });
  worker.outcomes.delete(id);
}

/** Sends a request and waits for its result. Throws `RequestFailed` if it fails, or when `isOver` returns true. */
export function* request<R extends Request>(
  worker: Worker,
  what: R,
  isOver: () => boolean = () => false,
): Steps<ResultOf<R["kind"]>> {
  const id = send(worker, what);
  for (;;) {
    const outcome = worker.outcomes.get(id);
    if (outcome != null) {
      worker.outcomes.delete(id);
      if (!outcome.ok) throw new RequestFailed(outcome.reason, outcome.code);
      return outcome.result as ResultOf<R["kind"]>;
    }
    if (isOver()) {
      cancel(worker, id);
      throw new RequestFailed("the VM has a newer request");
    }
    yield;
  }
}

/** Waits for `ms`, or until `isOver` returns true. */
export function* sleep(worker: Worker, ms: number, isOver: () => boolean = () => false): Steps {
  const atMs = worker.nowMs + ms;
  while (worker.nowMs < atMs && !isOver()) {
    wakeAt(worker, atMs);
    yield;
  }
}

/**
 * Asks for an event at this time, unless an earlier one is due. After that event, the waiting work calls this function
 * again.
 */
export function wakeAt(worker: Worker, atMs: number): void {
  if (worker.wakeMs <= atMs) return;
  worker.wakeMs = atMs;
  worker.effects.push({ kind: "wake", atMs });
}
