/** Decisions about volumes of VMs and their copies; see `volume-record.ts`. */

import { unreachable } from "../../../../base/assert.ts";
import type { VolumeCommand, WorkerAnswered } from "../../model/commands.ts";
import {
  accept,
  isRefusal,
  refuse,
  type Accepted,
  type Decision,
  type Refused,
  type Write,
} from "../../model/decision.ts";
import { recordVmEvent } from "../../state/events.ts";
import { pinningProblem } from "../failover/pinning.ts";
import { broughtSource, isIdleOnFounder, startedFromWrites } from "./brought-disk.ts";
import { isExpired } from "../failover/lease.ts";
import { hasRun, mayHaveData } from "./local-volume.ts";
import { isMigratingLive } from "../migrations/live-migration.ts";
import { isFree, withVolumeTransfer } from "../migrations/migration.ts";
import { decideAddition } from "./disk-addition.ts";
import { decideAttachment, decideDeletion } from "./disk-attachment.ts";
import { withLargerDisk } from "./disk-growth.ts";
import { decideReplacement } from "./disk-replacement.ts";
import type { NodeId, VmRecord, VolumeState } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import { copyKey, hasVolume, isVolumeMade, type CopyRecord } from "../../model/disks/volume-record.ts";
import { phrase } from "../../texts/wording.ts";
import { usedMib } from "../../model/disks/volume-layout.ts";
import { copyOrderLevel, levelOf } from "../../model/level.ts";
import { copyInSync, getVmByUuid, isAlive, workerName } from "../../state/query.ts";
import { copyRefusal } from "./copy-guard.ts";
import { chooseSource } from "./data-loss.ts";
import { decideReplica, exclude, withCopyCapacity } from "./replica.ts";
import { droppedStampWrites, stampWrites } from "./stamps.ts";
import { presentPoolOf } from "../../model/disks/pool-record.ts";
import { decideFileLayout } from "./found-layout.ts";

type Of<K extends VolumeCommand["kind"]> = Extract<VolumeCommand, { kind: K }>;

export function decideVolume(state: ReplicatedState, command: VolumeCommand, index: number): Decision {
  switch (command.kind) {
    case "volume-made":
      return decideMade(state, command, index);
    case "volume-copied":
      return decideCopied(state, command, index);
    case "volume-give-up":
      return decideGiveUp(state, command, index);
    case "volume-add":
      return withCopyCapacity(state, decideAddition(state, command, index));
    case "volume-attach":
      return decideAttachment(state, command, index);
    case "volume-delete":
      return decideDeletion(state, command, index);
    case "volume-grow":
      return withCopyCapacity(state, decideGrow(state, command, index));
    case "volume-found":
      return decideFound(state, command, index);
    case "volume-forget":
      return decideForget(state, command);
    case "volume-dropped":
      return decideDropped(state, command);
    case "volume-stamp":
      return decideStamp(state, command);
    case "volume-layout":
      return decideFileLayout(state, command, index);
    case "volume-replace":
      return decideReplacement(state, command, index);
    case "volume-place":
    case "volume-in-sync":
    case "volume-exclude":
    case "volume-swap":
    case "volume-withdraw":
      return decideReplica(state, command, index);
    default:
      return unreachable(command);
  }
}

/** Returns the VM to which a worker's report refers, which must have a volume. */
function vmOf(state: ReplicatedState, { name, uuid }: Pick<Of<"volume-made">, "name" | "uuid">): VmRecord | Refused {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, uuid);
  return hasVolume(vm.spec) ? vm : refuse("WRONG_STATE", "vm-without-disk", name);
}

function write(vm: VmRecord, index: number): Accepted {
  const record = { ...vm, changedIndex: index };
  return accept(answerFor(record, true), { table: "vm", key: vm.spec.name, record });
}

/**
 * Decides a report on whether the volume exists. A volume that was created once is never created again. If a VM ran
 * before level 4, its volume counts as created, even if it is missing.
 */
