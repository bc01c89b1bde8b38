/**
 * Carries out the decisions of `WorkerLease` about the lease of this daemon. It passes time and answers to it as
 * events.
 */

import { unreachable } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { Reply } from "../state-machine/model/commands.ts";
import type { LeaseTerms } from "../state-machine/decisions/failover/lease-terms.ts";
import { restartLeaseMs } from "../worker/lease/lease-terms.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import { WorkerLease } from "../worker/lease/worker-lease.ts";
import type { LeaseEffect, LeaseEvent, LeaseTimes, WorkerView } from "../worker/lease/worker-lease.ts";
import { OwnSession } from "./own-session.ts";
import type { LogRequests } from "./log-requests.ts";
import type { Cancel, Clock, ShellLog, Timers } from "./ports.ts";
import { spawn, wait, type Task } from "./task.ts";

/** The functions of the executor that the lease needs. */
export interface LeasedVms {
  /** Whether adoption is complete, so that all running VMs are known. */
  known(): boolean;
  /** The number of VMs that need the lease, without the frozen ones. */
  running(): number;
  frozen(): number;
  /** For the trace: the leader has granted the renewal that was sent at `askedMs`. */
  noteGrant(askedMs: number): void;
  /** Gives a new deadline to the watchdogs. */
  renew(untilMs: number): void;
  endAll(): void;
  endFrozen(): void;
  /** Checks the VMs when the watchdogs have the latest deadline. */
  wake(): void;
  /** Calls `done` when the watchdogs have the latest deadline. */
  whenRenewed(done: () => void): void;
}

export interface LeaseLoopOptions {
  readonly self: NodeId;
  readonly terms: LeaseTerms;
  readonly state: () => ReplicatedState;
  readonly requests: LogRequests;
  /** Unique id of the session with which leases are acquired. */
  readonly sessionId: string;
  readonly vms: LeasedVms;
  readonly trace: (step: TracedClusterStep) => void;
  readonly log: ShellLog;
  /** The clock that the watchdogs use as well: `sinceBootMs`. */
  readonly clock: Clock;
  readonly timers: Timers;
  /** Intervals that differ from those for `terms`. */
  readonly times?: Partial<LeaseTimes>;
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
  readonly #lease: WorkerLease;
  readonly #session: OwnSession;
  #stopTimer: Cancel | null = null;

  constructor(options: LeaseLoopOptions) {
    const { self, terms, clock, requests } = options;
    this.#options = options;
    const times = (present: LeaseTerms): LeaseTimes => ({ ...timesFor(present), ...options.times });
    this.#lease = new WorkerLease({ self, terms, times, daemon: options.sessionId }, clock());
    this.#session = new OwnSession(requests, options.sessionId);
  }

  start(): void {
    const everyMs = Math.max(10, Math.min(100, this.#options.terms.leaseMs / 20));
    this.#stopTimer = this.#options.timers.every(everyMs, () => this.#step({ kind: "time" }));
  }

  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  /** Whether VMs may be started here now. */
  mayRun(): boolean {
    return this.#lease.mayRun({ state: this.#options.state(), nowMs: this.#options.clock() });
  }

  /** Returns the time until the lease ends, and with it the running VMs; null if none runs. */
  leftMs(): number | null {
    const { vms, clock } = this.#options;
    return vms.running() === 0 ? null : Math.max(0, Math.floor(this.#lease.untilMs - clock()));
  }

  /** Gets a lease before this node is a worker. Throws `UserError TIMEOUT`. */
  *acquire(timeoutMs: number): Task<void> {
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
      yield* wait(requests.nextChange(Math.min(left, 50)));
    }
  }

  /**
   * Gets a lease that lasts until the daemon has started again, and gives it to the watchdogs. Returns false if the
   * cluster has not granted it in time. Without VMs, none is needed.
   */
  *prepareRestart(timeoutMs: number): Task<boolean> {
    const { clock, requests, vms } = this.#options;
    if (vms.running() === 0) return true;
    const beganMs = clock();
    const deadline = { isAsked: false, isWritten: false };
    this.#step({ kind: "restarting" });
    while (!deadline.isWritten && clock() < beganMs + timeoutMs) {
      const isGranted = this.mayRun() && this.#lease.untilMs >= beganMs + restartLeaseMs;
      if (isGranted && !deadline.isAsked) vms.whenRenewed(() => (deadline.isWritten = true));
      deadline.isAsked ||= isGranted;
      yield* wait(requests.nextChange(20));
      this.#step({ kind: "time" });
    }
    return deadline.isWritten;
  }

  #step(event: LeaseEvent): void {
    if (this.#stopTimer === null) return;
    for (const effect of this.#lease.step(event, this.#view())) this.#carryOut(effect);
  }

  #view(): WorkerView {
    const { state, clock, vms } = this.#options;
    return { nowMs: clock(), state: state(), running: vms.running(), frozen: vms.frozen(), isAdopted: vms.known() };
  }

  #carryOut(effect: LeaseEffect): void {
    const { trace, log, vms } = this.#options;
    switch (effect.kind) {
      case "trace":
        return trace(effect.step);
      case "log":
        return log[effect.level](effect.message, effect.fields);
      case "read":
        return spawn(this.#read(effect));
      case "acquire":
        return spawn(this.#acquire(effect));
      case "renew":
        return spawn(this.#renew(effect));
      case "change-terms":
        return spawn(this.#changeTerms(effect));
      case "set-deadline":
        return vms.renew(effect.untilMs);
      case "end-vms":
        return vms.endAll();
      case "end-frozen":
        return vms.endFrozen();
      case "check-vms":
        return vms.wake();
      default:
        return unreachable(effect);
    }
  }

  *#read({ question }: Extract<LeaseEffect, { kind: "read" }>): Task<void> {
    let isCurrent = false;
    try {
      yield* wait(this.#options.requests.linearize(answerTimeoutMs));
      isCurrent = true;
    } catch (error) {
      this.#logDelay(error);
    }
    this.#step({ kind: "read-answered", question, isCurrent });
  }

  *#acquire({ question, command }: Extract<LeaseEffect, { kind: "acquire" }>): Task<void> {
    let reply: Reply | null = null;
    try {
      reply = yield* this.#session.submit(command, answerTimeoutMs);
    } catch (error) {
      this.#logDelay(error);
    }
    this.#step({ kind: "acquire-answered", question, reply });
  }

  *#changeTerms({ command }: Extract<LeaseEffect, { kind: "change-terms" }>): Task<void> {
    try {
      yield* this.#session.submit(command, Math.min(answerTimeoutMs, this.#lease.times.renewTimeoutMs));
    } catch (error) {
      this.#logDelay(error);
    }
    this.#step({ kind: "terms-answered" });
  }

  #logDelay(error: unknown): void {
    this.#options.log.debug("no lease yet", { error: String(error) });
  }

  *#renew({ question }: Extract<LeaseEffect, { kind: "renew" }>): Task<void> {
    const { requests, self, log, clock, vms } = this.#options;
    const askedMs = clock();
    let isGranted = false;
    try {
      isGranted = yield* wait(
        requests.renewLease(self, question.version ?? question.epoch, this.#lease.times.renewTimeoutMs),
      );
    } catch (error) {
      log.warn("the lease could not be renewed", { error: String(error) });
    }
    if (isGranted) vms.noteGrant(askedMs);
    this.#step({ kind: "renew-answered", question, isGranted });
  }
}
