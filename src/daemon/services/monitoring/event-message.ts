/** Events as callers get them. Every call that sends events converts them here, so that only admins see addresses. */

import type { ShownEvent } from "../../../core/state-machine/state/events.ts";
import type { Caller } from "../../../transport/access/caller.ts";
import type { ClusterEvent } from "../../../transport/messages.generated.ts";
import { phraseField } from "../../../base/phrase.ts";

/** If a node forwards a client's request, `caller` is the client and not the node. */
export function maySeeSources(caller: Caller): boolean {
  return caller.kind === "node" || ("role" in caller && caller.role === "admin");
}

/** Removes the source address unless the caller may see it. */
export function visibleTo(caller: Caller, event: ShownEvent): ShownEvent {
  if (event.source === undefined || maySeeSources(caller)) return event;
  const { source: _, ...rest } = event;
  return rest;
}

export function eventOf(event: ShownEvent, caller: Caller): ClusterEvent {
  const { index, place, timeMs, kind, what, subject, node, text, by, request } = event;
  const { credential = "", source = "", vmUuid = "", project = "" } = visibleTo(caller, event);
  return {
    index,
    place,
    timeMs,
    kind,
    what,
    subject,
    nodeId: node ?? "",
    text,
    phrase: phraseField(event.phrase),
    by: by ?? "",
    request: request ?? "",
    credential,
    source,
    vmUuid,
    project,
  };
}