function decideMade(state: ReplicatedState, command: Of<"volume-made">, index: number): Decision {
  const vm = vmOf(state, command);
  if (isRefusal(vm)) return vm;
  if (vm.owner !== command.node)
    return refuse("CONFLICT", "report-owner-differs", command.name, vm.owner, command.node);
  if (vm.disk === "shared") return accept(answerFor(vm, false));
  const wasMade = command.made || (vm.disk === undefined && hasRun(vm));
  const disk: VolumeState = wasMade ? "made" : (vm.disk ?? "absent");
  const { source: _, ...kept } = vm;
  return disk === vm.disk ? accept(answerFor(vm, false)) : write(withVolumeTransfer(state, { ...kept, disk }), index);
}

/**
 * Decides the report that a copy is complete or has failed. The copy is equal to the primary one only if the guest was
 * stopped when the copy was completed, during the present move. For a live migration, the target knows that the guest
 * is suspended, because it has received all of the memory.
 */
function decideCopied(state: ReplicatedState, command: Of<"volume-copied">, index: number): Decision {
  const vm = vmOf(state, command);
  if (isRefusal(vm)) return vm;
  const { node, move, failure } = command;
  const { migration } = vm;
  const isStopped = isMigratingLive(vm) || isFree(vm);
  if (migration?.disk?.to !== node || migration.sinceIndex !== move || !isStopped || vm.disk !== "made")
    return refuse("CONFLICT", "move-ended", command.name, move);
  if (migration.disk.state !== "copying") return accept(answerFor(vm, false));
  const disk =
    failure === null ? ({ to: node, state: "complete" } as const) : ({ to: node, state: "failed", failure } as const);
  return write({ ...vm, migration: { ...migration, disk } }, index);
}

/**
 * Gives up the volume of a VM. The leader then assigns the VM to another worker as if it had no volume. The volume is
 * kept on its worker.
 */
function decideGiveUp(state: ReplicatedState, command: Of<"volume-give-up">, index: number): Decision {
  const { name, from, isBrought } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.disk === "shared") return refuse("WRONG_STATE", "disk-in-ceph", name, presentPoolOf(vm));
  if (!hasVolumeToGiveUp(state, vm)) return accept(answerFor(vm, false));
  const leavesFounder = from !== undefined && isIdleOnFounder(state, vm);
  if (!isExpired(state, vm.owner) && !leavesFounder)
    return refuse("WRONG_STATE", "disk-worker-answers", name, vm.owner);
  const bond = pinningProblem(state, vm);
  if (bond !== null) return bond;
  if (vm.migration?.disk?.state === "complete") return refuse("CONFLICT", "vm-moving", name);
  if (isBrought === true) return decideBrought(state, vm, from, index);
  const chosen = levelOf(state) < copyOrderLevel ? { copy: null } : chooseSource(state, vm, from);
  if (isRefusal(chosen)) return chosen;
  const worker = workerName(state, vm.owner);
  const source = chosen.copy?.node;
  const { source: _, ...kept } = vm;
  const decision = write({ ...kept, disk: "given-up", ...(source === undefined ? {} : { source }) }, index);
  const text =
    source === undefined
      ? phrase("disk-given-up", worker)
      : phrase("disk-given-up-for", worker, workerName(state, source));
  const lost = copyInSync(state, vm);
  const excluded = lost === undefined ? [] : exclude(state, vm, lost, "it is given up with the disk", index);
  const event = recordVmEvent(state, vm, "disk-given-up", text);
  return accept(decision.value, ...decision.writes, event, ...excluded, ...startedFromWrites(state, vm, source));
}

/** Lets a VM start from the disk of a former worker that has rejoined. The leader proposes this, not an operator. */
function decideBrought(state: ReplicatedState, vm: VmRecord, from: NodeId | undefined, index: number): Decision {
  const brought = broughtSource(state, vm);
  const worker = workerName(state, from ?? vm.owner);
  if (brought?.kind !== "found" || brought.node !== from)
    return refuse("CONFLICT", "brought-disk-differs", vm.spec.name, worker);
  const chosen = chooseSource(state, vm, from);
  if (isRefusal(chosen)) return chosen;
  const { value, writes } = write({ ...vm, disk: "given-up", source: from }, index);
  const text = phrase(brought.isCopy ? "copy-brought" : "disk-brought", worker);
  const lost = copyInSync(state, vm);
  const excluded = lost === undefined ? [] : exclude(state, vm, lost, "its worker has left the cluster", index);
  const done: Write = startedFromWrites(state, vm, from)[0] ?? { table: "former-disk", key: vm.uuid, record: null };
  return accept(value, ...writes, recordVmEvent(state, vm, "disk-brought", text), ...excluded, done);
}

