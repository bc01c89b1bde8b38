/**
 * Acquires and renews the lease of this worker (row W6, `spec/MCLease.tla`). `LeaseKeeper` decides whether the lease is
 * held, and this file decides when to send which request. `step` receives an event and returns effects, which the
 * daemon or the simulator carries out in their order (`core/loops/lease-loop.ts`). They report every answer as an
 * event.
 *
 * - To acquire a lease, the worker first finishes its adoption, and reads the latest state. Then it submits
 *   `lease-acquire`, which names the lease that it replaces, so a delayed command cannot replace a newer one.
 * - A renewal is a question to the leader, and not an entry. Each granted one becomes the deadline of the watchdogs.
 *
 * A request without an answer counts as neither granted nor refused. It is repeated, and each answer carries its
 * question, so a late answer extends the lease only from the time when that question was sent.
 */

import { unreachable } from "../../../base/assert.ts";
import type { Command, Reply } from "../../state-machine/model/commands.ts";
import { LeaseKeeper } from "./lease-keeper.ts";
import { type LeaseTerms, onLeaseLossOf } from "../../state-machine/decisions/failover/lease-terms.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { log, type RecordEffect } from "../record-effect.ts";

/** A request about the lease with this epoch, and the time when it was sent. Epoch 0 means that there was no lease. */
export interface LeaseQuestion {
  readonly epoch: number;
  readonly sentMs: number;
  /** The lease version and duration of a renewal. Defaults: the epoch, and the configured duration. */
  readonly version?: number;
  readonly leaseMs?: number;
}

export type LeaseEvent =
  /** Time has passed, or the applied state has changed. */
  | { readonly kind: "time" }
  /** The node is about to become a worker and needs a lease for that. */
  | { readonly kind: "wanted" }
  /** The daemon is about to stop in order to start again, and needs a lease that lasts until then. */
  | { readonly kind: "restarting" }
  /** Answer to `change-terms`, or its time limit. */
  | { readonly kind: "terms-answered" }
  /** Answer to `read`. `isCurrent`: the applied state includes everything that was committed before the request. */
  | { readonly kind: "read-answered"; readonly question: LeaseQuestion; readonly isCurrent: boolean }
  /** Answer to `acquire`, or null if there was none in time. */
  | { readonly kind: "acquire-answered"; readonly question: LeaseQuestion; readonly reply: Reply | null }
  /** Answer to `renew`. */
  | { readonly kind: "renew-answered"; readonly question: LeaseQuestion; readonly isGranted: boolean };

export type LeaseEffect =
  | RecordEffect
  /** Wait until the applied state includes everything that is committed now. */
  | { readonly kind: "read"; readonly question: LeaseQuestion }
  /** Submit the command. */
  | { readonly kind: "acquire"; readonly question: LeaseQuestion; readonly command: Command }
  /** Submit the command, which changes the durations of the lease. */
  | { readonly kind: "change-terms"; readonly command: Command }
  /** Ask the leader to acknowledge a renewal. */
  | { readonly kind: "renew"; readonly question: LeaseQuestion }
  /** Make the watchdogs end every VM here at `untilMs`, including VMs that start later. */
  | { readonly kind: "set-deadline"; readonly untilMs: number }
  /** Stop or freeze every VM here at once. */
  | { readonly kind: "end-vms" }
  /** Kill the frozen guests. */
  | { readonly kind: "end-frozen" }
  /** The watchdogs have the deadline of a new lease, so VMs may start. */
  | { readonly kind: "check-vms" };

/** The state of the worker at the time of an event. */
export interface WorkerView {
  /** From the clock that the watchdogs of the VMs use as well. */
  readonly nowMs: number;
  readonly state: ReplicatedState;
  /** The number of VMs that run here, without those that outlive the lease, and those that are frozen. */
  readonly running: number;
  readonly frozen?: number;
  /** Whether the VMs of an earlier daemon have been adopted. */
  readonly isAdopted: boolean;
}

export interface LeaseTimes {
  /** Time from a granted renewal to the next one. */
  readonly renewEveryMs: number;
  /**
   * Time from a failed renewal (no leader, or a lost answer) to the next one: while the lease is held, and without a
   * lease.
   */
  readonly retryEveryMs: number;
  readonly retryWithoutLeaseEveryMs: number;
  /** Time without an answer after which a request is repeated. */
  readonly renewTimeoutMs: number;
  readonly acquireTimeoutMs: number;
}

