/**
 * Measures failovers while this node is the leader: from the last sign of a failed worker until its VM runs on another
 * one.
 */

import { type Histogram, Registry } from "../../monitoring/metrics/registry.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";

interface Move {
  readonly from: NodeId;
  readonly lostMs: number;
}

export class FailoverCount {
  readonly #duration: Histogram;
  /** When each failed worker was last heard from. */
  readonly #lost = new Map<NodeId, number>();
  /** By the name of the VM. */
  readonly #moves = new Map<string, Move>();

  constructor(registry = new Registry()) {
    this.#duration = registry.histogram("blixard_vm_failover_duration_seconds", {});
  }

  noteExpiry(worker: NodeId, silentMs: number, nowMs: number): void {
    this.#lost.set(worker, nowMs - silentMs);
  }

  /** A VM has been given to another worker. */
  noteMove(name: string, from: NodeId): void {
    const lostMs = this.#lost.get(from);
    if (lostMs !== undefined) this.#moves.set(name, { from, lostMs });
  }

  /** Must be called periodically. */
  passTime(state: ReplicatedState, nowMs: number): void {
    for (const [name, { from, lostMs }] of this.#moves) {
      const vm = state.vms.get(name);
      const runs = vm?.observed === "running" && vm.observedGeneration === vm.generation && vm.owner !== from;
      if (runs) this.#duration.observe((nowMs - lostMs) / 1000);
      if (runs || vm?.desired !== "running") this.#moves.delete(name);
    }
  }
}
