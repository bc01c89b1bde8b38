/**
 * Carries out the decisions of `core/worker/vms` with the trace, the log and the VMs of a machine. The daemon and the
 * simulator both use it, with different ports.
 *
 * `handle` passes an event to `step`, and carries out the effects in their order. A request to a driver or to the log
 * runs in the background, and its outcome returns as another event. Events that arrive during a step are queued, so
 * steps never nest.
 *
 * Each request to the machine passes `#perform`, which writes its trace lines before it sends the request. So the trace
 * shows what was really sent, even if the worker has decided wrongly, and a crash leaves no act without its line. If a
 * line cannot be written, or an invariant is violated, the executor stops, and so does the daemon. The guests then run
 * until their deadline, and the next daemon can adopt them.
 */

import { assert } from "../../base/assert.ts";
import { UserError, withAdvice } from "../../base/errors.ts";
import type { MoveFacts } from "../state-machine/decisions/migrations/planned-move.ts";
import type { VmRecord } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import type { TracedObservation } from "../../trace/lines/traced-observation.ts";
import type { TracedJobRequest } from "../../trace/lines/traced-request.ts";
import type { MachineRequest, Request, Result, VmEffect, VmEvent } from "../worker/vms/event.ts";
import { countOutliving } from "../worker/vms/pinned-process.ts";
import { isFrozen, type LeaseLoss, leaseLossOf } from "../worker/vms/freezer-state.ts";
import { type JobKind, jobText } from "../worker/vms/job-table.ts";
import { awaitedJob, runningJobs } from "../worker/vms/jobs.ts";
import { moveFacts } from "../worker/vms/memory-source.ts";
import { step } from "../worker/vms/step.ts";
import { newWorker, type StepContext, type Worker } from "../worker/vms/worker.ts";
import { JobGrants, type JobProgress } from "./job-grants.ts";
import type { LeasedVms } from "./lease-loop.ts";
import type { LogRequests } from "./log-requests.ts";
import type { Cancel, Clock, Pending, ShellLog, Timers } from "./ports.ts";
import { freezeLine, observationLine, RequestLines } from "./request-lines.ts";
import { run } from "./task.ts";
import { Unsettled } from "./unsettled.ts";
import { VmCommands } from "./vm-commands.ts";
import { VolumeWriters } from "./volume-writers.ts";

export type { MachineRequest };

/** The processes, disks and images of a machine. What happens to them by itself must be passed to `Executor.handle`. */
export interface MachineVms {
  /** `signal` is aborted when the outcome is not needed any more. */
  perform(request: MachineRequest, signal: AbortSignal): Pending<Result>;
  /** Called after the outcome of each request was handled. */
  settled(): void;
  release(uuid: string): void;
  answerMemory(answer: Extract<VmEffect, { kind: "confirm-memory" | "refuse-memory" }>): void;
  /** Detaches from the VMs. */
  stop(): void;
}

export interface ExecutorPorts {
  readonly worker: Parameters<typeof newWorker>[0];
  readonly vms: MachineVms;
  readonly state: () => ReplicatedState;
  readonly requests: LogRequests;
  /** Unique id of the session with which reports are submitted. */
  readonly sessionId: string;
  /** Writes a line before it returns, because the action that the line reports follows. */
  readonly trace: (step: TracedClusterStep) => void;
  readonly log: ShellLog;
  /** Called before each request is carried out. */
  readonly noteRequest: (request: Request) => void;
  /** The clock that the watchdogs use as well. */
  readonly clock: Clock;
  readonly timers: Timers;
  /** Whether this worker holds its lease, so that it may start VMs. The constructor does not call it. */
  readonly mayRun: () => boolean;
  /** Called if the worker cannot continue: its trace cannot be written, or an invariant is violated. */
  readonly fail: (error: unknown) => void;
  /** Replaces the decisions of the worker. */
  readonly step?: typeof step;
}

export interface JobStatus {
  readonly kind: JobKind;
  readonly user: string;
  /** Null if it is not known. */
  readonly percent: number | null;
  readonly progress?: JobProgress;
  /** The job after which this one begins. Absent if it runs. */
  readonly waitsFor?: string;
}

/** The maximum delay of a timer in Node. */
const longestMs = 2 ** 31 - 1;

