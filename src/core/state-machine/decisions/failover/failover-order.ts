/** Which VMs leave a worker that has lost its lease, and in which order. The leader and the dry run both follow it. */

import type { VmCommand } from "../../model/commands.ts";
import type { VmRecord } from "../../model/records.ts";
import { isOver } from "../../model/vms/task-state.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { mayRunUnseen } from "./pinning.ts";
import { failsOverToCopy, mayHaveData } from "../disks/local-volume.ts";
import { needOf } from "../placement/placement.ts";
import { isTestGuest } from "../../model/cluster/validation-record.ts";

/** A VM whose only volume is on the worker stays and waits for it, and so does a pinned VM. */
export function mustLeave(state: ReplicatedState, vm: VmRecord): boolean {
  if (isOver(vm) || mayRunUnseen(state, vm)) return false;
  return vm.desired === "deleted" || !mayHaveData(vm) || failsOverToCopy(state, vm);
}

/**
 * A VM with a disk can start only at its replica, so it comes before those that have a choice. Of these, the large ones
 * come first, because small ones would fill the gaps that they need. Names decide between equal ones. Test guests get
 * only the capacity that is left.
 */
export function inFailoverOrder(vms: readonly VmRecord[]): readonly VmRecord[] {
  const ranked = vms.map((vm) => {
    const hasDisk = mayHaveData(vm);
    return { vm, hasDisk, memoryMib: hasDisk ? 0 : needOf(vm).memoryMib };
  });
  ranked.sort(
    (one, other) =>
      Number(isTestGuest(one.vm)) - Number(isTestGuest(other.vm)) ||
      Number(other.hasDisk) - Number(one.hasDisk) ||
      other.memoryMib - one.memoryMib ||
      (one.vm.spec.name < other.vm.spec.name ? -1 : 1),
  );
  return ranked.map(({ vm }) => vm);
}

export function reassignOf({ spec, uuid, owner, generation }: VmRecord): Extract<VmCommand, { kind: "vm-reassign" }> {
  return { kind: "vm-reassign", name: spec.name, uuid, from: owner, generation };
}
