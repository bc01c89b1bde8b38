/** What users see of damaged disks. */

import type { VmRecord } from "../../../machine/model/records.ts";
import { listVms, workerName } from "../../../machine/state/query.ts";
import type { MachineState } from "../../../machine/state/state.ts";
import type { DamagedDisks, DiskDamage } from "../../../transport/messages.generated.ts";
import { slicesOf } from "../slices.ts";

const namedLimit = 50;

export function damageViews(machine: MachineState, { spec, damages = [] }: VmRecord): DiskDamage[] {
  return damages.map(({ node, kind, detail, timeMs }) => {
    return { vm: spec.name, worker: workerName(machine, node), kind, detail, timeMs };
  });
}

export async function damagedDisks(machine: MachineState): Promise<DamagedDisks> {
  const damaged: VmRecord[] = [];
  for await (const vms of slicesOf(listVms(machine), 1_000))
    damaged.push(...vms.filter(({ damages }) => damages !== undefined));
  return { count: damaged.length, first: damaged.slice(0, namedLimit).flatMap((vm) => damageViews(machine, vm)) };
}
