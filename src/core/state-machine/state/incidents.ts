/** Reads incidents, and what a target has not been told about them. */

import type { IncidentRecord, Stamp } from "../model/cluster/incident-record.ts";
import type { ReplicatedState } from "./state.ts";

/** Returns the incidents with their keys, in the order in which they began. */
export function listIncidents({ incidents }: ReplicatedState): readonly (readonly [string, IncidentRecord])[] {
  const rows = incidents.keys().map((key) => [key, incidents.peek(key) as IncidentRecord] as const);
  return rows.sort(([, one], [, other]) => one.begun.index - other.begun.index);
}

/** The beginning or the end of an incident. */
export interface IncidentChange extends Stamp {
  readonly incident: IncidentRecord;
  readonly isOver: boolean;
}

/** Returns the changes after the entry `index`, in their order. */
export function changesAfter(state: ReplicatedState, index: number): readonly IncidentChange[] {
  const changes = listIncidents(state).flatMap(([, incident]) => [
    { ...incident.begun, incident, isOver: false },
    ...(incident.over === undefined ? [] : [{ ...incident.over, incident, isOver: true }]),
  ]);
  return changes
    .filter((change) => change.index > index && isSent(change))
    .sort((one, other) => one.index - other.index);
}

/** A planned absence is one notice at its end. If it lasts too long, the alarm replaces that notice. */
function isSent({ incident: { kind, outcome }, isOver }: IncidentChange): boolean {
  return kind !== "worker-maintained" || (isOver && outcome !== "failed");
}