export class Executor {
  readonly #ports: ExecutorPorts;
  readonly #worker: Worker;
  readonly #commands: VmCommands;
  /** Requests whose outcome is needed, by id. */
  readonly #open = new Map<number, AbortController>();
  readonly #lines: RequestLines;
  readonly #renewals = new Unsettled();
  /** The launches that have begun and are not complete. */
  readonly launches = new Unsettled();
  readonly grants = new JobGrants((event) => this.handle(event));
  readonly writers: VolumeWriters;
  #events: VmEvent[] = [];
  #isBusy = false;
  /** When the present step began. The daemon may stand still between a decision and its request. */
  #stepMs = 0;
  #cancelWake: Cancel | null = null;
  #stopped = false;

  constructor(ports: ExecutorPorts) {
    this.#ports = ports;
    this.#lines = new RequestLines(ports.worker.self);
    this.#commands = new VmCommands(ports.requests, ports.sessionId, ports.log);
    this.writers = new VolumeWriters((event) => this.handle(event), ports.timers);
    this.#worker = newWorker(ports.worker, { state: ports.state(), nowMs: ports.clock(), mayRun: false });
  }

  /** Adopts the VMs that an earlier daemon left running in these directories, then starts the missing ones. */
  start(directories: readonly string[]): void {
    this.handle({ kind: "started", directories });
  }

  /** Must be called when the applied state has changed. */
  wake(): void {
    this.handle({ kind: "changed" });
  }

