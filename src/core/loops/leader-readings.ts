/**
 * The readings of the clock that a leader states when it calls a lease expired (`spec/Readings.tla`). They are taken
 * where requests arrive and answers leave, and the decisions never see them. So a bug in the times of `LeaseBook` shows
 * as a line that the specification refuses. The leader writes no line for a renewal, so its idle trace does not grow
 * with the workers.
 */

import { present } from "../../base/assert.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import type { RaftState } from "../raft/state.ts";
import type { TracedExpiryReadings } from "../../trace/event.ts";

export class LeaderReadings {
  #led: { readonly term: number; readonly sinceMs: number } | undefined;
  /** By worker: when the last request arrived that this node has granted. */
  readonly #renewedMs = new Map<NodeId, number>();

  /** Must be called before each decision. */
  observe({ role, currentTerm }: Pick<RaftState, "role" | "currentTerm">, nowMs: number): void {
    if (role === "Leader" && this.#led?.term !== currentTerm) this.#led = { term: currentTerm, sinceMs: nowMs };
  }

  noteGrant(worker: NodeId, arrivedMs: number): void {
    this.#renewedMs.set(worker, Math.max(arrivedMs, this.#renewedMs.get(worker) ?? 0));
  }

  atExpiry(worker: NodeId, nowMs: number): TracedExpiryReadings {
    const { sinceMs } = present(this.#led, "only a leader calls a lease expired");
    const renewedMs = this.#renewedMs.get(worker);
    const renewal = renewedMs === undefined ? {} : { renewedMs: Math.floor(renewedMs) };
    return { ledMs: Math.floor(sinceMs), ...renewal, localMs: Math.floor(nowMs) };
  }
}