export interface WorkerLeaseOptions {
  readonly self: NodeId;
  readonly terms: LeaseTerms;
  /** The intervals, or those for each duration of the lease. */
  readonly times: LeaseTimes | ((terms: LeaseTerms) => LeaseTimes);
  /** Identifies this process of the daemon. */
  readonly daemon?: string;
}

export class WorkerLease {
  readonly #options: WorkerLeaseOptions;
  readonly #keeper: LeaseKeeper;
  /** The requests in progress. */
  #acquiring: LeaseQuestion | null = null;
  #renewing: LeaseQuestion | null = null;
  /** The times when the last renewal and the last granted renewal were sent. */
  #sentMs = -Infinity;
  #grantedMs = -Infinity;
  /** No command about the durations is submitted before this time. Infinity means that one is in progress. */
  #changeNotBeforeMs = -Infinity;
  /** The duration of the last renewal that was sent. */
  #sentLeaseMs = 0;
  #times: LeaseTimes;
  /** Whether the log already has a message that the VMs are stopped. There is one for each lease. */
  #isEndLogged = false;

  constructor(options: WorkerLeaseOptions, nowMs: number) {
    this.#options = options;
    this.#keeper = new LeaseKeeper(options.self, options.terms, nowMs, options.daemon);
    this.#times = this.#timesFor(options.terms);
  }

