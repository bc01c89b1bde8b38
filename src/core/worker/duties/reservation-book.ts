/**
 * Measures how long each start of a VM has been unconfirmed (row W4), by the leader's monotonic clock. A new leader, or
 * one that was paused, does not know the earlier time and gives every start its full time again.
 */

import { staysAtWorker } from "../../state-machine/decisions/disks/local-volume.ts";
import { Pace } from "./pace.ts";
import type { Name, NodeId } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { shutdownBeforeStartMs } from "../../state-machine/model/vms/stop-timeout.ts";
import { isOnCephPool } from "../../state-machine/state/ceph-volumes.ts";

/** The reason why a start is rolled back. The fields are those of the trace. */
export interface Lapse {
  readonly vm: Name;
  readonly uuid: string;
  readonly generation: number;
  readonly waitedMs: number;
  readonly ttlMs: number;
}

/** After a pause of this length, a leader may have missed confirmations. */
const pausedAfterMs = 5_000;

export class ReservationBook {
  readonly #pace: Pace;
  /** By VM: its unconfirmed reservation, and when the leader first saw it, plus the time for a shutdown before it. */
  readonly #seen = new Map<string, { readonly uuid: string; readonly generation: number; readonly sinceMs: number }>();
  #term: number | null = null;
  #observedMs = 0;

  constructor(pace: Pace) {
    this.#pace = pace;
  }

  /**
   * Returns the starts that must be rolled back now. `isRenewing` tells whether a worker renews its lease. A silent
   * worker loses its lease first, because a rollback would not free its capacity any sooner. A VM that may have a
   * volume on its worker, or is pinned to it, is not rolled back, because no other worker could start it. Neither is
   * one in Ceph, because all workers would wait for the same pool.
   */
  lapsed(
    state: ReplicatedState,
    term: number,
    nowMs: number,
    isBusy: (name: string) => boolean,
    isRenewing: (node: NodeId) => boolean,
  ): readonly Lapse[] {
    if (term !== this.#term || nowMs - this.#observedMs > pausedAfterMs) this.#seen.clear();
    this.#term = term;
    this.#observedMs = nowMs;
    for (const name of this.#seen.keys()) if (!state.unconfirmed.has(name)) this.#seen.delete(name);
    const lapsed: Lapse[] = [];
    for (const name of [...state.unconfirmed].sort()) {
      const { vm, uuid, generation, node, ttlMs } = state.reservations.get(name) ?? { ttlMs: null };
      const record = state.vms.get(name);
      const mayWait = record !== undefined && (staysAtWorker(record) || isOnCephPool(state, record));
      if (ttlMs === null || vm === undefined || mayWait) continue;
      let seen = this.#seen.get(name);
      if (seen?.uuid !== uuid || seen.generation !== generation)
        this.#seen.set(
          name,
          (seen = { uuid, generation, sinceMs: nowMs + (record ? shutdownBeforeStartMs(record) : 0) }),
        );
      const waitedMs = Math.floor(nowMs - seen.sinceMs);
      if (waitedMs >= ttlMs && !isBusy(name) && isRenewing(node))
        lapsed.push({ vm, uuid, generation, waitedMs, ttlMs });
    }
    return this.#pace.allow(lapsed, nowMs);
  }
}
