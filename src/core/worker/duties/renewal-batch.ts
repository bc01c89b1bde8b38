/**
 * Renewals of leases that wait for a common round of heartbeats (`spec/MCRenewals.tla`). Each round has lines in the
 * traces of all voters, so the number of rounds must not grow with the workers. Waiting is safe, because a lease counts
 * from its request.
 */

import type { NodeId } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { PendingRenewal } from "./duty-event.ts";

/** With at most this many workers, renewals are not batched: each gets its own round. */
const fewWorkers = 7;
/** A renewal waits for this share of its lease, which is a quarter of the time until the next one. */
const waitShare = 1 / 40;
/** A daemon that has restarted needs a renewal before it starts VMs, however long its lease is. */
const longestWaitMs = 500;

export class RenewalBatch {
  #waiting: PendingRenewal[] = [];
  #dueMs = Infinity;
  /** By worker: the last renewal that a round has confirmed. */
  readonly #confirmed = new Map<NodeId, PendingRenewal>();

  add(renewal: PendingRenewal, state: ReplicatedState): void {
    this.#waiting.push(renewal);
    this.#dueMs = Math.min(this.#dueMs, renewal.receivedMs + this.#waitMs(renewal, state));
  }

  noteConfirmed(renewal: PendingRenewal): void {
    this.#confirmed.set(renewal.node, renewal);
  }

  /** Returns all waiting renewals as soon as one of them is due. */
  takeDue(nowMs: number): readonly PendingRenewal[] {
    if (nowMs < this.#dueMs) return [];
    this.#dueMs = Infinity;
    return this.#waiting.splice(0);
  }

  /** A renewal waits only if this leader knows that most of the same lease is left. */
  #waitMs({ node, epoch, term, receivedMs }: PendingRenewal, state: ReplicatedState): number {
    const last = this.#confirmed.get(node);
    const leaseMs = state.leases.get(node)?.leaseMs ?? 0;
    const isRoutine = last?.term === term && last.epoch === epoch && receivedMs - last.receivedMs < leaseMs / 2;
    return isRoutine && state.workers.size > fewWorkers ? Math.min(longestWaitMs, leaseMs * waitShare) : 0;
  }
}
