/**
 * The order of the copies of a volume, from level 7 on (`spec/Disks.tla`). Each copy records until which entry it had
 * all data of its VM. A resync or a move may overwrite only a copy that is known to be older than its source.
 */

import type { Command } from "../../model/commands.ts";
import type { Moment } from "../../model/moment.ts";
import type { Decision, Write } from "../../model/decision.ts";
import { copyOrderLevel, levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { asOlderCopy, copyKey, type CopyRecord, containsData, isAsNew } from "../../model/disks/volume-record.ts";
import { getVmByUuid, listCopies } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";

/** A VM and its copies, before or after an entry. */
interface Volume {
  readonly vm: VmRecord | undefined;
  readonly copies: readonly CopyRecord[];
}

/** Sets `syncedIndex` of the affected copies, and protects those that may be newer than the copy a VM starts from. */
export function withCopyOrder(
  state: ReplicatedState,
  _command: Command,
  decision: Decision,
  { index }: Moment,
): Decision {
  if (!decision.accepted || !decision.writes.some(isAboutVolume) || levelOf(state) < copyOrderLevel) return decision;
  const uuids = new Set(decision.writes.filter(isAboutVolume).flatMap(({ record }) => record?.uuid ?? []));
  const rows = [...uuids].flatMap((uuid) => orderedRows(state, decision.writes, uuid, index));
  if (rows.length === 0) return decision;
  const isReplaced = ({ table, key }: Write): boolean => table === "copy" && rows.some((row) => row.key === key);
  return { ...decision, writes: [...decision.writes.filter((write) => !isReplaced(write)), ...rows] };
}

function isAboutVolume(write: Write): write is Extract<Write, { table: "vm" | "copy" }> {
  return write.table === "vm" || write.table === "copy";
}

/** Returns the copy rows that still need an update after `writes`. */
function orderedRows(state: ReplicatedState, writes: readonly Write[], uuid: string, index: number): readonly Write[] {
  const before: Volume = { vm: getVmByUuid(state, uuid), copies: listCopies(state, uuid) };
  const after = afterWrites(before, writes, uuid);
  return after.copies.flatMap((copy): Write[] => {
    const { syncedIndex: given, ...row } = copy;
    const syncedIndex = syncedIndexOf(before, after, copy, index);
    const isKept = isPassedOver(before, after, copy);
    if (syncedIndex === given && !isKept) return [];
    const record: CopyRecord = {
      ...(isKept ? { ...asOlderCopy(row), isOnly: true } : row),
      ...(syncedIndex === undefined ? {} : { syncedIndex }),
    };
    return [{ table: "copy", key: copyKey(uuid, copy.node), record }];
  });
}

function afterWrites(before: Volume, writes: readonly Write[], uuid: string): Volume {
  const copies = new Map(before.copies.map((copy) => [copyKey(uuid, copy.node), copy]));
  let { vm } = before;
  for (const write of writes) {
    if (write.table === "vm" && write.record?.uuid === uuid) vm = write.record;
    if (write.table !== "copy") continue;
    if (write.record === null) copies.delete(write.key);
    else if (write.record.uuid === uuid) copies.set(write.key, write.record);
  }
  return { vm, copies: [...copies.values()] };
}

function syncedIndexOf(before: Volume, after: Volume, copy: CopyRecord, index: number): number | undefined {
  if (!containsData(copy) || copy.state === "in-sync") return undefined;
  if (hasAllData(before, copy.node) && !hasAllData(after, copy.node)) return index;
  return copyOn(before, copy.node)?.syncedIndex;
}

function hasAllData(volume: Volume, node: NodeId): boolean {
  const { owner, disk, migration } = volume.vm ?? {};
  if (owner === node) return disk === "made" || disk === "given-up";
  return (
    copyOn(volume, node)?.state === "in-sync" || (migration?.disk?.to === node && migration.disk.state === "complete")
  );
}

/** Returns whether the VM starts from another volume although `copy` may be newer. */
function isPassedOver(before: Volume, { vm }: Volume, copy: CopyRecord): boolean {
  if (before.vm?.disk !== "given-up" || vm === undefined || vm.owner === before.vm.owner) return false;
  const former = copyOn(before, copy.node);
  const source = copyOn(before, vm.owner);
  if (former === undefined || !containsData(former) || former.isOnly === true) return false;
  return source === undefined || !isAsNew(source, former);
}

function copyOn({ copies }: Volume, node: NodeId): CopyRecord | undefined {
  return copies.find((copy) => copy.node === node);
}
