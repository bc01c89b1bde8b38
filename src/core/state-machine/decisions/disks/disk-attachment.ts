/**
 * Decisions that attach, detach and delete disks (`vm-disks.ts`). The worker applies the change to the guest, at once
 * or at the next start.
 */

import type { VolumeCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision, type Refused } from "../../model/decision.ts";
import type { VmDisk, VmRecord } from "../../model/records.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { disksOf } from "../../model/disks/volume-layout.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";

type Of<K extends VolumeCommand["kind"]> = Extract<VolumeCommand, { kind: K }>;

export function decideAttachment(
  state: ReplicatedState,
  { name, disk, isAttached }: Of<"volume-attach">,
  index: number,
): Decision {
  const found = diskOf(state, name, disk);
  if (isRefusal(found)) return found;
  const { vm, chosen } = found;
  const { isDetached, ...attached } = chosen;
  if ((isDetached !== true) === isAttached) return accept(answerFor(vm, false));
  if (chosen.port === 0) return refuse("WRONG_STATE", "disk-is-first", name, disk);
  const changed: VmDisk = isAttached ? attached : { ...attached, isDetached: true };
  const disks = disksOf(vm.spec).map((one) => (one === chosen ? changed : one));
  return written(state, vm, disks, index, isAttached ? "disk-attached" : "disk-detached", phrase("disk-named", disk));
}

/** Decides that the content of a disk is deleted. Only a disk that the guest does not have can be deleted. */
export function decideDeletion(state: ReplicatedState, { name, disk }: Of<"volume-delete">, index: number): Decision {
  const found = diskOf(state, name, disk);
  if (isRefusal(found)) return found;
  const { vm, chosen } = found;
  if (vm.spec.protect === true) return refuse("WRONG_STATE", "vm-protected", name);
  if (chosen.isDetached !== true) return refuse("WRONG_STATE", "disk-attached", name, disk);
  const disks = disksOf(vm.spec).filter((one) => one !== chosen);
  return written(state, vm, disks, index, "disk-deleted", phrase("disk-named", disk));
}

function diskOf(
  state: ReplicatedState,
  name: string,
  disk: string,
): { readonly vm: VmRecord; readonly chosen: VmDisk } | Refused {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.desired === "deleted") return refuse("WRONG_STATE", "vm-in-deletion", name, "changed");
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  const chosen = disksOf(vm.spec).find((one) => one.name === disk);
  return chosen === undefined ? refuse("NOT_FOUND", "disk-missing", name, disk) : { vm, chosen };
}

function written(
  state: ReplicatedState,
  vm: VmRecord,
  disks: readonly VmDisk[],
  index: number,
  what: string,
  text: ReturnType<typeof phrase>,
): Decision {
  const record: VmRecord = { ...vm, spec: { ...vm.spec, disks }, changedIndex: index };
  const write = { table: "vm", key: vm.spec.name, record } as const;
  return accept(answerFor(record, true), write, recordVmEvent(state, vm, what, text));
}
