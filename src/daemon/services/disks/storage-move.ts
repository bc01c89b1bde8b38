/** `vm migrate --storage`: decides whether a VM changes its pool on its own worker, or by a move to another one. */

import { UserError } from "../../../base/errors.ts";
import { either, flag, sentences, withFlags } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { withPinChange } from "../../../core/state-machine/decisions/failover/pin-choice.ts";
import { hasNoProcess } from "../../../core/state-machine/decisions/vms/vm-patch.ts";
import type { VmCommand } from "../../../core/state-machine/model/commands.ts";
import { presentPoolOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { hasVolume, isVolumeMade } from "../../../core/state-machine/model/disks/volume-record.ts";
import { wantsCephPool } from "../../../core/state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";

export interface StorageMove {
  readonly storage: Name;
  readonly to?: NodeId;
  readonly live: boolean;
}

/** Returns the commands that move the disks on the owner, in their order. Null: the VM moves to another worker. */
export function localMoveOf(
  state: ReplicatedState,
  vm: VmRecord,
  { storage, to, live }: StorageMove,
): readonly VmCommand[] | null {
  const { name } = vm.spec;
  const title = titleOf(name);
  if (live && crossesCephPool(state, vm, storage))
    throw new UserError("WRONG_STATE", `the disks of ${title} cannot move into or out of a Ceph pool while it runs`, {
      next: sentences(
        withFlags`Leave out ${flag("live")}.`,
        "The VM is then stopped while its disks and snapshots are copied.",
      ),
    });
  if (to === undefined ? live : to !== vm.owner) return null;
  if (!hasVolume(vm.spec)) throw new UserError("WRONG_STATE", `${title} has no disk that could move`);
  const set = withPinChange(state, { kind: "vm-set", name, settings: { storage } });
  if (presentPoolOf(vm) === storage || vm.desired === "stopped" || hasNoProcess(vm)) return [set];
  if (live)
    throw new UserError("WRONG_STATE", `the disks of ${title} cannot move on its own worker while it runs`, {
      next: either(
        withFlags`Name another worker with ${flag("to")}`,
        withFlags`leave out ${flag("live")}, which restarts the VM`,
      ),
    });
  if (vm.desired === "paused")
    throw new UserError("WRONG_STATE", `${title} is paused, and a restart would lose its memory`, {
      next: "Resume it or stop it first.",
    });
  return [set, { kind: "vm-restart", name, force: false }];
}

function crossesCephPool(state: ReplicatedState, vm: VmRecord, storage: Name): boolean {
  const isInCeph = vm.disk === "shared" || wantsCephPool(state, { storage });
  return isInCeph && isVolumeMade(vm) && presentPoolOf(vm) !== storage;
}
