/**
 * Decides how long each renewal of this worker lasts, and when its lease record changes (`spec/LeaseTerms.tla`; row W16
 * of `test/conformance.md`).
 *
 * The duration changes while VMs run, for example for a restart of the daemon. The leader waits for as long as the
 * record says. So no watchdog may get a later deadline than the record allows, or than a pending change of the record
 * will allow. A deadline cannot be shortened, because a guard sleeps until it; it must expire.
 *
 * - To lengthen the lease, the worker changes the record first (`terms-set`), and then sends longer renewals.
 * - To shorten it, the worker sends shorter renewals first, and changes the record as the long deadlines run out.
 *
 * After a crash, the next daemon knows neither the deadlines nor the pending commands of the former one. It assumes the
 * latest possible deadline. If the former daemon has changed the record, it renews only after it has written a version
 * of its own, which makes those commands void.
 */

import {
  failoverAfterOf,
  onLeaseLossOf,
  hasSetFailover,
  type LeaseTerms,
  termsFor,
  versionOf,
} from "../../state-machine/decisions/failover/lease-terms.ts";
import type { TermsCommand } from "../../state-machine/model/cluster/cluster-settings.ts";
import type { LeaseRecord } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";

/** The lease of a daemon that stops in order to start again. */
export const restartLeaseMs = 300_000;

/** Returns the durations that the cluster has set, or else the `configured` ones of the node. */
function usualTerms(state: ReplicatedState, configured: LeaseTerms): LeaseTerms {
  const afterMs = failoverAfterOf(state);
  return afterMs === undefined ? configured : termsFor(afterMs);
}

/**
 * Returns the lease that limits how long a leader waits for its slow disk. If the end of a lease only freezes guests, a
 * short failover time does not lower that limit: on slower disks, every leader would give up at its first write.
 */
export function stallLeaseMs(state: ReplicatedState, configured: LeaseTerms): number {
  const { leaseMs } = usualTerms(state, configured);
  return onLeaseLossOf(state) === "freeze" ? Math.max(leaseMs, configured.leaseMs) : leaseMs;
}

export class TermsKeeper {
  readonly #configured: LeaseTerms;
  /** Identifies this process of the daemon. */
  readonly #daemon: string;
  readonly #startedMs: number;
  isRestarting = false;
  /** For each lease duration: the latest deadline that a renewal with this duration may have set. */
  readonly #deadlines = new Map<number, number>();
  /** The shortest lease that a command for this version may write. */
  #proposed = { version: 0, leaseMs: Infinity };

  constructor(configured: LeaseTerms, daemon: string, nowMs: number) {
    this.#configured = configured;
    this.#daemon = daemon;
    this.#startedMs = nowMs;
  }

  /** Returns the durations for a daemon that keeps running. */
  usual(state: ReplicatedState): LeaseTerms {
    return usualTerms(state, this.#configured);
  }

  #wanted(state: ReplicatedState): LeaseTerms {
    const usual = this.usual(state);
    return this.isRestarting ? { ...usual, leaseMs: Math.max(usual.leaseMs, restartLeaseMs) } : usual;
  }

  /** Returns whether the record has the wanted durations, or can get them while VMs run. */
  canKeep(state: ReplicatedState, lease: LeaseRecord): boolean {
    if (isSame(lease, this.#wanted(state)) || lease.changed !== undefined || hasSetFailover(state)) return true;
    return isSame(lease, this.#configured);
  }

  /**
   * Returns the duration of a renewal that is sent now. Null if none may be sent: an earlier daemon may have submitted
   * a shorter lease, which only another version of the record makes void.
   */
  renewalMs(state: ReplicatedState, lease: LeaseRecord): number | null {
    if (lease.changed !== undefined && lease.changed.by !== this.#daemon) return null;
    const proposedMs = this.#proposed.version === versionOf(lease) ? this.#proposed.leaseMs : Infinity;
    return Math.min(this.#wanted(state).leaseMs, lease.leaseMs, proposedMs);
  }

  /** Must be called when a renewal is sent, because its answer may come at any later time. */
  noteRenewal(leaseMs: number, sentMs: number): void {
    this.#deadlines.set(leaseMs, Math.max(this.#deadlines.get(leaseMs) ?? 0, sentMs + leaseMs));
  }

  /** Returns the command to submit, if any. `grantedMs` is when the last granted renewal was sent. */
  change(state: ReplicatedState, lease: LeaseRecord, grantedMs: number): TermsCommand | null {
    const wanted = this.#wanted(state);
    const isOwn = lease.changed?.by === this.#daemon;
    if (isSame(lease, wanted) && (isOwn || lease.changed === undefined)) return null;
    // An earlier daemon may have renewed until the start of this one.
    if (!isOwn) this.noteRenewal(lease.leaseMs, this.#startedMs);
    const isLonger = wanted.leaseMs > lease.leaseMs || wanted.killBudgetMs > lease.killBudgetMs;
    const terms = isOwn && !isLonger ? this.#shorter(lease, wanted, grantedMs) : longest(lease, wanted);
    if (terms === null) return null;
    const version = versionOf(lease);
    const before = this.#proposed.version === version ? this.#proposed.leaseMs : Infinity;
    this.#proposed = { version, leaseMs: Math.min(before, terms.leaseMs) };
    const usualMs = this.usual(state).leaseMs;
    return { kind: "terms-set", node: lease.node, version, ...terms, usualMs, by: this.#daemon };
  }

  /**
   * Returns shorter terms that still cover all deadlines, or null. The leader counts from a renewal sent at `grantedMs`
   * or later. A long lease is halved in steps, so that a failover waits little longer than the old deadline.
   */
  #shorter(lease: LeaseRecord, wanted: LeaseTerms, grantedMs: number): LeaseTerms | null {
    const longer = [...this.#deadlines].filter(([leaseMs]) => leaseMs > wanted.leaseMs);
    const neededMs = Math.ceil(Math.max(0, ...longer.map(([, untilMs]) => untilMs - grantedMs)));
    if (neededMs <= wanted.leaseMs) return wanted;
    return neededMs <= lease.leaseMs / 2 ? { leaseMs: neededMs, killBudgetMs: lease.killBudgetMs } : null;
  }
}

function isSame(one: LeaseTerms, other: LeaseTerms): boolean {
  return one.leaseMs === other.leaseMs && one.killBudgetMs === other.killBudgetMs;
}

function longest(one: LeaseTerms, other: LeaseTerms): LeaseTerms {
  return {
    leaseMs: Math.max(one.leaseMs, other.leaseMs),
    killBudgetMs: Math.max(one.killBudgetMs, other.killBudgetMs),
  };
}
