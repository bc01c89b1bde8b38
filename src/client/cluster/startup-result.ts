/** Finds the guests that the startup of the cluster has not brought up. */

import { titleIn } from "../../base/workload-name.ts";
import type { ViewDetails } from "../../daemon/services/vms/typed-view.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { detailsIn } from "../vms/vm-details.ts";
import { listWorkloads } from "../vms/workload-list.ts";

async function listGuests(daemon: DaemonSession) {
  const lists = (["vm", "service"] as const).map(async (kind) =>
    (await listWorkloads(daemon, kind, true)).vms.map((view) => ({ kind, view })),
  );
  return (await Promise.all(lists)).flat();
}

/** Returns the uuids of the VMs and services that a startup starts. */
export async function markedGuests(daemon: DaemonSession): Promise<readonly string[]> {
  const views = (await listGuests(daemon)).map(({ view }) => view);
  return views.filter((view) => detailsIn<ViewDetails>(view)?.startsWithCluster === true).map(({ uuid }) => uuid);
}

/** Returns a warning for each of these guests that does not run. */
export async function failedStarts(daemon: DaemonSession, uuids: readonly string[]): Promise<readonly string[]> {
  const started = new Set(uuids);
  const failed = (await listGuests(daemon)).filter(({ view }) => started.has(view.uuid) && view.observed !== "running");
  return failed.map(({ kind, view: { name, observed, failure } }) => {
    const why = failure === "" ? "" : `: ${failure}`;
    return `${titleIn({ kind, name })} is ${observed}${why}; see \`blixard ${kind} status ${name}\``;
  });
}
