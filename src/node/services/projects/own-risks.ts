/** What `ClusterStatus` says about VMs that a failure would stop or damage, for a user of projects. */

import { withRows } from "../../../machine/state/forecast.ts";
import type { ClusterStatusResponse } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { damagedDisks } from "../disks/damage-view.ts";
import { missingCopies } from "../disks/second-copy-view.ts";
import type { ProjectScope } from "./project-scope.ts";

type Risks = Pick<Init<ClusterStatusResponse>, "missingCopies" | "damagedDisks" | "blockedFailovers">;

/** `blocked` is the result for the whole cluster, whose survey is too dear to repeat for each user. */
export async function ownRisks(scope: ProjectScope, blocked: Risks["blockedFailovers"]): Promise<Risks> {
  const { machine } = scope;
  // The lists name only their first VMs, so they are made of the user's VMs alone.
  const keys = () => machine.vms.keys().filter((name) => scope.hasName(name));
  const own = { ...machine, vms: { ...withRows(machine.vms, new Map()), keys } };
  const first = (blocked?.first ?? []).flatMap(({ worker, vms: all = [] }) => {
    const vms = all.filter((name) => scope.hasName(name));
    return vms.length === 0 ? [] : { worker, vms, count: vms.length };
  });
  return {
    missingCopies: await missingCopies(own),
    damagedDisks: await damagedDisks(own),
    blockedFailovers: { first },
  };
}