/** From level 7 on, an operator can also give up a copy in sync on a failed worker, and choose another copy again. */
function hasVolumeToGiveUp(state: ReplicatedState, vm: VmRecord): boolean {
  if (!hasVolume(vm.spec)) return false;
  const copy = copyInSync(state, vm);
  if (levelOf(state) < copyOrderLevel) return mayHaveData(vm) && copy === undefined;
  const failsOver = copy !== undefined && (isAlive(state, copy.node) || !isExpired(state, vm.owner));
  return (mayHaveData(vm) || vm.disk === "given-up") && !failsOver;
}

/** Enlarges the disk. Its worker enlarges the file at once if the VM runs, otherwise at the next start. */
function decideGrow(state: ReplicatedState, { name, diskMib, disk }: Of<"volume-grow">, index: number): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  const spec = withLargerDisk(state, vm, diskMib, disk);
  if (isRefusal(spec)) return spec;
  if (spec === vm.spec) return accept(answerFor(vm, false));
  const decision = write({ ...vm, spec }, index);
  const event = recordVmEvent(state, vm, "disk-grown", phrase("disk-grown", diskMib));
  return accept(decision.value, ...decision.writes, event);
}

/** Records a copy that was unknown. It may have data that no other copy has, so no move may overwrite it. */
function decideFound(state: ReplicatedState, command: Of<"volume-found">, index: number): Decision {
  const vm = vmOf(state, command);
  if (isRefusal(vm)) return vm;
  const { node, uuid } = command;
  const key = copyKey(uuid, node);
  if (state.copies.has(key)) return changed(false);
  if (vm.owner === node || vm.migration?.disk?.to === node)
    return refuse("CONFLICT", "copy-in-use", vm.spec.name, node);
  const { spec } = vm;
  const record: CopyRecord = { vm: spec.name, uuid, node, diskMib: usedMib(spec), sinceIndex: index, isOnly: true };
  return accept({ changed: true } satisfies WorkerAnswered, { table: "copy", key, record });
}

/** Allows the worker to delete its copy, unless it may be the last one. */
function decideForget(state: ReplicatedState, { uuid, node }: Of<"volume-forget">): Decision {
  const key = copyKey(uuid, node);
  const copy = state.copies.get(key);
  if (copy === undefined) return refuse("NOT_FOUND", "copy-missing", node);
  if (copy.isForgotten === true) return changed(false);
  if (copy.state !== undefined) return refuse("CONFLICT", "copy-is-second", copy.vm, node);
  const vm = state.vms.get(copy.vm);
  if (vm?.uuid === uuid && vm.migration?.disk?.to === node) return refuse("CONFLICT", "copy-in-use", copy.vm, node);
  if (vm?.uuid === uuid && !isVolumeMade(vm)) return refuse("WRONG_STATE", "copy-is-last", copy.vm);
  const needed = copyRefusal(state, { kind: "forget", node, uuid });
  if (needed !== null) return needed;
  return accept({ changed: true } satisfies WorkerAnswered, {
    table: "copy",
    key,
    record: { ...copy, isForgotten: true },
  });
}

function decideDropped(state: ReplicatedState, { uuid, node }: Of<"volume-dropped">): Decision {
  const key = copyKey(uuid, node);
  const copy = state.copies.get(key);
  if (copy === undefined) return changed(false);
  if (copy.isForgotten !== true) return refuse("WRONG_STATE", "copy-kept", copy.vm, node);
  return accept(
    { changed: true } satisfies WorkerAnswered,
    { table: "copy", key, record: null },
    ...droppedStampWrites(state, uuid, node),
  );
}

function decideStamp(state: ReplicatedState, { uuid, node, stamps }: Of<"volume-stamp">): Decision {
  const vm = getVmByUuid(state, uuid);
  const writes = vm === undefined ? [] : stampWrites(state, vm, node, stamps);
  return accept({ changed: writes.length > 0 } satisfies WorkerAnswered, ...writes);
}

function changed(isChanged: boolean): Decision {
  return accept({ changed: isChanged } satisfies WorkerAnswered);
}
