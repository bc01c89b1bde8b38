/**
 * Carries out the decisions of `worker/vms` with the drivers, the trace and the log of this daemon, and reports every
 * outcome as an event. The simulator does the same with virtual processes.
 */

import { setTimeout as delay } from "node:timers/promises";
import { withAdvice } from "../../errors.ts";
import { countOutliving } from "../../worker/vms/free-process.ts";
import { step } from "../../worker/vms/step.ts";
import type { Request, Result, VmEffect, VmEvent } from "../../worker/vms/event.ts";
import { newWorker, type StepContext, type Worker } from "../../worker/vms/worker.ts";
import type { VmHandle } from "../../vm/driver.ts";
import { leaseClock } from "../host/concrete.ts";
import type { LeasedVms } from "../../shell/lease-loop.ts";
import type { VmHere } from "../peers.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import { VolumeTransfers } from "./volume-transfers.ts";
import { HeldVolumes } from "./held-volumes.ts";
import { IncomingVolumes } from "./incoming-volumes.ts";
import { LocalVms } from "./local-vms.ts";
import { MemoryTransfers } from "./memory-transfers.ts";
import { Snapshots } from "./snapshots.ts";
import { VmCommands } from "./vm-commands.ts";
import { VmImages } from "./vm-images.ts";

/**
 * Time limits of live migrations. The source aborts a move if the memory is not sent within the first limit, or the VM
 * is not handed over within the second one after the guest was suspended.
 */
const moves = { sendWithinMs: 120_000, handOverWithinMs: 5_000 };
/** How long a daemon that stops waits for launches. Meanwhile, the lease of the other VMs runs out. */
const lastLaunchesMs = 5_000;
/** The maximum delay of a timer in Node. */
const longestMs = 2 ** 31 - 1;

export class Executor {
  readonly #options: ExecutorOptions;
  readonly #worker: Worker;
  readonly #vms: LocalVms;
  readonly #images: VmImages;
  readonly #commands: VmCommands;
  readonly memory: MemoryTransfers;
  readonly disks: VolumeTransfers;
  readonly heldVolumes: HeldVolumes;
  readonly incomingVolumes: IncomingVolumes;
  readonly snapshots: Snapshots;
  /** Requests in progress, by id. */
  readonly #open = new Map<number, AbortController>();
  readonly #renewals = new Set<Promise<void>>();
  readonly #launches = new Set<Promise<void>>();
  #events: VmEvent[] = [];
  #isBusy = false;
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;

