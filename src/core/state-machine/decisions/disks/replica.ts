/**
 * Decisions about the replica of a volume (`spec/Replicas.tla`; row D5 of `test/conformance.md`). After a failure of
 * the owner, nobody can compare the two files, so the log must already say whether the replica may take over.
 *
 * 1. `volume-place` chooses a worker. The row is `empty`, or `behind` if that worker has an older copy.
 * 2. `volume-in-sync` reports that the replica is filled. A running guest then writes both files.
 * 3. `volume-exclude` sets a replica in sync to `behind`. Only after this entry may the guest write without it.
 *
 * So a replica whose row says `in-sync` has all that the guest has flushed. Only the owner submits these commands. Each
 * exclusion changes `sinceIndex`, and a `volume-in-sync` with an older index is refused, even if it comes from a daemon
 * that has crashed since. If the owner fails before its exclusion is committed, the guest has completed no flush
 * without the replica, which may therefore still take over.
 *
 * From level 10 on, `volume-place` leaves a replica in sync as it is, and chooses its successor (`successor.ts`).
 */

import { usedMib } from "../../model/disks/volume-layout.ts";
import { isPinned } from "../../model/vms/pinning.ts";
import type { ReplicaCommand } from "../../model/commands.ts";
import { type Decision, refuse, type Refused, type Write, written } from "../../model/decision.ts";
import { levelOf, successorLevel, takeoverLevel } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { copyKey, wantsReplica, type CopyRecord } from "../../model/disks/volume-record.ts";
import { recordVmEvent } from "../../state/events.ts";
import { replicaOf, successorOf, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { isExpired } from "../failover/lease.ts";
import { freeOn, placeReplica } from "../placement/placement.ts";
import { stampWrites } from "./stamps.ts";
import { decideSwap, decideWithdrawal, nextReplicaNode, release, rowOf } from "./successor.ts";
import { noSuchVm } from "../vms/vm-answer.ts";

export function decideReplica(state: ReplicatedState, command: ReplicaCommand, index: number): Decision {
  const { name, uuid, node } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, uuid);
  if (vm.owner !== node) return refuse("CONFLICT", "report-owner-differs", name, vm.owner, node);
  // The guest has ended with the lease. A late exclusion would only keep the copy from taking over.
  if (isExpired(state, node) && !isPinned(vm)) return refuse("WRONG_STATE", "lease-expired", node);
  if (command.kind === "volume-withdraw") return decideWithdrawal(state, vm, command.releases, index);
  const copy = replicaOf(state, uuid);
  const stamped = command.kind === "volume-place" ? [] : stampWrites(state, vm, node, command.stamps);
  if (command.kind === "volume-swap") return decideSwap(state, vm, command.since, stamped);
  if (command.kind === "volume-exclude")
    return written(...(copy === undefined ? [] : exclude(state, vm, copy, command.reason, index)), ...stamped);
  if (!wantsReplica(vm.spec) || (copy?.sinceIndex ?? 0) !== command.since)
    return refuse("CONFLICT", "copy-changed", name, command.since);
  if (command.kind === "volume-in-sync")
    return written(
      ...(copy === undefined || copy.state === "in-sync" ? stamped : [...include(state, vm, copy), ...stamped]),
    );
  return decidePlace(state, vm, copy, index);
}

/** A replica in sync stays, and gets a successor on another worker. Any other is replaced, if possible by that one. */
function decidePlace(state: ReplicatedState, vm: VmRecord, copy: CopyRecord | undefined, index: number): Decision {
  const next = successorOf(state, vm.uuid);
  const stays = copy?.state === "in-sync" && levelOf(state) >= successorLevel;
  // Keep the copy on a migration's target: deleting it would also delete the volume that was sent there.
  const target = levelOf(state) >= takeoverLevel ? vm.migration?.disk?.to : undefined;
  if (target !== undefined && [copy?.node, next?.node].includes(target))
    return refuse("CONFLICT", "copy-in-use", vm.spec.name, target);
  const node = stays ? placeReplica(state, vm) : nextReplicaNode(state, vm);
  if (typeof node !== "string") return node;
  const former = next?.node === node ? [] : release(next);
  if (!stays) return written(...release(copy), ...former, ...placed(state, vm, node, index));
  const text = phrase("copy-moving", workerName(state, copy.node), workerName(state, node));
  const row = rowOf({ ...newCopy(state, vm, node, index), isSuccessor: true });
  return written(...former, row, recordVmEvent(state, vm, "changed", text));
}