  #timesFor(terms: LeaseTerms): LeaseTimes {
    const { times } = this.#options;
    return typeof times === "function" ? times(terms) : times;
  }

  /** The intervals for the present duration of the lease. */
  get times(): LeaseTimes {
    return this.#times;
  }

  /** When the lease ends. */
  get untilMs(): number {
    return this.#keeper.untilMs;
  }

  /** Whether VMs may be started here now. */
  mayRun({ state, nowMs }: Pick<WorkerView, "state" | "nowMs">): boolean {
    return this.#keeper.mayRun(state, nowMs);
  }

  step(event: LeaseEvent, view: WorkerView): readonly LeaseEffect[] {
    switch (event.kind) {
      case "time":
        return this.#passTime(view);
      case "wanted":
        this.#keeper.requestLease();
        return [];
      case "restarting":
        this.#keeper.terms.isRestarting = true;
        return this.#passTime(view);
      case "terms-answered":
        this.#changeNotBeforeMs = view.nowMs + this.#times.retryWithoutLeaseEveryMs;
        return [];
      case "read-answered":
        return this.#acquire(event.question, event.isCurrent, view);
      case "acquire-answered":
        return this.#endAcquiring(event.question, event.reply);
      case "renew-answered":
        return this.#endRenewal(event.question, event.isGranted, view);
      default:
        return unreachable(event);
    }
  }

  #passTime(view: WorkerView): readonly LeaseEffect[] {
    const { state, nowMs, running, frozen } = view;
    this.#times = this.#timesFor(this.#keeper.terms.usual(state));
    const next = this.#keeper.next(state, nowMs, running, frozen);
    switch (next.kind) {
      case "idle":
        return [];
      case "end":
        return this.#endVms(view);
      case "give-up":
        return [{ kind: "end-frozen" }];
      case "lost": {
        const { epoch } = next;
        const line = log("warn", "the lease was lost, and no VM runs here", { epoch });
        return [{ kind: "trace", step: { event: "LoseLease", epoch } }, line];
      }
      case "ask":
        return view.isAdopted ? this.#read(next.epoch, nowMs) : [];
      case "renew":
        return [...this.#changeTerms(view), ...this.#renew(next, view)];
      default:
        return unreachable(next);
    }
  }

  #endVms({ state, running }: WorkerView): readonly LeaseEffect[] {
    if (this.#isEndLogged) return [{ kind: "end-vms" }];
    this.#isEndLogged = true;
    const fate = onLeaseLossOf(state) === "freeze" ? "frozen or ended" : "ended";
    return [log("warn", `the lease has ended, so all VMs here are ${fate}`, { vms: running }), { kind: "end-vms" }];
  }

  /**
   * The state of this node may be outdated and contain an old lease, so it is updated before the command is submitted.
   */
  #read(epoch: number, nowMs: number): readonly LeaseEffect[] {
    if (this.#isAcquiring(nowMs)) return [];
    this.#acquiring = { epoch, sentMs: nowMs };
    return [{ kind: "read", question: this.#acquiring }];
  }

  #isAcquiring(nowMs: number): boolean {
    return this.#acquiring !== null && nowMs - this.#acquiring.sentMs < this.#times.acquireTimeoutMs;
  }

  #acquire(
    question: LeaseQuestion,
    isCurrent: boolean,
    { state, running, frozen = 0 }: WorkerView,
  ): readonly LeaseEffect[] {
    if (question !== this.#acquiring) return [];
    const { self } = this.#options;
    const terms = this.#keeper.terms.usual(state);
    const { epoch } = question;
    if (!isCurrent || (state.leases.get(self)?.epoch ?? 0) !== epoch || running + frozen > 0) {
      this.#acquiring = null;
      return [];
    }
    return [
      { kind: "trace", step: { event: "AskLease", epoch } },
      { kind: "acquire", question, command: { kind: "lease-acquire", node: self, epoch, ...terms } },
    ];
  }

  #endAcquiring(question: LeaseQuestion, reply: Reply | null): readonly LeaseEffect[] {
    if (question === this.#acquiring) this.#acquiring = null;
    if (reply === null || reply.ok) return [];
    return [log("info", "a lease was refused", { code: reply.code, reason: reply.message })];
  }

  #changeTerms({ state, nowMs }: WorkerView): readonly LeaseEffect[] {
    const lease = state.leases.get(this.#options.self);
    if (lease === undefined || nowMs < this.#changeNotBeforeMs || this.#isAcquiring(nowMs)) return [];
    const command = this.#keeper.terms.change(state, lease, this.#grantedMs);
    if (command === null) return [];
    this.#changeNotBeforeMs = Infinity;
    return [{ kind: "change-terms", command }];
  }

  #renew({ epoch, version }: Pick<LeaseQuestion, "epoch" | "version">, view: WorkerView): readonly LeaseEffect[] {
    const { nowMs, state } = view;
    const lease = state.leases.get(this.#options.self);
    const leaseMs = lease === undefined ? null : this.#keeper.terms.renewalMs(state, lease);
    if (leaseMs === null) return [];
    const { renewEveryMs, retryEveryMs, retryWithoutLeaseEveryMs, renewTimeoutMs } = this.#times;
    if (this.#isAcquiring(nowMs)) return [];
    if (this.#renewing !== null && nowMs - this.#renewing.sentMs < renewTimeoutMs) return [];
    const isHeld = this.mayRun(view);
    const isLonger = leaseMs > this.#sentLeaseMs;
    if (!isLonger && isHeld && nowMs - this.#grantedMs < renewEveryMs) return [];
    if (!isLonger && nowMs - this.#sentMs < (isHeld ? retryEveryMs : retryWithoutLeaseEveryMs)) return [];
    this.#sentMs = nowMs;
    this.#sentLeaseMs = leaseMs;
    this.#keeper.terms.noteRenewal(leaseMs, nowMs);
    const duration = leaseMs === this.#options.terms.leaseMs ? {} : { leaseMs };
    this.#renewing = { epoch, sentMs: nowMs, ...(version === undefined ? {} : { version }), ...duration };
    return [{ kind: "renew", question: this.#renewing }];
  }

  /** A late answer counts too. The lease always begins when the request was sent. */
  #endRenewal(question: LeaseQuestion, isGranted: boolean, view: WorkerView): readonly LeaseEffect[] {
    if (question === this.#renewing) this.#renewing = null;
    if (!isGranted || this.#isAcquiring(view.nowMs)) return [];
    const { epoch, sentMs } = question;
    this.#grantedMs = Math.max(this.#grantedMs, sentMs);
    const effects: LeaseEffect[] = [];
    const isNew = this.#keeper.granted(epoch, sentMs, view.nowMs, question.leaseMs);
    if (isNew) {
      this.#isEndLogged = false;
      const step = { event: "HoldLease", epoch: this.#keeper.heldEpoch } as const;
      effects.push({ kind: "trace", step }, log("info", "the lease is held", { epoch }));
    }
    if (!this.mayRun(view)) return effects;
    effects.push({ kind: "set-deadline", untilMs: this.untilMs });
    if (isNew) effects.push({ kind: "check-vms" });
    return effects;
  }
}