  constructor(options: ExecutorOptions) {
    this.#options = options;
    const { self, drivers, bootDeadlineMs, stopGraceMs, requests, log } = options;
    this.#vms = new LocalVms(options, (event) => this.#handle(event));
    this.#images = new VmImages(options.images);
    this.#commands = new VmCommands(requests, log);
    this.disks = new VolumeTransfers(options, this.#vms);
    this.heldVolumes = new HeldVolumes(options, this.#vms);
    this.snapshots = new Snapshots(options, this.#vms, this.heldVolumes);
    this.incomingVolumes = new IncomingVolumes(options, this.heldVolumes);
    this.memory = new MemoryTransfers(options, this.#vms, this.disks, (event) => this.#handle(event));
    const limits = { bootDeadlineMs, stopGraceMs, moves };
    // The leases of this node are created after the executor, so `mayRun` cannot be called yet.
    const context = { machine: options.machine(), nowMs: leaseClock(), mayRun: false };
    this.#worker = newWorker({ self, drivers: new Set(drivers.keys()), ...limits }, context);
  }

  /** Adopts the VMs that an earlier daemon left running, then starts the missing ones. */
  async start(): Promise<void> {
    await this.#options.runs.removeIncoming();
    this.#handle({ kind: "started", directories: await this.#vms.directories() });
  }

  /** Must be called when the applied state has changed. */
  wake(): void {
    this.#handle({ kind: "changed" });
  }

  /** Detaches from the VMs. They continue to run, and no further launch begins. */
  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    for (const controller of this.#open.values()) controller.abort(new Error("the daemon stops"));
    this.#vms.stop();
  }

  /**
   * Waits after `stop` until the launches that have begun are complete, so that the next daemon finds their processes.
   * If a launch is interrupted, the program may or may not have run, so a task loses its attempt.
   */
  async completeLaunches(): Promise<void> {
    await Promise.race([Promise.all(this.#launches), delay(lastLaunchesMs, undefined, { ref: false })]);
    if (this.#launches.size > 0) this.#options.log.warn("launches are broken off", { count: this.#launches.size });
    this.#vms.stop();
  }

  /** The functions that the lease of this worker uses (row W6). */
  readonly leased: LeasedVms = {
    known: () => this.#worker.isReady,
    running: () => {
      const { processes, launching } = this.#worker;
      return processes.size + launching - countOutliving(this.#worker, this.#options.machine());
    },
    renew: (untilMs) => this.#handle({ kind: "lease-renewed", untilMs }),
    endAll: () => this.#handle({ kind: "lease-ended" }),
    wake: () => void Promise.all(this.#renewals).then(() => this.wake()),
  };

  /** Returns the handle of a VM that runs here, or undefined. */
  handleOf(uuid: string): VmHandle | undefined {
    return this.#vms.handleOf(uuid);
  }

  /** Returns the information about a VM that only this node has. */
  localInfoOf(uuid: string): VmHere {
    const handle = this.#vms.handleOf(uuid);
    const doing = this.#images.doingFor(uuid) || this.disks.doingFor(uuid);
    const blocked = handle?.blocked ?? null;
    const guest = handle?.guest;
    return {
      ...(guest === undefined ? {} : { guest }),
      ...{ pid: handle?.identity.pid ?? 0, doing },
      ...this.#vms.filesOf(uuid),
      ...(blocked === null ? {} : { blocked }),
    };
  }

  #context(): StepContext {
    return { machine: this.#options.machine(), nowMs: leaseClock(), mayRun: this.#options.mayRun() };
  }

  /** Handles an event. Events that occur while effects are carried out are handled after them. */
  #handle(event: VmEvent): void {
    if (this.#stopped) return;
    this.#events.push(event);
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift())
        for (const effect of step(this.#worker, next, this.#context())) this.#carryOut(effect);
    } catch (error) {
      this.stop();
      this.#options.fail(error);
    }
    this.#isBusy = false;
  }

  #carryOut(effect: VmEffect): void {
    const { trace, group, log, vmCount } = this.#options;
    switch (effect.kind) {
      case "trace":
        vmCount.noteStep(effect.step, leaseClock());
        // The line must be written before the action that it reports.
        trace.append(group, effect.step);
        return trace.flush();
      case "log":
        return log[effect.level](effect.message, effect.fields);
      case "wake":
        return this.#wakeAt(effect.atMs);
      case "cancel":
        this.#open.get(effect.id)?.abort(new Error("the VM has a newer request"));
        return void this.#open.delete(effect.id);
      case "release":
        return this.#vms.release(effect.uuid);
      case "confirm-memory":
      case "refuse-memory":
        return this.memory.answer(effect);
      default:
        return this.#request(effect);
    }
  }

  #wakeAt(atMs: number): void {
    clearTimeout(this.#timer);
    const leftMs = Math.min(longestMs, Math.max(1, atMs - leaseClock()));
    this.#timer = setTimeout(() => this.#handle({ kind: "time" }), leftMs).unref();
  }

  #request(request: Request & { readonly id: number }): void {
    this.#options.vmCount.noteRequest(request, leaseClock());
    const { id } = request;
    const controller = new AbortController();
    this.#open.set(id, controller);
    const settled = this.#perform(request, controller.signal).then(
      (result) => this.#settle({ kind: "done", id, result }),
      (error: unknown) => {
        // No VM may be started until it is known what runs here, so this error is fatal.
        if (request.kind === "adopt") this.#options.fail(error);
        else this.#settle({ kind: "failed", id, reason: withAdvice(error) });
      },
    );
    if (request.kind !== "renew" && request.kind !== "launch") return;
    const awaited = request.kind === "renew" ? this.#renewals : this.#launches;
    awaited.add(settled);
    void settled.finally(() => awaited.delete(settled));
  }

  #settle(event: Extract<VmEvent, { kind: "done" | "failed" }>): void {
    if (this.#open.delete(event.id)) this.#handle(event);
    // The end of a process must be reported after its start.
    this.#vms.watchNew();
  }

  async #perform(request: Request, signal: AbortSignal): Promise<Result> {
    switch (request.kind) {
      case "catch-up":
        return void (await this.#commands.catchUp(signal));
      case "submit":
        return this.#commands.submit(request.command, signal);
      case "bring-image":
        return void (await this.#images.fetch(request.vm, signal));
      case "fetch-memory":
        return this.memory.fetch(request, signal);
      case "copy-disk":
        return this.disks.fetch(request, signal);
      case "mirror-disk":
        return void (await this.memory.mirror(request.question, signal));
      case "send-memory":
        return void (await this.memory.send(request.question));
      default:
        return this.#vms.perform(request);
    }
  }
}
