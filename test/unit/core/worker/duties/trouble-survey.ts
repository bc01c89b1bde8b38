/** The troubles that a leader finds in a state. */

import { isExpired } from "../../../../../src/core/state-machine/decisions/failover/lease.ts";
import type { GuestFacts } from "../../../../../src/core/state-machine/model/troubles/vm-troubles.ts";
import type { MachineState } from "../../../../../src/core/state-machine/state/state.ts";
import { surveyBy } from "../../../../../src/daemon/services/troubles/cluster-troubles.ts";
import type { Observation } from "../../../../../src/core/worker/duties/incident-watch.ts";

/** All workers are members, and have reported `guest` about each of their guests. */
export function troublesIn(machine: MachineState, guest: GuestFacts = {}): Observation["troubles"] {
  return surveyBy(machine, {
    members: machine.workers.keys().map((id) => ({ id, name: machine.workers.get(id)!.name })),
    hasReport: () => true,
    ofGuest: () => guest,
    ofNode: (node) => ({ health: isExpired(machine, node) ? "failed" : "healthy" }),
  });
}

export function observationOf(machine: MachineState, nowMs = 0, guest?: GuestFacts): Observation {
  return { machine, nowMs, dateMs: 0, certificates: [], troubles: troublesIn(machine, guest) };
}
