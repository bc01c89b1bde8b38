/** Presents the troubles of VMs and nodes in `cluster health`. */

import { groupBy } from "../../base/lists.ts";
import { titleIn } from "../../base/workload-name.ts";
import { nodeTroubleTable } from "../../core/state-machine/model/troubles/node-troubles.ts";
import { predicateIn } from "../../core/state-machine/model/troubles/trouble.ts";
import { vmTroubleTable } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import type { ReachedNode } from "../cluster/node-survey.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { nullIfUnavailable } from "../session/user-error.ts";
import { troubleClause, troublesOf } from "../vms/vm-condition.ts";
import { listWorkloads } from "../vms/workload-list.ts";

/** For each kind of trouble. A dead machine affects all its VMs. */
const mostNames = 10;

/** Other sections of `cluster health` say more about these kinds: each damage, schedule, pool or member. */
const withSection = {
  vm: ["disk-wait", "no-replica", "damaged-disk", "no-backup"],
  node: ["silent", "no-leader", "pool-unavailable", "pool-filling"],
};

/** The VMs and services that have a trouble. */
export type Troubled = Readonly<Record<"vm" | "service", readonly VmView[]>>;

export async function troubledWorkloads(daemon: DaemonSession): Promise<Troubled> {
  const list = (kind: "vm" | "service") =>
    nullIfUnavailable(listWorkloads(daemon, kind, false, { onlyTroubled: true }));
  const [vms, services] = await Promise.all([list("vm"), list("service")]);
  return { vm: vms?.vms ?? [], service: services?.vms ?? [] };
}

export function workloadWarnings(troubled: Troubled): readonly string[] {
  return [...vmWarnings("vm", troubled.vm), ...vmWarnings("service", troubled.service)];
}

/** Names each VM once, with the most urgent of these troubles. */
function vmWarnings(kind: "vm" | "service", vms: readonly VmView[]): readonly string[] {
  const troubled = vms.flatMap((vm) => {
    const trouble = troublesOf(vm).find((one) => !withSection.vm.includes(one.kind));
    return trouble === undefined ? [] : [{ vm, trouble }];
  });
  return [...groupBy(troubled, ({ trouble }) => trouble.kind).values()].flatMap((all) => {
    const named = all
      .slice(0, mostNames)
      .map(
        ({ vm: { name }, trouble }) =>
          `${titleIn({ kind, name })} ${troubleClause(trouble)}; see \`blixard ${kind} status ${name}\``,
      );
    const more = all.length - named.length;
    const predicate = predicateIn(vmTroubleTable, all[0].trouble, more);
    const rest = `${more} more of the ${kind === "vm" ? "VMs" : "services"} ${predicate}; see \`blixard ${kind} list\``;
    return more === 0 ? named : [...named, rest];
  });
}

export function nodeWarnings(nodes: readonly Pick<ReachedNode, "name" | "status">[]): readonly string[] {
  return nodes.flatMap(({ name, status }) =>
    (status?.troubles ?? [])
      .filter(({ kind }) => !withSection.node.includes(kind))
      .map((trouble) => `${name} ${predicateIn(nodeTroubleTable, trouble)}${trouble.reason && `: ${trouble.reason}`}`),
  );
}
