/** The events of a period, with their gaps. */

import { eventFloor, eventsAfter } from "../../../machine/state/events.ts";
import type { HistoryRequest, HistoryResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { ServiceParts } from "../service-parts.ts";
import { eventOf, maySeeSources } from "./event-message.ts";

/** Answers as `Cluster.History` does. `context.caller` decides whether the events have source addresses. */
export async function* readHistory(
  parts: ServiceParts,
  { fromMs = 0, toMs = 0 }: Partial<HistoryRequest>,
  { caller }: CallContext,
): AsyncGenerator<HistoryResponse> {
  const { machine } = parts.replica;
  const empty = { epoch: parts.epoch(), events: [], gap: null, sourcesOmitted: !maySeeSources(caller), vms: [] };
  const floor = eventFloor(machine);
  const { events } = eventsAfter(machine, floor, Infinity);
  yield empty;
  const firstMs = events[0]?.timeMs ?? 0;
  const gap = { reason: "missing", text: "No voter has these events.", afterIndex: 0, upToIndex: floor };
  if (floor > 0 && fromMs <= firstMs) yield { ...empty, gap: { ...gap, fromMs: 0, toMs: firstMs } };
  const wanted = events.filter(({ timeMs }) => timeMs >= fromMs && (toMs === 0 || timeMs < toMs));
  yield { ...empty, events: wanted.map((event) => eventOf(event, caller)) };
}
