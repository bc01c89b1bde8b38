/**
 * The leader's record of the leases of workers (`spec/MCLease.tla`; rows W1, W5, W6 and W9 of `test/conformance.md`).
 *
 * The leader cannot tell a dead worker from an unreachable one, so it must wait until the lease has certainly ended:
 *
 * 1. `acknowledge` records when each renewal arrived, by the leader's clock. The worker counts from the earlier moment
 *    at which it sent the renewal.
 * 2. `expiries` returns the leases that were not renewed for the failover time. That time is never shorter than the
 *    lease, plus the clock drift, plus the kill budget (`leastFailoverMs`).
 * 3. When the log has the expiry, `moves` returns the VMs that must get another worker, at a limited rate.
 *
 * Once it has given up a lease, the leader acknowledges no renewal of it in the same term, because the entry may still
 * be committed. The record is neither stored nor replicated. A new leader gives every worker the full time, so a crash
 * of the leader can delay a failover, but never brings it forward.
 *
 * A leader may keep its quorum while a switch cuts off most workers (`spec/MCOutages.tla`). Their guests are frozen,
 * and continue unless the leader gives up their leases. So while more than half of the workers are overdue, which is
 * an *outage*, it gives up none. It counts from the overdue renewal on, because workers that fall silent together reach
 * the failover time one by one. They also return one by one, so each silent worker gets a *grace* of one failover time,
 * which runs only while there is no outage. A silence has only one grace. Otherwise a worker that flaps could keep a
 * dead one from failing over for ever.
 */

import { present } from "../../../base/assert.ts";
import { inFailoverOrder, mustLeave } from "../../state-machine/decisions/failover/failover-order.ts";
import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import { failoverAfterOf, usualLeaseMs, versionOf } from "../../state-machine/decisions/failover/lease-terms.ts";
import { Pace } from "./pace.ts";
import { listVms } from "../../state-machine/state/query.ts";
import type { LeaseRecord, NodeId, VmRecord } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";

export interface FailoverPolicy {
  /** Time from the last acknowledged renewal until other workers may take over the VMs. */
  readonly failoverAfterMs: number;
  /** Maximum difference between the rates of two clocks, in thousandths. */
  readonly driftPermille: number;
  /**
   * A worker is healthy if the time since its last renewal is below the first value, degraded below the second, and
   * failed otherwise.
   */
  readonly degradedAfterMs: number;
  readonly failedAfterMs: number;
  /**
   * Maximum number of VMs that may move within a minute. If more VMs have to move, the cause may be the leader itself.
   */
  readonly movesPerMinute: number;
  /** Replaces `overdueShare` for outages, if workers renew less often than daemons do. */
  readonly overdueShare?: number;
}

export type Health = "healthy" | "degraded" | "failed";

/** The reason why a lease is declared expired. The fields are those of the trace. */
export interface Expiry {
  readonly worker: NodeId;
  readonly epoch: number;
  readonly silentMs: number;
  readonly failoverAfterMs: number;
  readonly leaseMs: number;
  readonly killBudgetMs: number;
  readonly driftPermille: number;
}

/**
 * Fraction of a lease after which a renewal is overdue. A worker renews every tenth of its lease, so three renewals are
 * then missing.
 */
export const overdueShare = 0.3;

/** Fraction of its lease for which a silent worker is always healthy: it has missed two renewals at most. */
const healthyShare = 0.25;

/**
 * Returns the minimum time after which another worker may run the VMs of a worker with this lease: see "Leases and
 * failover" in docs/reference/failover.md.
 */
export function leastFailoverMs(lease: Pick<LeaseRecord, "leaseMs" | "killBudgetMs">, driftPermille: number): number {
  return Math.ceil((lease.leaseMs * (1000 + driftPermille)) / 1000) + lease.killBudgetMs;
}

/** The last lease of a worker that was renewed or seen, and the time. */
interface Renewal {
  readonly epoch: number;
  ms: number;
  /** What is left of the grace. Absent if this silence has met no outage. */
  graceMs?: number | undefined;
}

