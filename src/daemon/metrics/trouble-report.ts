/** Counts the troubles of VMs and nodes by kind. Every kind has a series, so that a graph shows its end. */

import { nodeTroubleTable } from "../../core/state-machine/model/troubles/node-troubles.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import type { Report } from "../../monitoring/metrics/registry.ts";
import type { TroubleSurvey } from "../../core/worker/duties/trouble-problems.ts";

export function reportTroubles({ vms, nodes }: TroubleSurvey, report: Report): void {
  for (const [trouble, count] of countsOf(vmTroubleTable, vms)) report("blixard_vm_troubles", { trouble }, count);
  for (const [trouble, count] of countsOf(nodeTroubleTable, nodes)) report("blixard_node_troubles", { trouble }, count);
}

function countsOf(table: object, all: TroubleSurvey["vms"]): ReadonlyMap<string, number> {
  const counts = new Map(Object.keys(table).map((kind) => [kind, 0]));
  for (const { findings } of all)
    for (const kind of new Set(findings.map((one) => one.kind))) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  return counts;
}
