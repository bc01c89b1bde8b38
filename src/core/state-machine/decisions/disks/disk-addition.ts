/** Decisions about further disks of VMs; see `vm-disks.ts`. */

import type { VolumeCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision, type Refused } from "../../model/decision.ts";
import type { VmDisk, VmRecord, VmSpec } from "../../model/records.ts";
import { disksOnlyIn } from "../../model/disks/snapshot-layout.ts";
import { type NewDisk, type RevivedDisk, withNewDisk } from "../../model/disks/vm-disks.ts";
import { diskLimit, disksOf, rootDisk } from "../../model/disks/volume-layout.ts";
import { hasVolume } from "../../model/disks/volume-record.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { freeOn } from "../placement/placement.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import { withLargerDisk } from "./disk-growth.ts";

/** Returns the specification with these disks behind those that it has, or a refusal. */
export function withNewDisks(spec: VmSpec, added: readonly NewDisk[]): VmSpec | Refused {
  let result = spec;
  for (const disk of added) {
    const disks = disksOf(result);
    if (spec.driver !== "qemu") return refuse("INVALID_ARGUMENT", "disks-need-qemu", spec.name, spec.driver);
    if (disks.some(({ name }) => name === disk.name))
      return refuse("ALREADY_EXISTS", "disk-exists", spec.name, disk.name);
    if (disks.length >= diskLimit) return refuse("WRONG_STATE", "too-many-disks", spec.name, diskLimit);
    result = withNewDisk(result, disk);
  }
  return result;
}

/** Decides another disk. The worker enlarges the volume before the next start, at which the guest gets the disk. */
export function decideAddition(
  state: ReplicatedState,
  { name, disk }: Extract<VolumeCommand, { kind: "volume-add" }>,
  index: number,
): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.desired === "deleted") return refuse("WRONG_STATE", "vm-in-deletion", name, "changed");
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  const added = withAddedDisk(state, vm, disk);
  if (isRefusal(added)) return added;
  const record: VmRecord = { ...added, changedIndex: index };
  const event = recordVmEvent(state, vm, "disk-added", phrase("disk-added", disk.name, disk.diskMib));
  return accept(answerFor(record, true), { table: "vm", key: name, record }, event);
}

function withAddedDisk(state: ReplicatedState, vm: VmRecord, disk: NewDisk): VmRecord | Refused {
  const spec = withNewDisks(vm.spec, [disk]);
  return isRefusal(spec) ? spec : withLargerVolume(state, vm, spec);
}

/** Returns the VM with the disks of `spec`, or a refusal if its worker lacks the additional space. */
export function withLargerVolume(state: ReplicatedState, vm: VmRecord, spec: VmSpec): VmRecord | Refused {
  const { name } = spec;
  const worker = state.workers.get(vm.owner);
  const freeMib = worker === undefined ? 0 : Math.max(0, freeOn(state, worker, name).diskMib);
  const moreMib = spec.diskMib - (state.vms.get(name) ?? vm).spec.diskMib;
  if (freeMib < moreMib)
    return refuse("NO_CAPACITY", "disk-without-room", name, worker?.name ?? vm.owner, freeMib, moreMib);
  // A VM without a volume gets one before its next start. `absent` keeps that volume from counting as lost.
  return { ...vm, spec, ...(hasVolume(vm.spec) ? {} : { disk: "absent" as const }) };
}

/** Returns the VM with the `wanted` disks at these sizes. Its other disks stay. */
export function withDisks(state: ReplicatedState, vm: VmRecord, wanted: readonly NewDisk[]): VmRecord | Refused {
  let record = vm;
  for (const disk of wanted) {
    const spec = specWithDisk(state, record, disk);
    const larger = isRefusal(spec) ? spec : withLargerVolume(state, record, spec);
    if (isRefusal(larger)) return larger;
    record = larger;
  }
  return record;
}

/** Limits the records of recreated disks. Dropping one loses no data: the next rollback treats the disk as new. */
const keptRevivals = 64;

/** Records which of the disks that were added since `before` recreate deleted disks. */
export function withRevivals(before: VmRecord, vm: VmRecord, revived: readonly RevivedDisk[]): VmRecord | Refused {
  if (revived.length === 0) return vm;
  const added = disksOnlyIn(vm.spec, before.spec);
  const revivals = [...(vm.revivals ?? [])];
  for (const { name, originMib } of revived) {
    const disk = added.find((one) => one.name === name);
    if (disk === undefined) return refuse("CONFLICT", "disk-not-revived", vm.spec.name, name);
    revivals.push({ offsetMib: disk.offsetMib, originMib });
  }
  return { ...vm, revivals: revivals.slice(-keptRevivals) };
}

function specWithDisk(state: ReplicatedState, vm: VmRecord, wanted: NewDisk): VmSpec | Refused {
  const { spec } = vm;
  const { name, diskMib } = wanted;
  const disks = disksOf(spec);
  if (disks.some((disk) => disk.name === name)) {
    const larger = withLargerDisk(state, vm, diskMib, name);
    return isRefusal(larger) ? larger : withChanged(larger, name, attached);
  }
  if (name !== rootDisk || disks.some(({ port }) => port === 0)) return withNewDisks(spec, [wanted]);
  if (spec.driver !== "qemu") return { ...spec, diskMib };
  const added = withNewDisks(spec, [wanted]);
  return isRefusal(added) ? added : withChanged(added, name, (disk) => ({ ...disk, port: 0 }));
}

function attached(disk: VmDisk): VmDisk {
  const { isDetached: _, ...kept } = disk;
  return kept;
}

function withChanged(spec: VmSpec, name: string, change: (disk: VmDisk) => VmDisk): VmSpec {
  const { disks } = spec;
  return disks === undefined
    ? spec
    : { ...spec, disks: disks.map((disk) => (disk.name === name ? change(disk) : disk)) };
}
