/** Who asks for a job of a VM, and what users see of the jobs. */

import type { VmJob } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { jobNames, jobText } from "../../../worker/vms/job-table.ts";
import type { JobsHere } from "../../worker/jobs-here.ts";

export function jobClientOf({ caller, signal }: CallContext): { readonly user: string; readonly signal: AbortSignal } {
  const user = caller.kind === "user" ? caller.name : caller.kind === "local" ? "a local administrator" : "";
  return { user, signal };
}

/** Leaves out the guest itself, the jobs that take only a moment, and those that only a later release knows. */
export function jobViews({ jobs = [] }: JobsHere): Init<VmJob>[] {
  return jobs
    .filter(({ kind }) => kind in jobNames && !["run", "console", "link"].includes(kind))
    .map(({ kind, user, percent }) => {
      const name = jobText({ kind, user });
      return percent === null
        ? { kind, user, summary: name }
        : { kind, user, percent, summary: `${name}, ${percent} %` };
    });
}
