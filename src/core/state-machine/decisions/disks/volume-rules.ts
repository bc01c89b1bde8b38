/**
 * Rules for the volume of a VM that apply to every command (`spec/Volumes.tla`).
 *
 * Migrations, failovers and deletions all change where a VM is, and none may separate it from its data. So from level 4
 * on, `withVolume` examines each write of a VM in an accepted decision. It adds the writes that follow for the copies,
 * or refuses the whole command:
 *
 * - A VM whose volume file may have data gets another owner only if that worker has a complete copy from this
 *   migration, or a replica in sync for a failover.
 * - That copy becomes the primary one. The copy of the former owner is kept.
 * - When a VM is deleted, its copies are marked as forgotten, which allows their workers to delete them.
 *
 * The owner and the primary copy change in the same entry, so no crash can leave one changed without the other.
 */

import { usedMib } from "../../model/disks/volume-layout.ts";
import type { Command } from "../../model/commands.ts";
import { isRefusal, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import { levelOf, volumeLevel } from "../../model/level.ts";
import { mayHaveData } from "./local-volume.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { listCopies, replicaOf, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { asOlderCopy, copyKey, hasVolume, type CopyRecord } from "../../model/disks/volume-record.ts";
import { copyWritesFor } from "./replica.ts";
import { rowOf } from "./successor.ts";
import { wantsCephPool } from "../../state/ceph-volumes.ts";
import { restoredWrites, cephSettingsRefusal, cephWritesFor } from "../ceph/ceph-rules.ts";

type VmWrite = Extract<Write, { table: "vm" }>;

/**
 * Adds to a decision the writes that follow for the volumes of the VMs concerned. Returns a refusal if a VM would be
 * separated from its volume.
 */
export function withVolume(state: ReplicatedState, command: Command, decision: Decision, index: number): Decision {
  if (!decision.accepted || levelOf(state) < volumeLevel) return decision;
  const writes: Write[] = [];
  for (const write of decision.writes) {
    const allowed = write.table === "vm" ? writesFor(state, command, write, index) : [write];
    if (isRefusal(allowed)) return allowed;
    writes.push(...allowed);
    if (write.table !== "vm") continue;
    const before = state.vms.get(write.formerKey ?? write.key);
    const cephWrites = before === undefined ? [] : cephWritesFor(state, command, before, write.record);
    if (isRefusal(cephWrites)) return cephWrites;
    writes.push(...cephWrites);
    if (write.record === null) continue;
    const copies = copyWritesFor(state, before, write.record, index);
    if (!isRefusal(copies)) writes.push(...copies);
    // A restore must succeed even if no worker can take the replica. The owner requests a replica later.
    else if (copies.code !== "NO_CAPACITY" || !isRestoring(command)) return copies;
  }
  return { ...decision, writes };
}

function writesFor(
  state: ReplicatedState,
  command: Command,
  write: VmWrite,
  index: number,
): readonly Write[] | Refused {
  const before = state.vms.get(write.formerKey ?? write.key);
  const { record } = write;
  if (write.formerKey !== undefined) return [write, ...renameCopies(state, write)];
  const refusal = record === null ? null : cephSettingsRefusal(state, before, record);
  if (refusal !== null) return refusal;
  if (record !== null && isRestoring(command) && wantsCephPool(state, record.spec))
    return restoredWrites(state, record);
  if (before === undefined)
    return record !== null && hasVolume(record.spec)
      ? [{ ...write, record: withFirstVolume(record, command) }]
      : [write];
  if (!hasVolume(before.spec)) return [write];
  if (record === null) return [write, ...forgetCopies(state, before, command.kind === "vm-reassign", index)];
  // The volume is in Ceph, so an older copy on the new owner does not become the primary copy.
  if (before.disk === "shared") return [write];
  return record.owner === before.owner
    ? [write, ...endMigration(state, before, record, index)]
    : changeOwner(state, before, record, command.kind, index);
}

/** A VM that is restored from an archive begins with its volume; any other VM gets one before its first start. */
function withFirstVolume(record: VmRecord, command: Command): VmRecord {
  return { ...record, disk: isRestoring(command) ? "made" : "absent" };
}

function isRestoring(command: Command): boolean {
  return command.kind === "vm-create" && command.hasDisk === true;
}

function changeOwner(
  state: ReplicatedState,
  before: VmRecord,
  record: VmRecord,
  cause: Command["kind"],
  index: number,
): readonly Write[] | Refused {
  const { uuid, disk, migration } = before;
  const there = state.copies.get(copyKey(uuid, record.owner));
  const arrived = migration?.disk?.state === "complete" && migration.disk.to === record.owner;
  const takesOver = cause === "vm-reassign" && there?.state === "in-sync";
  if (mayHaveData(before) && !arrived && !takesOver)
    return refuse("WRONG_STATE", "disk-elsewhere", before.spec.name, before.owner);
  if (there?.isForgotten === true) return refuse("WRONG_STATE", "copy-in-deletion", before.spec.name, record.owner);
  const { source, ...moved } = record;
  if (source !== undefined && source !== record.owner)
    return refuse("WRONG_STATE", "source-differs", before.spec.name, workerName(state, source));
  const writes: Write[] = [
    {
      table: "vm",
      key: record.spec.name,
      // After the volume was given up, an older copy at the new owner is better than none.
      record: { ...moved, disk: arrived || (there !== undefined && there.state !== "empty") ? "made" : "absent" },
    },
  ];
  if (there !== undefined) writes.push({ table: "copy", key: copyKey(uuid, record.owner), record: null });
  // The primary copy and the replica swap roles.
  const second = cause === "vm-hand-over" ? afterHandOver(before, index) : { state: "behind" as const };
  const isToReplica = there?.state !== undefined && there.isSuccessor !== true;
  if (disk === "made") writes.push(copyOf(before, before.owner, index, isToReplica ? second : {}));
  if (disk === "given-up") writes.push(copyOf(before, before.owner, index, { isOnly: true }));
  const third = cause === "vm-hand-over" && !isToReplica ? replicaOf(state, uuid) : undefined;
  if (third === undefined) return writes;
  const changed = { ...third, ...second, ...(third.state === "empty" ? { state: third.state } : {}) };
  return [...writes, { table: "copy", key: copyKey(uuid, third.node), record: changed }];
}

/**
 * Returns the state of the replica after a live migration, which has no start that would exclude it. A replica that
 * stays in sync gets the migration's index, because the target has connected to the replica with that index.
 */
function afterHandOver({ migration }: VmRecord, index: number): Pick<CopyRecord, "state" | "sinceIndex"> {
  return migration?.copy === undefined
    ? { state: "behind", sinceIndex: index }
    : { state: "in-sync", sinceIndex: migration.sinceIndex };
}

/** If a move ends without a change of owner, its target keeps a copy. */
function endMigration(state: ReplicatedState, before: VmRecord, record: VmRecord, index: number): readonly Write[] {
  const { migration, uuid } = before;
  if (migration?.disk === undefined || record.migration?.disk !== undefined) return [];
  const { to, state: copied } = migration.disk;
  if (state.copies.has(copyKey(uuid, to))) return [];
  if (copied === "complete") return [copyOf(before, to, index, {})];
  // A deleted VM leaves an incomplete copy at the target. Record it, so that the target deletes its directory.
  return record.desired === "deleted" ? [copyOf(before, to, index, { isForgotten: true })] : [];
}

/** The copies of a volume have the name of its VM. */
function renameCopies(state: ReplicatedState, { record }: VmWrite): readonly Write[] {
  if (record === null) return [];
  const { uuid, spec } = record;
  return listCopies(state, uuid).map((copy) => ({
    table: "copy",
    key: copyKey(uuid, copy.node),
    record: { ...copy, vm: spec.name },
  }));
}

/** `isLeft` is true if the owner has not deleted the volume, because it does not answer. */
function forgetCopies(state: ReplicatedState, vm: VmRecord, isLeft: boolean, index: number): readonly Write[] {
  const copies = listCopies(state, vm.uuid).filter(({ isForgotten }) => isForgotten !== true);
  const writes = copies.map((copy) => rowOf({ ...asOlderCopy(copy), isForgotten: true }));
  return isLeft && vm.disk !== "shared" ? [...writes, copyOf(vm, vm.owner, index, { isForgotten: true })] : writes;
}

function copyOf(
  { spec, uuid }: VmRecord,
  node: NodeId,
  sinceIndex: number,
  more: Partial<Pick<CopyRecord, "isOnly" | "isForgotten" | "state" | "sinceIndex">>,
): Write {
  const record = { vm: spec.name, uuid, node, diskMib: usedMib(spec), sinceIndex, ...more };
  return { table: "copy", key: copyKey(uuid, node), record };
}
