/**
 * Carries out the decisions of `worker/vms` on the virtual processes of a simulated host, and reports every outcome as
 * an event. The daemon does the same with real processes.
 */

import type { DriverName } from "../../machine/model/records.ts";
import type { Replica } from "../../replica/replica.ts";
import type { LeasedVms } from "../../shell/lease-loop.ts";
import type { Request, Result, VmEffect, VmEvent } from "../../worker/vms/event.ts";
import { countOutliving } from "../../worker/vms/free-process.ts";
import { step } from "../../worker/vms/step.ts";
import { newWorker, type StepContext, type Worker } from "../../worker/vms/worker.ts";
import { fetchDisk } from "./disk-transfers.ts";
import { MemoryTransfers } from "./memory-transfers.ts";
import { mayCrashInLaunch } from "./node-faults.ts";
import type { SimulatedNode } from "./node.ts";
import { OwnSession } from "./own-session.ts";

const catchUpEveryMs = 500;
const times = { bootDeadlineMs: 5_000, stopGraceMs: 2_000, moves: { sendWithinMs: 4_000, handOverWithinMs: 1_500 } };
const drivers: ReadonlySet<DriverName> = new Set<DriverName>(["process", "qemu"]);

/** Callbacks for the outcome of a request. */
export interface Waiting {
  readonly done: (result?: Result) => void;
  readonly failed: (reason: string) => void;
  /** Returns false if the request was cancelled. */
  readonly isOpen: () => boolean;
}

export class Executor {
  readonly #node: SimulatedNode;
  readonly #replica: Replica;
  readonly #session: OwnSession;
  readonly #worker: Worker;
  readonly #open = new Set<number>();
  readonly memory: MemoryTransfers;
  #events: VmEvent[] = [];
  #isBusy = false;
  #wakes = 0;
  #stopped = false;

  constructor(node: SimulatedNode, replica: Replica) {
    this.#node = node;
    this.#replica = replica;
    this.#session = new OwnSession(node, "executor");
    this.memory = new MemoryTransfers(node, (event) => this.#handle(event));
    this.#worker = newWorker({ self: node.id, drivers, ...times }, this.#context());
  }

  start(): void {
    this.#handle({ kind: "started", directories: this.#node.host.directories() });
  }

  stop(): void {
    this.#stopped = true;
    this.#session.stop();
  }

  /** Whether the running VMs and everything committed before are known. */
  get started(): boolean {
    return this.#worker.isReady;
  }

  readonly leased: LeasedVms = {
    known: () => this.started,
    running: () => this.#node.host.processes.size - countOutliving(this.#worker, this.#replica.machine),
    renew: (untilMs) => this.#handle({ kind: "lease-renewed", untilMs }),
    endAll: () => this.#handle({ kind: "lease-ended" }),
    wake: () => this.wake(),
  };

  /** Must be called when the applied state has changed. */
  wake(): void {
    this.#handle({ kind: "changed" });
  }

  /** Must be called when a process has ended, for whatever reason. */
  ended(uuid: string): void {
    const { host } = this.#node;
    const process = host.processes.get(uuid);
    if (process === undefined || process.exit === null) return;
    host.processes.delete(uuid);
    this.#handle({ kind: "ended", uuid, exit: process.exit, wasUp: process.ready });
  }

  #context(): StepContext {
    const { clock, parts, world } = this.#node;
    const nowMs = world.planted?.workerClockMs?.(this.#node) ?? clock.localMs();
    return { machine: this.#replica.machine, nowMs, mayRun: parts?.leases?.mayRun() ?? true };
  }

  /** Handles an event. Events that occur while effects are carried out are handled after them. */
  #handle(event: VmEvent): void {
    if (this.#stopped) return;
    this.#events.push(event);
    if (this.#isBusy) return;
    this.#isBusy = true;
    const { planted } = this.#node.world;
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift()) {
      const effects = step(this.#worker, next, this.#context());
      for (const effect of planted?.vmEffects?.(this.#node, effects) ?? effects) {
        // The node may have crashed in the previous effect.
        if (this.#stopped) return;
        this.#carryOut(effect);
      }
    }
    this.#isBusy = false;
  }

  #carryOut(effect: VmEffect): void {
    const node = this.#node;
    switch (effect.kind) {
      case "trace":
        return node.record(effect.step);
      case "log":
        return;
      case "cancel":
        return void this.#open.delete(effect.id);
      case "wake":
        return this.#wakeAt(effect.atMs);
      case "release":
        return;
      case "confirm-memory":
      case "refuse-memory":
        return this.memory.answer(effect);
      default:
        return this.#request(effect);
    }
  }

  #wakeAt(atMs: number): void {
    const wake = ++this.#wakes;
    this.#node.later(Math.max(1, atMs - this.#context().nowMs), () => {
      if (wake === this.#wakes) this.#handle({ kind: "time" });
    });
  }

  #request(request: Request & { readonly id: number }): void {
    const { id } = request;
    this.#open.add(id);
    this.#perform(request, {
      done: (result) => void (this.#open.delete(id) && this.#handle({ kind: "done", id, result })),
      failed: (reason) => void (this.#open.delete(id) && this.#handle({ kind: "failed", id, reason })),
      isOpen: () => !this.#stopped && this.#open.has(id),
    });
  }

  #perform(request: Request, waiting: Waiting): void {
    const { done } = waiting;
    const { host } = this.#node;
    switch (request.kind) {
      case "catch-up":
        return this.#catchUp(waiting);
      case "submit":
        host.checkReport(request.command);
        return this.#session.submit(request.command, done);
      case "launch":
        // The daemon may crash between the trace line and the start of the process.
        return mayCrashInLaunch(this.#node) ? undefined : done(host.launch(request));
      case "adopt":
        return done(host.findVm(request.uuid));
      case "list-directories":
        return done(host.directories());
      case "copy-disk":
        return fetchDisk(this.#node, request, waiting);
      case "fetch-memory":
        return this.memory.fetch(request, waiting);
      case "mirror-disk":
        return this.memory.mirror(request.question, waiting);
      case "send-memory":
        return this.memory.send(request.question, waiting);
      case "read-end-reason":
        return done(null);
      case "read-output":
        return done("");
      default:
        return host.perform(request, waiting);
    }
  }

  /** Repeats the request, because messages may be lost. */
  #catchUp(waiting: Waiting): void {
    if (!waiting.isOpen()) return;
    const node = this.#node;
    node.ask({ kind: "read-index" }, (attempt) => {
      if (attempt.kind === "readable") node.whenApplied(attempt.index, waiting.done);
    });
    node.later(catchUpEveryMs, () => this.#catchUp(waiting));
  }
}