/** Marks the replica as out of sync. `sinceIndex` always changes, to invalidate any in-sync report in flight. */
export function exclude(
  state: ReplicatedState,
  vm: VmRecord,
  copy: CopyRecord,
  reason: string,
  index: number,
): readonly Write[] {
  const changed = { ...copy, diskMib: usedMib(vm.spec), sinceIndex: index };
  if (copy.state !== "in-sync") return [rowOf(changed)];
  const text = phrase("copy-excluded", workerName(state, copy.node), reason);
  return [rowOf({ ...changed, state: "behind" }), recordVmEvent(state, vm, "copy-excluded", text)];
}

function include(state: ReplicatedState, vm: VmRecord, copy: CopyRecord): readonly Write[] {
  const text = phrase("copy-in-sync", workerName(state, copy.node));
  const { keptIndex: _, isGivenUp: __, ...filled } = copy;
  return [rowOf({ ...filled, state: "in-sync" }), recordVmEvent(state, vm, "copy-in-sync", text)];
}

/** Returns the writes for a replica on a worker that has none yet. */
function placed(state: ReplicatedState, vm: VmRecord, node: NodeId, index: number): readonly Write[] {
  const text = phrase("copy-placed", workerName(state, node));
  return [rowOf(newCopy(state, vm, node, index)), recordVmEvent(state, vm, "copy-placed", text)];
}

/** Returns the row of a copy that is to be filled, which reserves its disk space. */
function newCopy(state: ReplicatedState, { spec, uuid }: VmRecord, node: NodeId, index: number): CopyRecord {
  const older = state.copies.get(copyKey(uuid, node));
  const copyState = older === undefined || older.state === "empty" ? "empty" : "behind";
  const kept = older?.keptIndex === undefined ? {} : { keptIndex: older.keptIndex };
  return { vm: spec.name, uuid, node, diskMib: usedMib(spec), sinceIndex: index, state: copyState, ...kept };
}

/** Returns what follows when a VM is created, or its settings change: it gets or loses its replica. */
export function copyWritesFor(
  state: ReplicatedState,
  before: VmRecord | undefined,
  vm: VmRecord,
  index: number,
): readonly Write[] | Refused {
  const { spec } = vm;
  if (wantsReplica(spec) === (before !== undefined && wantsReplica(before.spec))) return [];
  if (!wantsReplica(spec)) return [replicaOf(state, vm.uuid), successorOf(state, vm.uuid)].flatMap(release);
  if (spec.driver !== "qemu") return refuse("INVALID_ARGUMENT", "copies-of-driver", spec.name, spec.driver);
  if (spec.diskMib === 0) return refuse("INVALID_ARGUMENT", "copies-without-disk", spec.name);
  const node = placeReplica(state, vm);
  return typeof node === "string" ? placed(state, vm, node, index) : node;
}

/**
 * If the decision enlarges the disks of a VM, reserves the additional space on the workers of its replica and of its
 * successor. Returns a refusal if one of them lacks the space.
 */
export function withCopyCapacity(state: ReplicatedState, decision: Decision): Decision {
  if (!decision.accepted || levelOf(state) < takeoverLevel) return decision;
  const vm = decision.writes.find((write) => write.table === "vm")?.record;
  if (vm == null || !wantsReplica(vm.spec)) return decision;
  const withReplica = withCapacityFor(state, decision, vm, replicaOf(state, vm.uuid));
  return withCapacityFor(state, withReplica, vm, successorOf(state, vm.uuid));
}

function withCapacityFor(state: ReplicatedState, decision: Decision, vm: VmRecord, copy?: CopyRecord): Decision {
  const worker = copy && state.workers.get(copy.node);
  if (!decision.accepted || copy === undefined || worker === undefined) return decision;
  const { name } = vm.spec;
  const diskMib = usedMib(vm.spec);
  if (diskMib <= Math.max(copy.diskMib, usedMib((state.vms.get(name) ?? vm).spec))) return decision;
  const freeMib = freeOn(state, worker, name).diskMib;
  const moreMib = diskMib - copy.diskMib;
  if (freeMib < moreMib) return refuse("NO_CAPACITY", "copy-without-room", name, worker.name, freeMib, moreMib);
  return { ...decision, writes: [...decision.writes, rowOf({ ...copy, diskMib })] };
}
