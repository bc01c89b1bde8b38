/**
 * Carries out the decisions of `WorkerLease` about the lease of this daemon. It passes time and answers to it as
 * events.
 */

import { unreachable } from "../../assert.ts";
import { UserError } from "../../errors.ts";
import type { LeaseTerms } from "../../worker/lease/lease-keeper.ts";
import type { NodeId } from "../../machine/model/records.ts";
import type { MachineState } from "../../machine/state/state.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import { WorkerLease } from "../../worker/lease/worker-lease.ts";
import type { LeaseEffect, LeaseEvent, LeaseTimes, WorkerView } from "../../worker/lease/worker-lease.ts";
import { every } from "../host/every.ts";
import type { Log } from "../host/log.ts";
import type { Clock } from "../../shell/ports.ts";
import { OwnSession } from "../requests/own-session.ts";
import type { Requests } from "../requests/requests.ts";

/** The functions of the executor that the lease needs. */
export interface LeasedVms {
  /** Whether adoption is complete, so that all running VMs are known. */
  known(): boolean;
  running(): number;
  renew(untilMs: number): Promise<void>;
  endAll(): void;
  wake(): void;
}

export interface LeaseLoopOptions {
  readonly self: NodeId;
  readonly terms: LeaseTerms;
  readonly machine: () => MachineState;
  readonly requests: Requests;
  readonly vms: LeasedVms;
  readonly trace: (step: TracedClusterStep) => void;
  readonly log: Log;
  /** The clock that the watchdogs use as well: `sinceBootMs`. */
  readonly clock: Clock;
}

const answerTimeoutMs = 5_000;

/**
 * Returns the intervals for this lease. There are ten renewals within its duration. If a daemon dies, most of the lease
 * is therefore left for its VMs, and the daemon can return in this time. The interval is also well below
 * the time after which a worker counts as degraded.
 */
function timesFor({ leaseMs }: LeaseTerms): LeaseTimes {
  return {
    renewEveryMs: leaseMs / 10,
    retryEveryMs: leaseMs / 40,
    retryWithoutLeaseEveryMs: 100,
    renewTimeoutMs: leaseMs / 2,
    acquireTimeoutMs: 2 * answerTimeoutMs,
  };
}

export class LeaseLoop {
  readonly #options: LeaseLoopOptions;
  readonly #times: LeaseTimes;
  readonly #lease: WorkerLease;
  readonly #session: OwnSession;
  #stopTimer: (() => void) | null = null;
  /** Resolves when the watchdogs have the latest deadline. */
  #deadlineSet = Promise.resolve();

  constructor(options: LeaseLoopOptions) {
    const { self, terms, clock, requests } = options;
    this.#options = options;
    this.#times = timesFor(terms);
    this.#lease = new WorkerLease({ self, terms, times: this.#times }, clock());
    this.#session = new OwnSession(requests);
  }

  start(): void {
    const everyMs = Math.max(10, Math.min(100, this.#options.terms.leaseMs / 20));
    this.#stopTimer = every(everyMs, () => this.#step({ kind: "time" }));
  }

  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  /** Whether VMs may be started here now. */
  mayRun(): boolean {
    return this.#lease.mayRun({ state: this.#options.machine(), nowMs: this.#options.clock() });
  }

  /** Returns the time until the lease ends, and with it the running VMs; null if none runs. */
  leftMs(): number | null {
    const { vms, clock } = this.#options;
    return vms.running() === 0 ? null : Math.max(0, Math.floor(this.#lease.untilMs - clock()));
  }

  /** Gets a lease before this node is a worker. Throws `UserError TIMEOUT`. */
  async acquire(timeoutMs: number): Promise<void> {
    const { clock, requests } = this.#options;
    const deadline = clock() + timeoutMs;
    this.#step({ kind: "wanted" });
    while (!this.mayRun()) {
      const left = deadline - clock();
      if (left <= 0)
        throw new UserError("TIMEOUT", "this node got no lease in time, so it cannot run VMs", {
          node: this.#options.self,
        });
      this.#step({ kind: "time" });
      await requests.nextChange(Math.min(left, 50));
    }
  }

  #step(event: LeaseEvent): void {
    if (this.#stopTimer === null) return;
    for (const effect of this.#lease.step(event, this.#view())) this.#carryOut(effect);
  }

  #view(): WorkerView {
    const { machine, clock, vms } = this.#options;
    return { nowMs: clock(), state: machine(), running: vms.running(), isAdopted: vms.known() };
  }

  #carryOut(effect: LeaseEffect): void {
    const { trace, log, vms } = this.#options;
    switch (effect.kind) {
      case "trace":
        return trace(effect.step);
      case "log":
        return log[effect.level](effect.message, effect.fields);
      case "read":
        return void this.#read(effect);
      case "acquire":
        return void this.#acquire(effect);
      case "renew":
        return void this.#renew(effect);
      case "set-deadline":
        this.#deadlineSet = vms.renew(effect.untilMs);
        return;
      case "end-vms":
        return vms.endAll();
      case "check-vms":
        return void this.#deadlineSet.then(() => vms.wake());
      default:
        return unreachable(effect);
    }
  }

  async #read({ question }: Extract<LeaseEffect, { kind: "read" }>): Promise<void> {
    const { requests } = this.#options;
    const isCurrent = await requests.linearize(answerTimeoutMs).then(
      () => true,
      (error: unknown) => this.#logDelay(error),
    );
    this.#step({ kind: "read-answered", question, isCurrent });
  }

  async #acquire({ question, command }: Extract<LeaseEffect, { kind: "acquire" }>): Promise<void> {
    const reply = await this.#session.submit(command, answerTimeoutMs).catch((error: unknown) => {
      this.#logDelay(error);
      return null;
    });
    this.#step({ kind: "acquire-answered", question, reply });
  }

  #logDelay(error: unknown): false {
    this.#options.log.debug("no lease yet", { error: String(error) });
    return false;
  }

  async #renew({ question }: Extract<LeaseEffect, { kind: "renew" }>): Promise<void> {
    const { requests, self, log } = this.#options;
    const isGranted = await requests
      .renewLease(self, question.epoch, this.#times.renewTimeoutMs)
      .catch((error: unknown) => {
        log.warn("the lease could not be renewed", { error: String(error) });
        return false;
      });
    this.#step({ kind: "renew-answered", question, isGranted });
  }
}
