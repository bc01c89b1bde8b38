/** What users see of damaged disks. */

import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { listVms, workerName } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { DamagedDisks, DiskDamage } from "../../../transport/messages.generated.ts";
import { slicesOf } from "../slices.ts";
import type { DamageRecord } from "../../../core/state-machine/model/disks/damage-record.ts";
import { disksOf } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { enlargementIn } from "../../../core/state-machine/texts/former-texts.ts";

const namedLimit = 50;

export function damageViews(state: ReplicatedState, { spec, damages = [] }: VmRecord): DiskDamage[] {
  return damages.map((damage, at) => {
    const { node, kind, timeMs } = damage;
    const detail = presentDetail(spec, damage, damages.slice(at + 1));
    const enlarged = enlargementIn(damage) !== undefined;
    return { vm: spec.name, worker: workerName(state, node), kind, detail, timeMs, enlarged };
  });
}

/** A record stays until it is acknowledged. Its advice to resize a disk holds only until that is done or replaced. */
function presentDetail(spec: VmRecord["spec"], damage: DamageRecord, later: readonly DamageRecord[]): string {
  const { cause, resize } = enlargementIn(damage) ?? {};
  if (cause === undefined || resize === undefined) return damage.detail;
  if (later.some((other) => other.node === damage.node && enlargementIn(other)?.resize !== undefined)) return cause;
  const disk = disksOf(spec).find(({ name }) => resize.disk === undefined || name === resize.disk);
  return (disk?.diskMib ?? 0) < resize.diskMib ? damage.detail : `${cause}; the VM has the new space now`;
}

export async function damagedDisks(state: ReplicatedState): Promise<DamagedDisks> {
  const damaged: VmRecord[] = [];
  for await (const vms of slicesOf(listVms(state), 1_000))
    damaged.push(...vms.filter(({ damages }) => damages !== undefined));
  return { count: damaged.length, first: damaged.slice(0, namedLimit).flatMap((vm) => damageViews(state, vm)) };
}
