/** Identifies the user of a job, and converts jobs to views for clients. */

import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { localAdministrator } from "../../../core/state-machine/state/author.ts";
import { eventsAfter } from "../../../core/state-machine/state/events.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { VmJob } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { jobNames, jobText } from "../../../core/worker/vms/job-table.ts";
import type { JobsHere } from "../../worker/jobs-here.ts";

const localUser = "a local administrator";

export function jobClientOf({ caller, signal }: CallContext): { readonly user: string; readonly signal: AbortSignal } {
  const user = caller.kind === "user" ? caller.name : caller.kind === "local" ? (caller.author?.name ?? localUser) : "";
  return { user, signal };
}

/** Returns the jobs of a VM. A migration involves two workers, so it and its user are read from the state. */
export function jobViews(state: ReplicatedState, { migration }: VmRecord, here: JobsHere): Init<VmJob>[] {
  const jobs = workerJobViews(here);
  if (migration === undefined) return jobs;
  const [event] = eventsAfter(state, migration.sinceIndex - 1, 1).events;
  const by = event?.index === migration.sinceIndex ? (event.by ?? "") : "";
  const user = by === localAdministrator ? localUser : by;
  const name = migration.live === true ? jobNames.move : "cold migration";
  const move = { kind: "move", user, summary: user === "" ? name : `${name} by ${user}` };
  return [...jobs.filter(({ kind }) => kind !== "move" && kind !== "send"), move];
}

/** Leaves out the guest itself, the jobs that take only a moment, and those that only a later release knows. */
export function workerJobViews({ jobs = [] }: JobsHere): Init<VmJob>[] {
  return jobs
    .filter(({ kind }) => kind in jobNames && !["run", "console", "link"].includes(kind))
    .map(({ kind, user, percent, progress, waitsFor }) => {
      const name = jobText({ kind, user });
      if (waitsFor !== undefined) return { kind, user, summary: `${name}, waiting for the ${waitsFor}` };
      if (percent === null) return { kind, user, summary: name };
      const size = progress === undefined ? "" : ` of ${(progress.totalBytes / 2 ** 20).toFixed(1)} MiB`;
      return { kind, user, percent, ...progress, summary: `${name}, ${percent} %${size}` };
    });
}
