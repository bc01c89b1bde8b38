/** Spools the events of an export to a file: their gaps precede them in the export, but are known only at the end. */

import type { ExportEvent, ExportGap } from "../../audit/records.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { ExportFile } from "../../trace/exports/export-file.ts";
import type { ClusterEvent, HistoryGap } from "../../transport/messages.generated.ts";
import { eventsIn } from "./audit-page/event-spool.ts";

export interface FetchedEvents {
  /** Can be iterated only once. */
  readonly events: Iterable<ExportEvent>;
  readonly gaps: readonly ExportGap[];
  /** The time of the latest event, or 0. */
  readonly lastMs: number;
  /** By id: the names of the nodes that joined, left or changed their role. */
  readonly members: ReadonlyMap<string, string>;
}

export async function fetchEvents(
  session: DaemonSession,
  period: { readonly fromMs: number | null; readonly toMs: number | null },
  path: string,
): Promise<FetchedEvents> {
  const request = { fromMs: period.fromMs ?? 0, toMs: period.toMs ?? 0 };
  const gaps: ExportGap[] = [];
  const members = new Map<string, string>();
  let lastMs = 0;
  const file = new ExportFile(path);
  try {
    for await (const { epoch, events, gap } of session.stream((daemon, call) =>
      daemon.cluster.history(request, call),
    )) {
      if (gap !== null) gaps.push(gapOf(gap));
      for (const event of events) {
        file.write(`${JSON.stringify(eventOf(event, epoch))}\n`);
        if (event.kind === "member" && event.nodeId !== "") members.set(event.nodeId, event.subject);
        lastMs = Math.max(lastMs, event.timeMs);
      }
    }
    file.finish();
  } finally {
    file.close();
  }
  return { events: eventsIn(path), gaps, lastMs, members };
}

function eventOf(event: ClusterEvent, epoch: number): ExportEvent {
  const { index, place, timeMs, kind, what, subject, vmUuid, nodeId, text, by, credential, source, request } = event;
  return {
    epoch,
    index,
    place,
    timeMs,
    kind,
    what,
    subject,
    vm: vmUuid,
    node: nodeId,
    text,
    by,
    credential,
    source,
    request,
  };
}

function gapOf({ fromMs, toMs, text }: HistoryGap): ExportGap {
  return { of: "events", fromMs: fromMs || null, toMs: toMs || null, reason: text };
}
