/** Updates the disk layout of a VM in Ceph after a recovery, when the image may have a newer layout than the log. */

import type { Command } from "../../model/commands.ts";
import { type Decision, refuse, type Refused } from "../../model/decision.ts";
import { needsNvram } from "../../model/vms/pc-settings.ts";
import type { VmRecord, VmSpec } from "../../model/records.ts";
import type { CephVolumeCommand } from "../../model/disks/ceph-volume-record.ts";
import { getVmByUuid } from "../../state/query.ts";
import { isConfirmed, cephVolumeOf } from "../../state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { accessRefusal } from "./writers.ts";
import { takeLayout } from "../disks/found-layout.ts";

type LayoutCommand = Extract<CephVolumeCommand, { kind: "shared-layout" }>;

/** Gives a VM the disks that its image has. They exist already, so the size of the pool does not limit them. */
export function decideLayout(state: ReplicatedState, command: LayoutCommand, index: number): Decision {
  const { image, node, layout, changedIndex } = command;
  const volume = state.cephVolumes.get(image);
  if (volume === undefined) return refuse("NOT_FOUND", "image-unknown", image);
  const vm = getVmByUuid(state, volume.uuid);
  if (vm?.sharedImage !== image || vm.changedIndex !== changedIndex) return refuse("CONFLICT", "image-outdated", image);
  if (vm.migration?.live === true) return refuse("CONFLICT", "vm-moving", vm.spec.name);
  const refusal = accessRefusal(state, volume, node);
  if (refusal !== null) return refusal;
  return takeLayout(state, vm, layout, index, "disks-of-image");
}

/**
 * Returns why a request must not change the disks of a VM yet, or null. A changed layout could by chance have the size
 * of an image of 0.4.0 whose disks are elsewhere. The node that receives the request runs this check, because such a
 * cluster is at level 7, whose decisions are frozen.
 */
export function diskChangeRefusal(state: ReplicatedState, command: Command): Refused | null {
  if (state.unsettledImages.size === 0 || !("name" in command)) return null;
  const vm = state.vms.get(command.name);
  const volume = cephVolumeOf(state, vm);
  if (vm === undefined || volume?.isInDoubt !== true || !changesDisks(vm, command)) return null;
  return isConfirmed(state, volume.pool)
    ? refuse("WRONG_STATE", "disks-not-compared", vm.spec.name)
    : refuse("POOL_UNAVAILABLE", "pool-unconfirmed", volume.pool);
}

function changesDisks({ spec }: VmRecord, command: Command): boolean {
  if (command.kind !== "vm-set") return ["volume-grow", "volume-add", "volume-delete"].includes(command.kind);
  const { diskMib, volumes = [], settings } = command;
  const getsNvram = spec.nvram === undefined && needsNvram({ ...spec, ...settings } as VmSpec);
  return diskMib !== undefined || volumes.length > 0 || getsNvram;
}
