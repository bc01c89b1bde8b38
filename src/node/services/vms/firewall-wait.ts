/** Lets `vm set` return only when the worker has read the new firewall rules back, or say that it has not. */

import { setTimeout as delay } from "node:timers/promises";

import { titleOf } from "../../../base/workload-name.ts";
import { hasNoProcess } from "../../../machine/decisions/vms/vm-patch.ts";
import { allowAll, isFiltered } from "../../../machine/model/networks/firewall.ts";
import type { VmRecord } from "../../../machine/model/records.ts";
import { workerName } from "../../../machine/state/query.ts";
import type { VmHere } from "../../peers.ts";
import type { VmServiceParts } from "./vm-service-parts.ts";

const pauseMs = 100;

/** Returns a warning if the rules of the VM are not known to be in force after `waitMs`. */
export async function awaitFirewall(
  { askOwner, groupMember }: Pick<VmServiceParts, "askOwner" | "groupMember">,
  vm: VmRecord,
  waitMs: number,
): Promise<readonly string[]> {
  if (hasNoProcess(vm)) return [];
  const endMs = performance.now() + waitMs;
  for (;;) {
    const problem = problemIn(await askOwner(vm, Math.max(pauseMs, endMs - performance.now())), vm);
    if (problem === null) return [];
    if (performance.now() + pauseMs >= endMs) {
      const { name } = vm.spec;
      const what = `${workerName(groupMember.machine, vm.owner)} has not confirmed the firewall rules of ${titleOf(name)}`;
      return [`warning: ${what}: ${problem}; the former rules may still apply, see \`blixard vm status ${name}\``];
    }
    await delay(pauseMs);
  }
}

function problemIn({ hasData, pid, isAdopting, firewall }: VmHere, { spec }: VmRecord): string | null {
  if (hasData === undefined) return "it does not answer";
  if (isAdopting === true) return "its daemon is starting";
  // A process that begins later gets the rules at its launch.
  if (pid === 0 || (firewall === undefined && !isFiltered(spec.allow))) return null;
  if (firewall?.wanted.join() !== (spec.allow?.join() ?? allowAll)) return "it does not know them yet";
  return firewall.networks.find(({ problem }) => problem !== undefined)?.problem ?? null;
}
