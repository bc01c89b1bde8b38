/** Warnings about workers whose loss would leave VMs down that are meant to fail over. */

import { blockedNames } from "../../machine/texts/blocked-failover-text.ts";
import type { ClusterSurvey } from "./cluster-wait.ts";

export function failoverWarnings({ blockedFailovers }: Pick<ClusterSurvey, "blockedFailovers">): readonly string[] {
  const { first = [], hasMore = false, isPending = false } = blockedFailovers ?? {};
  if (isPending) return ["the check whether all VMs could fail over is still running; ask again in a few seconds"];
  const warnings = first.map(
    ({ worker, vms, count }) =>
      `if ${worker} fails, no other worker can take over ${blockedNames(vms, count)}; free capacity or add a worker. \`blixard cluster failover --what-if ${worker}\` says what is missing`,
  );
  const more =
    "the failure of further workers would leave VMs down too; see `blixard cluster failover --what-if WORKER`";
  return hasMore ? [...warnings, more] : warnings;
}
