/** Lets `vm set` wait until the worker has confirmed a change of the access (`not-in-force.ts`). */

import { setTimeout as delay } from "node:timers/promises";

import { portsAtOnce, removedInterfaces } from "../../../core/state-machine/decisions/vms/access-change.ts";
import { hasNoProcess } from "../../../core/state-machine/decisions/vms/vm-patch.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { allowAll, isFiltered } from "../../../core/state-machine/model/networks/firewall.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { accessLevel, type NotInForce, notInForceOf } from "../../../core/state-machine/model/vms/not-in-force.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import type { VmHere } from "../../peers.ts";
import { notInForceIn } from "../views.ts";
import type { VmServiceParts } from "./vm-service-parts.ts";

type Parts = Pick<VmServiceParts, "askOwner" | "groupMember">;

const pauseMs = 20;
/** The worker is asked for its obstacle during the last part of the wait. */
const askShare = 0.2;
const silent = "its worker does not answer";

/** Returns what is not in force after at most `waitMs`. `before` and `vm` are the VM around the change. */
export async function awaitAccess(parts: Parts, before: VmRecord, vm: VmRecord, namesRules: boolean, waitMs: number) {
  const { askOwner, groupMember } = parts;
  if (hasNoProcess(vm)) return [];
  if (levelOf(groupMember.state) < accessLevel)
    return [...narrowings(before, vm), ...(namesRules ? await awaitRules(parts, vm, waitMs) : []), ...notInForceIn(vm)];
  const latest = (): VmRecord => getVmByUuid(groupMember.state, vm.uuid) ?? vm;
  const isOpen = (): boolean => latest().unconfirmed !== undefined && !hasNoProcess(latest());
  const endMs = performance.now() + waitMs * (1 - askShare);
  while (isOpen() && performance.now() < endMs) await delay(pauseMs);
  if (!isOpen()) return notInForceIn(latest());
  const { hasData, pid, isAdopting, accessProblem } = await askOwner(latest(), Math.max(pauseMs, waitMs * askShare));
  // A process that begins later gets the access at its launch.
  if (hasData !== undefined && pid === 0 && isAdopting !== true) return notInForceOf(latest(), false);
  return notInForceIn(latest(), hasData === undefined ? silent : accessProblem);
}

/** Below `accessLevel`, ports and interfaces stay until the next start. Returns those that this change has removed. */
function narrowings(before: VmRecord, after: VmRecord): readonly NotInForce[] {
  const { spec } = after;
  const [was, wanted] = [before, after].map((vm) => {
    const next = withNextSettings(vm).spec;
    const kept = portsAtOnce(spec, next).filter((port) =>
      JSON.stringify(spec.publish ?? []).includes(JSON.stringify(port)),
    );
    return { publish: (spec.publish ?? []).length - kept.length, network: removedInterfaces(spec, next).length };
  });
  const reason = `below level ${accessLevel}, it takes effect only at the next start`;
  return (["network", "publish"] as const)
    .filter((setting) => (wanted?.[setting] ?? 0) > (was?.[setting] ?? 0))
    .map((setting) => ({ setting, why: "unconfirmed", reason }));
}

/** Below `accessLevel`, the log has no confirmation, so this asks the worker for its rules. */
async function awaitRules({ askOwner }: Parts, vm: VmRecord, waitMs: number): Promise<readonly NotInForce[]> {
  const endMs = performance.now() + waitMs;
  for (;;) {
    const reason = problemIn(await askOwner(vm, Math.max(5 * pauseMs, endMs - performance.now())), vm);
    if (reason === null) return [];
    if (performance.now() + 5 * pauseMs >= endMs) return [{ setting: "allow", why: "unconfirmed", reason }];
    await delay(5 * pauseMs);
  }
}

function problemIn({ hasData, pid, isAdopting, firewall }: VmHere, { spec }: VmRecord): string | null {
  if (hasData === undefined) return silent;
  if (isAdopting === true) return "the daemon of its worker is starting";
  // A process that begins later gets the rules at its launch.
  if (pid === 0 || (firewall === undefined && !isFiltered(spec.allow))) return null;
  if (firewall?.wanted.join() !== (spec.allow?.join() ?? allowAll)) return "its worker does not know the rules yet";
  return firewall.networks.find(({ problem }) => problem !== undefined)?.problem ?? null;
}
