/**
 * Decides that the owner of a VM replaces its volume, as a rollback or a restore does (`Replace` in `spec/Disks.tla`).
 * A move that has begun, or a replica in sync, could bring the former content back. So the entry is refused during a
 * move, and excludes the copy.
 */

import type { ReplaceCommand } from "../../model/disks/damage-record.ts";
import { accept, type Decision, isRefusal, refuse, type Refused } from "../../model/decision.ts";
import type { VmRecord } from "../../model/records.ts";
import { recordVmEvent } from "../../state/events.ts";
import { replicaOf } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { exclude } from "./replica.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import { isVolumeMade } from "../../model/disks/volume-record.ts";
import { dropDrafts } from "../ceph/ceph-rules.ts";

/** Returns the VM if its owner may begin to replace its volume. Below level 7, the owner runs this check. */
function replaceableVm(state: ReplicatedState, { name, uuid, node }: ReplaceCommand): VmRecord | Refused {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  const isSame = vm.uuid === uuid && vm.owner === node && vm.desired !== "deleted" && vm.disk !== "given-up";
  return isSame && vm.migration === undefined ? vm : refuse("CONFLICT", "disk-not-replaced", name);
}

export function decideReplacement(state: ReplicatedState, command: ReplaceCommand, index: number): Decision {
  const vm = replaceableVm(state, command);
  if (isRefusal(vm)) return vm;
  if (!isVolumeMade(vm)) return refuse("CONFLICT", "disk-not-replaced", command.name);
  const copy = replicaOf(state, vm.uuid);
  const excluded = copy === undefined ? [] : exclude(state, vm, copy, command.reason, index);
  // A volume in Ceph keeps its staging images: fencing epochs protect them, and one may have the new content.
  const dropped = vm.disk === "made" ? dropDrafts(state, vm) : [];
  const event = recordVmEvent(state, vm, "disk-replacing", command.reason);
  return accept(answerFor(vm, true), event, ...excluded, ...dropped);
}