  /** Detaches from the VMs. They continue to run, and no further launch begins. */
  stop(): void {
    this.#stopped = true;
    this.#cancelWake?.();
    for (const controller of this.#open.values()) controller.abort(new Error("the daemon stops"));
    this.grants.stop();
    this.writers.stop();
    this.#ports.vms.stop();
  }

  /** Returns the jobs of a VM that run here. */
  jobsOf(uuid: string): readonly JobStatus[] {
    const jobs = runningJobs(this.#worker, uuid);
    return jobs.map(({ id, kind, user }) => {
      const progress = this.grants.progressOf(id);
      if (progress === null) return { kind, user, percent: null };
      return { kind, user, percent: Math.floor((progress.bytes / Math.max(1, progress.totalBytes)) * 100), progress };
    });
  }

  /** Must be called just before a job sends this request to a driver. */
  traceJobRequest(uuid: string, request: TracedJobRequest): void {
    this.#traceOutsideStep(this.#lines.jobLineFor(uuid, request, this.#ports.state()));
  }

  /** Must be called at once with what was read back about a guest. The worker does not act on it. */
  traceObservation(uuid: string, observation: TracedObservation): void {
    this.#traceOutsideStep(observationLine(uuid, observation, this.#ports.state()));
  }

  /** Returns why the start of a VM waits for Ceph. */
  poolWaitOf(uuid: string): string | undefined {
    return this.#worker.poolWaits.get(uuid);
  }

  leaseLossOf(vm: VmRecord): LeaseLoss | undefined {
    return leaseLossOf(this.#worker, vm);
  }

  moveFacts(vm: VmRecord): MoveFacts {
    return moveFacts(this.#worker, vm);
  }

  /** Returns why the guest gets the disks that the state shows only at its next start. */
  diskWaitOf(uuid: string): string | undefined {
    return this.#worker.diskWatches.get(uuid)?.pending?.reason;
  }

  /** Returns the change of the disks that another job delays. The state already shows the new disks. */
  delayedJobsOf(uuid: string): readonly JobStatus[] {
    const first = awaitedJob(this.#worker, uuid, "resize");
    if (first === undefined || first.kind === "resize") return [];
    return [{ kind: "resize", user: "", percent: null, waitsFor: jobText(first) }];
  }

  /** Whether the machine shuts down, and the worker starts nothing any more. */
  get isEnding(): boolean {
    return this.#worker.shutdown.has("ending");
  }

  /** The functions that the lease of this worker uses (row W6). */
  readonly leased: LeasedVms = {
    known: () => this.#worker.isReady,
    running: () => {
      const { processes, launching } = this.#worker;
      const outliving = countOutliving(this.#worker, this.#ports.state());
      return processes.size + launching.size - outliving - this.leased.frozen();
    },
    frozen: () => [...this.#worker.processes.values()].filter(isFrozen).length,
    noteGrant: (askedMs) => this.#lines.deadlines.noteGrant(askedMs),
    renew: (untilMs) => this.handle({ kind: "lease-renewed", untilMs }),
    endAll: () => this.handle({ kind: "lease-ended" }),
    endFrozen: () => this.handle({ kind: "lease-given-up" }),
    wake: () => this.#renewals.whenSettled(() => this.wake()),
    whenRenewed: (done) => this.#renewals.whenSettled(done),
  };

  /** Handles an event. Events that occur while effects are carried out are handled after them. */
  handle(event: VmEvent): void {
    if (this.#stopped) return;
    if (event.kind === "ended") this.#lines.forget(event.uuid);
    if (event.kind === "frozen") this.#traceOutsideStep(freezeLine(event.uuid, this.#ports.state()));
    this.#events.push(event);
    if (this.#isBusy) return;
    this.#isBusy = true;
    const decide = this.#ports.step ?? step;
    this.#untilFailure(() => {
      for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift())
        for (const effect of decide(this.#worker, next, this.#context())) this.#carryOut(effect);
    });
    this.#isBusy = false;
  }

  #untilFailure(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.stop();
      this.#ports.fail(error);
    }
  }

  #context(): StepContext {
    const { state, clock, mayRun } = this.#ports;
    this.#stepMs = clock();
    return { state: state(), nowMs: this.#stepMs, mayRun: mayRun() };
  }

  #carryOut(effect: VmEffect): void {
    const { trace, log, vms } = this.#ports;
    switch (effect.kind) {
      case "trace":
        return trace(effect.step);
      case "log":
        return log[effect.level](effect.message, effect.fields);
      case "wake":
        return this.#wakeAt(effect.atMs);
      case "cancel":
        this.#open.get(effect.id)?.abort(new Error("the VM has a newer request"));
        return void this.#open.delete(effect.id);
      case "grant-job":
      case "refuse-job":
      case "cancel-job":
        return this.grants.carryOut(effect);
      case "answer-writer":
        return this.writers.carryOut(effect);
      case "release":
        return vms.release(effect.uuid);
      case "confirm-memory":
      case "refuse-memory":
        return vms.answerMemory(effect);
      default:
        return this.#request(effect);
    }
  }

  #wakeAt(atMs: number): void {
    const { clock, timers } = this.#ports;
    this.#cancelWake?.();
    const leftMs = Math.min(longestMs, Math.max(1, atMs - clock()));
    this.#cancelWake = timers.after(leftMs, () => this.handle({ kind: "time" }));
  }

  #request(request: Request & { readonly id: number }): void {
    this.#ports.noteRequest(request);
    const { id, kind } = request;
    const controller = new AbortController();
    assert(!this.#open.has(id), "a request is carried out once");
    this.#open.set(id, controller);
    if (kind === "renew") this.#renewals.add(id);
    if (kind === "launch") this.launches.add(id);
    const done = (result: Result): void => this.#settle({ kind: "done", id, result });
    const failed = (error: unknown): void => {
      // No VM may be started until it is known what runs here, so this error is fatal.
      if (kind === "adopt") this.#ports.fail(error);
      else
        this.#settle({
          kind: "failed",
          id,
          reason: withAdvice(error),
          ...(error instanceof UserError && { code: error.code }),
        });
    };
    const { signal } = controller;
    if (request.kind === "catch-up") run(this.#commands.catchUp(signal), () => done(undefined), failed);
    else if (request.kind === "submit") run(this.#commands.submit(request.command, signal), done, failed);
    else this.#perform(request, signal).then((result) => this.#settle({ kind: "done", id, result }, request), failed);
  }

  /** Every request to the machine passes here, so its lines say what is really sent. */
  #perform(request: MachineRequest, signal: AbortSignal): Pending<Result> {
    const { state, trace, vms } = this.#ports;
    for (const line of this.#lines.linesFor(request, state(), this.#stepMs)) trace(line);
    return vms.perform(request, signal);
  }

  #traceOutsideStep(line: TracedClusterStep | undefined): void {
    if (line !== undefined && !this.#stopped) this.#untilFailure(() => this.#ports.trace(line));
  }

  /** `performed` is the request to the machine that has succeeded. */
  #settle(event: Extract<VmEvent, { kind: "done" | "failed" }>, performed?: MachineRequest): void {
    if (this.#open.delete(event.id)) {
      if (event.kind === "done" && performed !== undefined)
        this.#traceOutsideStep(this.#lines.resultLineFor(performed, event.result, this.#ports.state()));
      this.handle(event);
    }
    this.#ports.vms.settled();
    this.#renewals.settle(event.id);
    this.launches.settle(event.id);
  }
}
