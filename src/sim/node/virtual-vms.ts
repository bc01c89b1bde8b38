/** Connects the executor of the daemon to the virtual processes of a simulated host. */

import { UserError } from "../../base/errors.ts";
import { leaseExpired } from "../../base/late-launch.ts";
import type { DriverName } from "../../core/state-machine/model/records.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import { Executor, type MachineRequest, type MachineVms } from "../../core/loops/executor.ts";
import type { Pending } from "../../core/loops/ports.ts";
import type { Stamps } from "../../core/loops/stamps.ts";
import { run, type Task } from "../../core/loops/task.ts";
import type { Result } from "../../core/worker/vms/event.ts";
import { step } from "../../core/worker/vms/step.ts";
import { isCephRequest, performInCeph } from "./ceph-requests.ts";
import { Died } from "./crash-point.ts";
import { ImageTools } from "./image-tools.ts";
import { fetchVolume } from "./volume-transfers.ts";
import { MemoryTransfers } from "./memory-transfers.ts";
import { mayCrashInLaunch } from "./node-faults.ts";
import type { SimulatedNode } from "./node.ts";
import { shellPorts } from "./shell-ports.ts";
import { beforeFill, requireMatch, runFor, virtualStamps } from "./virtual-stamps.ts";
import { pending } from "./virtual-timers.ts";
import { admitDeletion, askOwner } from "./virtual-gate.ts";
import { hasVolume } from "../../core/state-machine/model/disks/volume-record.ts";

const times = { bootDeadlineMs: 5_000, stopGraceMs: 2_000, moves: { advanceWithinMs: 4_000, handOverWithinMs: 1_500 } };
const drivers: ReadonlySet<DriverName> = new Set<DriverName>(["process", "qemu"]);
/** Requests that `slowVmsMs` does not delay, because leases depend on their timing. */
const urgent: ReadonlySet<MachineRequest["kind"]> = new Set(["launch", "renew", "sight", "stop", "freeze", "thaw"]);

/** Callbacks for the outcome of a request. */
export interface Waiting {
  readonly done: (result?: Result) => void;
  readonly failed: (reason: string | UserError) => void;
  /** Returns false if the request has an outcome or was cancelled. */
  readonly isOpen: () => boolean;
}

export class VirtualVms implements MachineVms {
  readonly executor: Executor;
  readonly memory: MemoryTransfers;
  readonly tools: ImageTools;
  readonly stamps: Stamps;
  readonly #node: SimulatedNode;

  constructor(node: SimulatedNode, groupMember: GroupMember) {
    this.#node = node;
    this.stamps = virtualStamps(node, groupMember);
    this.memory = new MemoryTransfers(node, (event) => this.executor.handle(event));
    const { planted } = node.world;
    this.executor = new Executor({
      ...shellPorts(node, "executor"),
      worker: { self: node.id, drivers, ...times },
      vms: this,
      state: () => groupMember.state,
      trace: (line) => node.record(line),
      noteRequest: (request) => void (request.kind === "submit" && node.host.checkReport(request.command)),
      clock: () => planted?.workerClockMs?.(node) ?? node.clock.localMs(),
      mayRun: () => (node.parts?.leases?.mayRun() ?? true) && !groupMember.isRemoved,
      fail: (error) => {
        throw error;
      },
      step: (worker, event, context) => {
        const effects = step(worker, event, context);
        return planted?.vmEffects?.(node, effects) ?? effects;
      },
    });
    this.tools = new ImageTools(node, this.executor.writers);
  }

  /** Must be called when a process has ended, for whatever reason. Its start is reported first. */
  ended(uuid: string): void {
    const { host } = this.#node;
    const process = host.processes.get(uuid);
    if (process === undefined || process.exit === null) return;
    const { exit, ready: wasUp, killedMs } = process;
    host.processes.delete(uuid);
    const aliveMs = process.endedMs ?? undefined;
    this.#node.soon(() => this.executor.handle({ kind: "ended", uuid, exit, wasUp, aliveMs, killedMs }));
  }

