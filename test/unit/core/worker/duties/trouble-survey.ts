/** The troubles that a leader finds in a state. */

import { isExpired } from "../../../../../src/core/state-machine/decisions/failover/lease.ts";
import type { GuestFacts } from "../../../../../src/core/state-machine/model/troubles/vm-troubles.ts";
import type { ReplicatedState } from "../../../../../src/core/state-machine/state/state.ts";
import { surveyBy } from "../../../../../src/daemon/services/troubles/cluster-troubles.ts";
import type { Observation } from "../../../../../src/core/worker/duties/incident-watch.ts";

/** All workers are members, and have reported `guest` about each of their guests. */
export function troublesIn(state: ReplicatedState, guest: GuestFacts = {}): Observation["troubles"] {
  return surveyBy(state, {
    members: state.workers.keys().map((id) => ({ id, name: state.workers.get(id)!.name })),
    hasReport: () => true,
    ofGuest: () => guest,
    ofNode: (node) => ({ health: isExpired(state, node) ? "failed" : "healthy" }),
  });
}

export function observationOf(state: ReplicatedState, nowMs = 0, guest?: GuestFacts): Observation {
  return { state, nowMs, dateMs: 0, certificates: [], troubles: troublesIn(state, guest) };
}
