/** `vm start --accept-data-loss` for a VM whose file is damaged: it goes on with what is left. */

import { UserError } from "../../../base/errors.ts";
import { damageAdvice } from "../../../core/state-machine/decisions/disks/damage-advice.ts";
import type { Damage } from "../../../core/state-machine/model/disks/damage-record.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { acceptVolume } from "../../../drivers/disks/volumes/volume-integrity.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";
import { beginReplacement, type ReplacementOptions } from "../backups/volume-replacement.ts";
import { checkLayout } from "../../../drivers/disks/volumes/layout-file.ts";
import { separateVolume } from "../../../drivers/disks/snapshots/kept-volume.ts";

/** Returns a sentence about the data with which the VM starts; "" if its file is intact. */
export function salvageVolume(
  options: ReplacementOptions & Pick<ExecutorOptions, "runs">,
  vms: LocalVms,
  vm: VmRecord,
): Promise<string> {
  const { uuid, spec } = vm;
  return vms.asJob(uuid, "restore", async () => {
    const dir = options.runs.of(uuid);
    const found = await vms.disks.findBeforeUse(uuid, undefined, "salvage");
    const misfit = found === null ? await vms.disks.misfitOf(uuid) : null;
    const damage = found ?? (misfit && { kind: misfit.kind, detail: misfit.detail });
    if (damage === null || misfit?.verdict === "padded") return "";
    if (misfit === null && (await vms.disks.sizeOfCopy(uuid)) !== null)
      return `VM ${spec.name} loses nothing: ${damage.detail}, but its replica is in sync`;
    requireSalvageable(options.state(), vm, damage);
    // The exclusion follows the report, so no worker accepts a resync before it knows that it must keep its copy.
    await vms.disks.report(uuid, damage, { keepsCopies: true });
    const announce = await beginReplacement(options, vm, "the VM starts with a damaged disk");
    // An outdated file needs no snapshot: it is an intact earlier state, from which the guest just continues.
    const kept = damage.kind === "outdated" ? null : await vms.disks.keep(vm, "damaged");
    announce();
    await acceptVolume(dir);
    // A file with another stamp or size may have other disks, too. The snapshot keeps what does not fit.
    const { verdict, note } = await checkLayout(dir, spec);
    if (verdict === "enlarged" || verdict === "other") {
      if (kept === null) await vms.disks.keep(vm, "damaged");
      await separateVolume(dir, Math.min(note.mostBytes, spec.diskMib * 2 ** 20));
    }
    await vms.disks.noteReplaced(uuid);
    if (misfit !== null)
      return `VM ${spec.name} starts with its recorded disks; snapshot ${kept} keeps its former file`;
    if (damage.kind === "outdated") return `VM ${spec.name} starts with an earlier state: ${damage.detail}`;
    if (damage.kind === "foreign" || damage.kind === "unverified")
      return `VM ${spec.name} starts with the file that is there: ${damage.detail}; snapshot ${kept} keeps that file`;
    return kept === null
      ? `VM ${spec.name} starts with an empty disk: ${damage.detail}`
      : `VM ${spec.name} starts with zeros in place of the lost data: ${damage.detail}; snapshot ${kept} keeps that file`;
  });
}

function requireSalvageable(state: ReplicatedState, vm: VmRecord, damage: Damage): void {
  if (damage.kind === "unreadable")
    throw new UserError("DISK_FAILED", damage.detail, { next: damageAdvice(state, vm, damage) });
}