  perform(request: MachineRequest, signal: AbortSignal): Pending<Result> {
    let hasOutcome = false;
    return pending(this.#node, (done, failed) =>
      this.#begin(request, {
        done: (result) => {
          hasOutcome = true;
          done(result);
        },
        failed: (reason) => {
          hasOutcome = true;
          failed(reason);
        },
        isOpen: () => !hasOutcome && !signal.aborted,
      }),
    );
  }

  readonly answerMemory: MachineVms["answerMemory"] = (answer) => this.memory.answer(answer);

  // Virtual processes have no handles that must be watched or closed.
  settled(): void {}
  release(): void {}
  stop(): void {}

  #begin(request: MachineRequest, waiting: Waiting): void {
    const { slowVmsMs } = this.#node.world;
    if (slowVmsMs === 0 || urgent.has(request.kind)) return this.#perform(request, waiting);
    const delayMs = this.#node.chance.between(0, slowVmsMs);
    this.#node.later(delayMs, () => void (waiting.isOpen() && this.#perform(request, waiting)));
  }

  #perform(request: MachineRequest, waiting: Waiting): void {
    const { done } = waiting;
    const { host } = this.#node;
    const { own } = this.stamps;
    if (isCephRequest(request))
      return run(performInCeph(this.#node, this.tools, request), done, (error) => {
        if (!(error instanceof UserError)) throw error;
        waiting.failed(error);
      });
    switch (request.kind) {
      case "launch":
        // The daemon may crash between the trace line and the start of the process.
        if (mayCrashInLaunch(this.#node)) throw new Died();
        if (this.#node.clock.localMs() >= (request.leaseUntilMs ?? Infinity))
          return waiting.failed(leaseExpired(request.spec.name));
        if (request.volume !== undefined && !host.images.open(request.uuid, request.volume.image))
          return waiting.failed(new UserError("POOL_UNAVAILABLE", "QEMU cannot open the image"));
        return done(host.launch(request));
      case "adopt":
        return done(host.findVm(request.uuid));
      case "list-directories":
        return done(host.directories());
      case "check-volume":
      case "make-volume":
        return host.perform(request, {
          ...waiting,
          done: (damage) => (damage === undefined ? runFor(waiting, this.#stampStart(request), done) : done(damage)),
        });
      case "advance-stamp":
        return runFor(
          waiting,
          own.advance(request.uuid, request.occasion, () => !waiting.isOpen()),
          done,
        );
      case "copy-volume":
        return fetchVolume(this.#node, this.stamps, request, waiting);
      case "fetch-memory":
        if (request.diskMib === 0) return this.memory.fetch(request, waiting);
        return runFor(waiting, beforeFill(this.#node, request.question.uuid), () =>
          this.memory.fetch(request, {
            ...waiting,
            done: (result) => runFor(waiting, own.afterArrival(request.question.uuid), () => done(result)),
          }),
        );
      case "mirror-volume":
        return this.memory.mirror(request.question, waiting);
      case "send-memory":
        return runFor(waiting, requireMatch(own.check(request.question.uuid)), () =>
          this.memory.send(request, waiting),
        );
      case "confirm-volume":
        return runFor(waiting, askOwner(this.#node, request.uuid), ({ ownFile }) => done(ownFile === "sound"));
      case "delete-copy":
      case "remove-directory":
        // A VM without a disk has an empty simulated one.
        if (!this.#hasVolume(request)) return host.perform(request, waiting);
        return runFor(waiting, admitDeletion(this.#node, request.uuid), () => host.perform(request, waiting));
      case "await-pool":
        return done();
      case "read-end-reason":
        return done(null);
      case "read-output":
        return done("");
      default:
        return host.perform(request, waiting);
    }
  }

  #hasVolume(request: Extract<MachineRequest, { kind: "delete-copy" | "remove-directory" }>): boolean {
    return request.kind === "delete-copy" || hasVolume(request.spec);
  }

  *#stampStart({ kind, uuid }: Extract<MachineRequest, { kind: "check-volume" | "make-volume" }>): Task<Result> {
    const { own } = this.stamps;
    return (kind === "check-volume" ? yield* own.check(uuid, true) : null) ?? (yield* own.advance(uuid, "start"));
  }
}
