/** Finds the workload that an event is about. */

import { fullName } from "../../../base/workload-name.ts";
import type { Happening, VmRecord } from "../model/records.ts";
import type { ReplicatedState } from "./state.ts";

/** Requests whose subject is the full name of a workload. */
const aboutWorkload = /^(?:vm-|volume-|snapshot-|backup-restore$)/;

/** Returns the full name that the workload had at the time of the event; null if it is about something else. */
export function workloadOf({ kind, what, subject, text }: Happening): string | null {
  switch (kind) {
    case "vm":
    case "service":
    case "task":
      return fullName(kind, subject);
    case "access":
      return aboutWorkload.test(what) ? subject : null;
    case "backup":
      // The other backup events have a schedule as their subject.
      return text[0] === "backup-of" ? subject : null;
    default:
      return null;
  }
}

/** Adds the uuid and the project of the workload that has the name at this moment, unless the event has a uuid. */
export function withVmUuid(state: ReplicatedState, happening: Happening): Happening {
  if (happening.vmUuid !== undefined) return happening;
  const name = workloadOf(happening);
  const vm = name === null ? undefined : state.vms.peek(name);
  return vm === undefined ? happening : { ...happening, ...identityOf(vm) };
}

export function identityOf({ uuid: vmUuid, spec: { project } }: VmRecord): Pick<Happening, "vmUuid" | "project"> {
  return project === undefined ? { vmUuid } : { vmUuid, project };
}
