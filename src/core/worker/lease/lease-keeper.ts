/**
 * Decides whether a worker holds its lease, and what it must do next (row W6, `spec/MCLease.tla`).
 *
 * The leader cannot tell a dead worker from one that is cut off. It may give the VMs to others only because the worker
 * ends them by itself first. The worker holds its lease while the log has it as the latest one, and the last granted
 * renewal has not run out. A renewal counts from the time when it was sent, on one monotonic clock. So the lease ends
 * here earlier than the leader, who counts from its arrival, assumes.
 *
 * When the lease is over, the keeper
 *
 * 1. has all guests frozen or killed, except the pinned ones;
 * 2. records the loss, as soon as none of them runs;
 * 3. renews the same lease if the log still has it. Otherwise it has the frozen guests killed, and asks for a new one.
 *
 * So a new lease proves that no guest of the former one is left, except the pinned ones. The keeper stores nothing: a
 * restarted daemon holds no lease until its first renewal is granted, and the watchdogs keep the former deadline
 * meanwhile.
 */

import { type LeaseTerms, versionOf } from "../../state-machine/decisions/failover/lease-terms.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { TermsKeeper } from "./lease-terms.ts";

export type KeeperStep =
  | { readonly kind: "idle" }
  /** Stop or freeze everything that runs here at once. */
  | { readonly kind: "end" }
  /** Kill the frozen guests, because the lease must be replaced. */
  | { readonly kind: "give-up" }
  /** No VM runs here: record that the lease is lost (`LoseLease`). */
  | { readonly kind: "lost"; readonly epoch: number }
  /** No VM runs here: ask for a new lease that replaces the one with this epoch (`AskLease`). */
  | { readonly kind: "ask"; readonly epoch: number }
  /** Renew the lease. `version` is the version of the lease record that the request must name. */
  | { readonly kind: "renew"; readonly epoch: number; readonly version?: number };

export class LeaseKeeper {
  readonly #self: NodeId;
  readonly #terms: LeaseTerms;
  readonly terms: TermsKeeper;
  readonly #startedMs: number;
  #wasHeld = false;
  #wanted = false;
  #holding = 0;
  #untilMs: number;

  /**
   * VMs of an earlier daemon may run for the duration of one lease until the first renewal. Their watchdogs may end
   * them earlier.
   */
  constructor(self: NodeId, terms: LeaseTerms, nowMs: number, daemon = "") {
    this.terms = new TermsKeeper(terms, daemon, nowMs);
    this.#startedMs = nowMs;
    this.#self = self;
    this.#terms = terms;
    this.#untilMs = nowMs + terms.leaseMs;
  }

  /** Requests a lease although the node is not a worker yet, because it is about to become one. */
  requestLease(): void {
    this.#wanted = true;
  }

  /** The epoch of the lease that this worker holds; 0: none. */
  get heldEpoch(): number {
    return this.#holding;
  }

  /** When the lease ends. */
  get untilMs(): number {
    return this.#untilMs;
  }

  /** Whether the lease is held and is the latest one in the log, as far as this node knows. */
  mayRun(state: ReplicatedState, nowMs: number): boolean {
    const lease = state.leases.get(this.#self);
    return this.#holding !== 0 && lease?.epoch === this.#holding && lease.held && nowMs < this.#untilMs;
  }

  /** Returns the next step. `runs` is the number of VMs that run here, without the `frozen` ones. */
  next(state: ReplicatedState, nowMs: number, runs: number, frozen = 0): KeeperStep {
    const lease = state.leases.get(this.#self);
    // The earlier daemon may have got a longer lease for its restart.
    if (!this.#wasHeld && lease?.changed !== undefined)
      this.#untilMs = Math.max(this.#untilMs, this.#startedMs + lease.leaseMs);
    const over = nowMs >= this.#untilMs || lease?.epoch !== this.#holding || !lease.held;
    if (this.#holding !== 0 && over) {
      if (runs > 0) return { kind: "end" };
      const epoch = this.#holding;
      this.#holding = 0;
      return { kind: "lost", epoch };
    }
    if (lease === undefined && !this.#wanted && !state.workers.has(this.#self)) return { kind: "idle" };
    const fits = lease?.held === true && this.terms.canKeep(state, lease);
    if (!fits && runs === 0 && frozen > 0) return { kind: "give-up" };
    if (!fits) return runs > 0 ? { kind: "end" } : { kind: "ask", epoch: lease?.epoch ?? 0 };
    if (this.#holding === 0 && runs > 0 && nowMs >= this.#untilMs) return { kind: "end" };
    return { kind: "renew", epoch: lease.epoch, ...(lease.changed && { version: versionOf(lease) }) };
  }

  /**
   * Records that the renewal sent at `sentMs` was acknowledged. Returns true if the lease was not held before
   * (`HoldLease`).
   */
  granted(epoch: number, sentMs: number, nowMs: number, leaseMs = this.#terms.leaseMs): boolean {
    const untilMs = sentMs + leaseMs;
    if (untilMs <= nowMs) return false;
    const fresh = this.#holding !== epoch;
    // The loss of an expired lease must be recorded before the lease can be held again.
    if (this.#holding !== 0 && (fresh || nowMs >= this.#untilMs)) return false;
    this.#untilMs = fresh ? untilMs : Math.max(this.#untilMs, untilMs);
    this.#holding = epoch;
    this.#wasHeld = true;
    return fresh;
  }
}
