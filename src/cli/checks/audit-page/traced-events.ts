/** Derives events from the traces, for an export that has none. They have no time and no user. */

import { kindOf, shortName } from "../../../base/workload-name.ts";
import type { TracedVmChange } from "../../../trace/event.ts";
import type { ExportEvent } from "../../../audit/records.ts";
import type { LogPosition, TracedWorkload } from "./traced-workloads.ts";

const unknown = { place: 0, timeMs: 0, vm: "", text: "", by: "", credential: "", source: "", request: "" };

/** `before` is the workload before the change, if it is known. */
export function eventsOfChange(
  change: TracedVmChange,
  epoch: number,
  before: TracedWorkload | undefined,
): readonly ExportEvent[] {
  const { index, vm: name, uuid, owner: node, fromObserved, toObserved } = change;
  const eventOf = (what: string): ExportEvent => ({
    ...unknown,
    epoch,
    index,
    kind: kindOf(name),
    what,
    subject: shortName(name),
    vm: uuid,
    node,
  });
  if (fromObserved === "absent") return [eventOf("created")];
  if (toObserved === "absent") return [eventOf("deleted")];
  return [
    ...(before !== undefined && before.name !== name ? [eventOf("renamed")] : []),
    ...(before !== undefined && before.node !== node ? [eventOf("moved")] : []),
    ...(fromObserved === toObserved ? [] : [eventOf(toObserved)]),
  ];
}

export function workerEventOf(what: "failed" | "returned", node: string, position: LogPosition): ExportEvent {
  return { ...unknown, ...position, kind: "worker", what, subject: "", node };
}