export class LeaseBook {
  readonly #policy: FailoverPolicy;
  readonly #pace: Pace;
  readonly #renewals = new Map<NodeId, Renewal>();
  /** Epochs for which no renewal is acknowledged any more, even if the entry that declares them expired is lost. */
  readonly #givenUp = new Map<NodeId, number>();
  #term: number | null = null;
  #observedMs = 0;
  /** The failover time of the cluster, as last seen. */
  #afterMs: number | undefined;
  #isOutage = false;
  /** When `#isOutage` was decided. */
  #followedMs = 0;

  constructor(policy: FailoverPolicy, pace = new Pace(policy.movesPerMinute)) {
    this.#policy = policy;
    this.#pace = pace;
  }

  /**
   * Must be called before every use. After a new term, or after a pause in which this leader may have missed renewals,
   * all times start again. Waiting longer is always safe.
   */
  observe(term: number, nowMs: number): void {
    const paused = nowMs - this.#observedMs > (this.#afterMs ?? this.#policy.failoverAfterMs) / 4;
    this.#observedMs = nowMs;
    if (term === this.#term && !paused) return;
    if (term !== this.#term) this.#givenUp.clear();
    this.#term = term;
    this.#isOutage = false;
    for (const renewal of this.#renewals.values()) {
      renewal.ms = nowMs;
      renewal.graceMs = undefined;
    }
  }

  /**
   * Records a renewal. Returns true if it counts. Before the call, a quorum must have confirmed the leader of `term` by
   * a round that began after the request was received (`receivedMs`), and everything that was committed before must be
   * applied. `version` is the epoch of the lease, or the index of the last change of its durations.
   */
  acknowledge(state: ReplicatedState, node: NodeId, version: number, receivedMs: number): boolean {
    const lease = state.leases.get(node);
    if (lease?.held !== true || versionOf(lease) !== version || this.#givenUp.get(node) === lease.epoch) return false;
    const renewal = this.#renewalOf(lease, receivedMs);
    renewal.ms = Math.max(renewal.ms, receivedMs);
    renewal.graceMs = undefined;
    return true;
  }

  /**
   * Returns the time since the last acknowledged renewal. If there was none, the time since this leader could receive
   * one.
   */
  silentMs(state: ReplicatedState, node: NodeId, nowMs: number): number {
    const lease = state.leases.get(node);
    return lease === undefined ? 0 : Math.max(0, nowMs - this.#renewalOf(lease, nowMs).ms);
  }

  /**
   * Whether no renewal of the worker is overdue. A worker renews its lease about ten times within its duration; the
   * thresholds for its health do not matter here.
   */
  isRenewing(state: ReplicatedState, node: NodeId, nowMs: number): boolean {
    const lease = state.leases.get(node);
    if (lease?.held !== true) return false;
    return (
      this.silentMs(state, node, nowMs) < Math.max(this.#policy.degradedAfterMs, usualLeaseMs(lease) * overdueShare)
    );
  }

  /** Returns the health of a worker. A worker without a lease has failed, whatever it reports. */
  health(state: ReplicatedState, node: NodeId, nowMs: number): Health {
    const lease = state.leases.get(node);
    if (lease?.held !== true) return "failed";
    const silentMs = this.silentMs(state, node, nowMs);
    if (silentMs < Math.max(this.#policy.degradedAfterMs, usualLeaseMs(lease) * healthyShare)) return "healthy";
    // A changed lease, as for a daemon restart, keeps the VMs running. So wait for the full failover time.
    const failedAfterMs = lease.changed === undefined ? this.#policy.failedAfterMs : this.#failoverMs(state, lease);
    return silentMs < failedAfterMs ? "degraded" : "failed";
  }

  /** Whether the last call of `expiries` has found an outage, and was in this term. */
  hasOutage(term: number): boolean {
    return this.#isOutage && term === this.#term;
  }

  /**
   * Returns the leases that must be declared expired now. Their renewals are not acknowledged any more. An outage and a
   * grace protect only workers that are still members. `isBusy` returns true for workers with a command in progress.
   */
  expiries(state: ReplicatedState, nowMs: number, isBusy: (node: NodeId) => boolean): readonly Expiry[] {
    this.#afterMs = failoverAfterOf(state);
    const held = state.workers
      .keys()
      .map((node) => state.leases.get(node))
      .filter((lease) => lease?.held === true) as LeaseRecord[];
    const isMember = ({ node }: LeaseRecord): boolean => !state.former.has(node);
    this.#followOutage(state, held.filter(isMember), nowMs);
    const isDue = (lease: LeaseRecord): boolean => {
      const { ms, graceMs = 0 } = this.#renewalOf(lease, nowMs);
      const isProtected = isMember(lease) && (this.#isOutage || graceMs > 0);
      return !isProtected && nowMs - ms >= this.#failoverMs(state, lease);
    };
    return held
      .filter((lease) => isDue(lease) && !isBusy(lease.node))
      .map(({ node }) => this.giveUp(state, node, nowMs));
  }

  /** Decides whether there is an outage. Gives silent workers their grace if so, and otherwise counts it down. */
  #followOutage(state: ReplicatedState, leases: readonly LeaseRecord[], nowMs: number): void {
    const { overdueShare: share = overdueShare } = this.#policy;
    const silentMs = (lease: LeaseRecord): number => nowMs - this.#renewalOf(lease, nowMs).ms;
    const silent = leases.filter((lease) => silentMs(lease) >= usualLeaseMs(lease) * share);
    // A daemon that restarts has announced its silence.
    const overdue = silent.filter((lease) => lease.leaseMs === usualLeaseMs(lease) || silentMs(lease) >= lease.leaseMs);
    // The outage may have lasted until just now.
    const passedMs = this.#isOutage ? 0 : nowMs - this.#followedMs;
    this.#followedMs = nowMs;
    this.#isOutage = overdue.length * 2 > leases.length;
    for (const lease of silent) {
      const renewal = this.#renewalOf(lease, nowMs);
      if (this.#isOutage) renewal.graceMs ??= this.#failoverMs(state, { ...lease, leaseMs: usualLeaseMs(lease) });
      else if (renewal.graceMs !== undefined) renewal.graceMs -= passedMs;
    }
  }

  /** Acknowledges no more renewals of the present lease of `node`. */
  giveUp(state: ReplicatedState, node: NodeId, nowMs: number): Expiry {
    const lease = present(state.leases.get(node), "a worker that is given up had a lease");
    const { epoch, leaseMs, killBudgetMs } = lease;
    this.#givenUp.set(node, epoch);
    const { driftPermille } = this.#policy;
    const silentMs = Math.floor(nowMs - this.#renewalOf(lease, nowMs).ms);
    return {
      worker: node,
      epoch,
      silentMs,
      failoverAfterMs: this.#failoverMs(state, lease),
      leaseMs,
      killBudgetMs,
      driftPermille,
    };
  }

  /**
   * Returns the VMs that must leave workers without a lease, up to the number that may move now. Each counts as moved.
   */
  moves(state: ReplicatedState, nowMs: number, isBusy: (name: string) => boolean): readonly VmRecord[] {
    const lost = new Set([...state.usage.keys()].filter((node) => isExpired(state, node)));
    // Return early: a large failover is rate-limited for minutes, and sorting all VMs in each call would be costly.
    if (lost.size === 0 || this.#pace.left(nowMs) === 0) return [];
    const leaving = listVms(state).filter((vm) => lost.has(vm.owner) && mustLeave(state, vm) && !isBusy(vm.spec.name));
    return this.#pace.allow(inFailoverOrder(leaving), nowMs);
  }

  /** Returns the configured time, or a longer one if the lease of the worker requires it. */
  #failoverMs(state: ReplicatedState, lease: LeaseRecord): number {
    return Math.max(
      failoverAfterOf(state) ?? this.#policy.failoverAfterMs,
      leastFailoverMs(lease, this.#policy.driftPermille),
    );
  }

  #renewalOf(lease: LeaseRecord, nowMs: number): Renewal {
    let renewal = this.#renewals.get(lease.node);
    if (renewal?.epoch !== lease.epoch) this.#renewals.set(lease.node, (renewal = { epoch: lease.epoch, ms: nowMs }));
    return renewal;
  }
}
