/**
 * A worker with its own log, for tests. Events return the effects as short lines. Requests succeed at once unless the
 * test holds them.
 */

import { workingLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import type { VmExit } from "../../../../../src/core/state-machine/model/records.ts";
import type { TracedClusterStep } from "../../../../../src/trace/event.ts";
import type {
  FoundVm,
  Request,
  Result,
  VmEffect,
  VmEvent,
  WriterAnswer,
} from "../../../../../src/core/worker/vms/event.ts";
import { step } from "../../../../../src/core/worker/vms/step.ts";
import { newWorker, type Worker } from "../../../../../src/core/worker/vms/worker.ts";
import { emptyState } from "../../../../../src/core/state-machine/state/state.ts";
import { StateLog, uuidFor, worker } from "../../state-machine/state-log.ts";
import type { ErrorCode } from "../../../../../src/base/errors.ts";

type Kind = Request["kind"];

export const exited = (how: VmExit["how"], code: number | null = null): VmExit => ({ how, code, signal: null });

/** Requests that succeed without a line, because few scenarios are about them. */
const quiet: readonly Kind[] = [
  "bring-image",
  "check-volume",
  "ask-guest",
  "catch-up",
  "list-directories",
  "renew",
  "find-addresses",
];

export class Scenario {
  readonly log: StateLog;
  readonly self: string;
  nowMs = 1_000;
  mayRun = true;
  /** Requests that wait until the test answers them. */
  readonly deferred = new Set<Kind>();
  /** The results of requests in this scenario. */
  readonly results = new Map<Kind, Result>();
  /** All trace lines and submitted commands so far. */
  readonly traced: TracedClusterStep[] = [];
  readonly answers = new Map<number, WriterAnswer["outcome"]>();
  readonly submitted: Command[] = [];
  readonly #open = new Map<Kind, number>();
  #worker: Worker;
  #lines: string[] = [];
  #events: VmEvent[] = [];
  #isBusy = false;

  constructor(self = "n1", level = workingLevel) {
    this.self = self;
    this.log = new StateLog(emptyState());
    this.log.accept({ kind: "cluster-init", clusterId: "cluster-1", level });
    for (const node of ["n1", "n2"]) this.log.accept(worker(node, { drivers: ["process", "qemu"] }));
    this.#worker = this.#newWorker();
    this.handle({ kind: "started", directories: [] });
  }

  #newWorker(): Worker {
    const moves = { advanceWithinMs: 120_000, handOverWithinMs: 5_000 };
    const limits = { bootDeadlineMs: 90_000, stopGraceMs: 30_000, moves };
    return newWorker({ self: this.self, drivers: new Set(["process", "qemu"]), ...limits }, this.#context());
  }

  get worker(): Worker {
    return this.#worker;
  }

  #context(): Pick<Worker, "state" | "nowMs" | "mayRun"> {
    return { state: this.log.state, nowMs: this.nowMs, mayRun: this.mayRun };
  }

  /** Restarts the daemon, which finds this state of some VMs, or no run directory. */
  restart(vms: string | readonly string[], found?: FoundVm): readonly string[] {
    this.#worker = this.#newWorker();
    this.results.set("adopt", found);
    return this.handle({
      kind: "started",
      directories: found === undefined ? [] : [vms].flat().map((vm) => uuidFor(vm)),
    });
  }

  /** Handles an event and returns the lines of its effects. */
  handle(event: VmEvent): readonly string[] {
    this.#events.push(event);
    if (this.#isBusy) return [];
    this.#isBusy = true;
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift())
      for (const effect of step(this.#worker, next, this.#context())) this.#carryOut(effect);
    this.#isBusy = false;
    return this.#lines.splice(0);
  }

  /** Applies a command to the log and notifies the worker. */
  ask(command: Command): readonly string[] {
    this.log.accept(command);
    return this.handle({ kind: "changed" });
  }

  pass(ms: number): readonly string[] {
    this.nowMs += ms;
    return this.handle({ kind: "time" });
  }

  /** Reports that the process of a VM has ended by itself. */
  end(vm: string, exit: VmExit, wasUp = true): readonly string[] {
    return this.handle({ kind: "ended", uuid: uuidFor(vm), exit, wasUp });
  }

  /** Completes a held request. */
  succeed(kind: Kind, result?: Result): readonly string[] {
    return this.handle({ kind: "done", id: this.idOf(kind), result });
  }

  fail(kind: Kind, reason: string, code?: ErrorCode): readonly string[] {
    return this.handle({ kind: "failed", id: this.idOf(kind), reason, ...(code && { code }) });
  }

  idOf(kind: Kind): number {
    const id = this.#open.get(kind);
    if (id === undefined) throw new Error(`nothing waits for ${kind}`);
    return id;
  }

  #carryOut(effect: VmEffect): void {
    const line = effectText(effect);
    if (line !== null) this.#lines.push(line);
    if (effect.kind === "trace") this.traced.push(effect.step);
    if (effect.kind === "submit") this.submitted.push(effect.command);
    if (effect.kind === "answer-writer") return void this.answers.set(effect.id, effect.outcome);
    if (!("id" in effect) || effect.kind === "cancel" || effect.kind === "grant-job" || "refusal" in effect) return;
    this.#open.set(effect.kind, effect.id);
    if (this.deferred.has(effect.kind)) return;
    this.handle({ kind: "done", id: effect.id, result: this.#resultOf(effect) });
    if (effect.kind === "submit") this.handle({ kind: "changed" });
    const exit = exited("host-stop");
    if (effect.kind === "stop") this.handle({ kind: "ended", uuid: effect.uuid, exit, wasUp: true });
  }

  #resultOf(request: Request): Result {
    if (this.results.has(request.kind)) return this.results.get(request.kind);
    switch (request.kind) {
      case "submit":
        return this.log.run(request.command);
      case "launch":
        return { launchedMs: this.nowMs };
      case "list-directories":
        return [];
      case "read-output":
        return "";
      case "find-addresses":
      case "fit-disks":
      case "read-end-reason":
      case "probe":
      case "sight":
        return null;
      case "ask-guest":
      case "check-data":
        return false;
      default:
        return undefined;
    }
  }
}

function effectText(effect: VmEffect): string | null {
  switch (effect.kind) {
    case "trace": {
      const { event, ...fields } = effect.step;
      const { generation = "", observed = "", how = "" } = fields as Record<string, string | number>;
      return ["trace", event, generation, observed, how].filter((word) => word !== "").join(" ");
    }
    case "submit": {
      const { command } = effect;
      const { observed = "", failure = null } = command as { observed?: string; failure?: string | null };
      return ["submit", command.kind, observed, failure ?? ""].filter((word) => word !== "").join(" ");
    }
    case "log":
      return effect.level === "info" ? null : `${effect.level}: ${effect.message}`;
    case "stop":
      return effect.force ? "stop by force" : `stop within ${effect.graceMs} ms`;
    case "refuse-memory":
      return `refuse-memory: ${effect.reason}`;
    case "refuse-job":
    case "cancel-job":
      return `${effect.kind}: ${effect.refusal.code} ${effect.refusal.message}`;
    case "wake":
    case "cancel":
      return null;
    default:
      return quiet.some((kind) => kind === effect.kind) ? null : effect.kind;
  }
}
