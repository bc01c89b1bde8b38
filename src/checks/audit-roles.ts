/** Reads from the whole history what an export says about the time before its period. */

import type { ExportJob } from "../audit/export-job.ts";
import type { ExportRole } from "../audit/records.ts";
import { RoleHistory } from "../audit/role-history.ts";
import type { DaemonSession } from "../client/session/daemon-session.ts";

export interface FetchedRoles {
  readonly roles: readonly ExportRole[];
  readonly hasAllRoles: boolean;
  /** Null if the history does not reach back so far. */
  readonly foundedMs: number | null;
}

/** A recovery has undone the changes that it lost, and without a leader only the very latest events may be missing. */
const harmlessGaps = ["recovered", "unconfirmed"];

export async function fetchRoles(session: DaemonSession, job: ExportJob): Promise<FetchedRoles> {
  const history = new RoleHistory(job);
  let foundedMs: number | null = null;
  const request = { kinds: ["user", "cluster"] };
  for await (const { events, gap } of session.stream((daemon, call) => daemon.cluster.history(request, call))) {
    if (gap !== null && !harmlessGaps.includes(gap.reason)) history.addGap(gap);
    for (const event of events)
      if (event.kind === "user") history.addEvent(event);
      else if (event.what === "initialized") foundedMs = event.timeMs;
  }
  return { roles: history.finish(job.users), hasAllRoles: history.hasAllRoles, foundedMs };
}
