/** Records the stamps of the files of a volume (`model/disks/stamp-record.ts`). No record ever goes back. */

import type { Write } from "../../model/decision.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import {
  isBefore,
  type PlacedStamp,
  recordedStamp,
  type StampRecord,
  type StampReport,
} from "../../model/disks/stamp-record.ts";
import { copyKey, hasVolume } from "../../model/disks/volume-record.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";

/** Records a stamp report. A worker may report only on its own file, but the owner also on the other copies. */
export function stampWrites(
  state: ReplicatedState,
  vm: VmRecord,
  node: NodeId,
  report: StampReport | undefined,
): readonly Write[] {
  if (report === undefined || !hasVolume(vm.spec) || vm.disk === "shared") return [];
  const { stamp, found, copy } = report;
  const isOwner = vm.owner === node;
  const raised = [{ ...stamp, node }, ...(isOwner && copy !== undefined ? [copy] : [])].reduce(raise, vm.stamps ?? []);
  const hasLeft = (record: StampRecord): boolean =>
    isOwner && record.run === found?.run && record.run < stamp.run && record.isLast !== true;
  const hasFile = (record: StampRecord): boolean =>
    [vm.owner, vm.migration?.disk?.to].includes(record.node) || state.copies.has(copyKey(vm.uuid, record.node));
  const stamps = raised
    .filter(hasFile)
    .map((record): StampRecord => (hasLeft(record) ? { ...record, ...found, isLast: true } : record));
  const known = recordedStamp(vm, node);
  const isFork = isOwner && known !== undefined && known.run < stamp.run && (found?.run ?? 0) < known.run;
  return rowWith(isFork ? { ...vm, forkedRun: stamp.run } : vm, stamps);
}

function raise(records: readonly StampRecord[], { node, run, tick }: PlacedStamp): readonly StampRecord[] {
  const known = records.find((record) => record.node === node);
  const isLeft = known?.isLast === true && known.run === run;
  if (isLeft || (known !== undefined && !isBefore(known, { run, tick }))) return records;
  const others = records.filter((record) => record !== known);
  return [...others, { node, run, tick }].sort((one, other) => (one.node < other.node ? -1 : 1));
}

/** A worker has deleted its file, so its next one begins without a stamp. */
export function droppedStampWrites(state: ReplicatedState, uuid: string, node: NodeId): readonly Write[] {
  const vm = getVmByUuid(state, uuid);
  if (vm?.stamps === undefined) return [];
  const others = vm.stamps.filter((record) => record.node !== node);
  return rowWith(vm, others);
}

function rowWith(vm: VmRecord, stamps: readonly StampRecord[]): readonly Write[] {
  const { stamps: before = [], ...unstamped } = vm;
  if (stamps.length === before.length && stamps.every((record, at) => record === before[at])) return [];
  return [{ table: "vm", key: vm.spec.name, record: stamps.length === 0 ? unstamped : { ...vm, stamps } }];
}
