/** Reads and begins the records of former workers and their disks (`model/disks/former-record.ts`). */

import type { Write } from "../model/decision.ts";
import type { DiskView, FormerDiskRecord, FormerWorkerRecord } from "../model/disks/former-record.ts";
import { levelOf, ownDiskLevel } from "../model/level.ts";
import type { NodeId, VmRecord } from "../model/records.ts";
import { copyInSync, listVms, listWorkers } from "./query.ts";
import type { ReplicatedState } from "./state.ts";

/** How far a log goes. Entries after `appliedIndex` may never have been committed. */
export interface LogEnd {
  readonly lastIndex: number;
  readonly appliedIndex: number;
}

/** Returns what a log says about the disk of a VM. `state` has all entries of the log. */
export function viewOf(state: ReplicatedState, vm: VmRecord, { lastIndex, appliedIndex }: LogEnd): DiskView {
  const copy = copyInSync(state, vm);
  return {
    owner: vm.owner,
    lastIndex,
    sureIndex: vm.changedIndex <= appliedIndex ? appliedIndex : 0,
    ...(copy && { copy: { node: copy.node, sinceIndex: copy.sinceIndex } }),
  };
}

/** The indexes of another epoch cannot be compared. Such a view proves nothing, and no other view disproves it. */
export function ofOtherEpoch({ owner }: DiskView): DiskView {
  return { owner, lastIndex: Number.MAX_SAFE_INTEGER, sureIndex: 0 };
}

export function listFormerWorkers({ formerWorkers }: ReplicatedState): readonly FormerWorkerRecord[] {
  return formerWorkers.keys().flatMap((node) => formerWorkers.get(node) ?? []);
}

/** Returns the record of a VM that has not been started elsewhere since its worker left the cluster. */
export function formerDiskOf(state: ReplicatedState, vm: VmRecord): FormerDiskRecord | undefined {
  const record = state.formerDisks.get(vm.uuid);
  if (record === undefined || record.startedFrom !== undefined || vm.disk !== "made") return undefined;
  // An `isOwn` record survives a migration, because the migrated disk may still be outdated.
  return record.owner === vm.owner || record.isOwn === true ? record : undefined;
}

/** Returns whether a VM of the recovered node must not start on its owner, because another disk may be newer. */
export function isStartBlocked({ formerDisks }: ReplicatedState, { uuid, disk }: VmRecord): boolean {
  const record = formerDisks.get(uuid);
  return record?.isOwn === true && (record.startedFrom === undefined || disk === "given-up");
}

/** Returns the rows with which a recovery gives up all workers but `founder`. `epoch` is the one that is lost. */
export function lostWorkerRows(state: ReplicatedState, founder: NodeId, epoch: number, end: LogEnd): readonly Write[] {
  const workers = listWorkers(state)
    .map(({ worker }) => worker)
    .filter(({ node }) => node !== founder && !state.formerWorkers.has(node))
    .map(({ node, name }): Write => ({ table: "former-worker", key: node, record: { node, name, isLost: true } }));
  const hasLostWorkers = workers.length > 0 || state.formerWorkers.size > 0;
  const includesOwn = hasLostWorkers && levelOf(state) >= ownDiskLevel;
  const waiting = listVms(state).filter(({ owner, disk }) => (owner !== founder || includesOwn) && disk === "made");
  const disks = waiting.map((vm): Write => {
    const earlier = formerDiskOf(state, vm)?.views.map(ofOtherEpoch) ?? [];
    const views = [...earlier, viewOf(state, vm, end)];
    const record: FormerDiskRecord = { owner: vm.owner, isRecovered: true, views, brought: [] };
    return { table: "former-disk", key: vm.uuid, record: vm.owner === founder ? { ...record, isOwn: true } : record };
  });
  return [{ table: "mark", key: "lostEpoch", record: epoch }, ...workers, ...disks];
}

/**
 * Flags all stamp records as recovered. They remain lower bounds, but the recovered log may lack later stamps, so a
 * file that is ahead of its record proves nothing.
 */
export function recoveredStampRows(state: ReplicatedState): readonly Write[] {
  return listVms(state).flatMap((vm): readonly Write[] => {
    const stamps = vm.stamps?.map((stamp) => ({ ...stamp, isRecovered: true as const }));
    return stamps === undefined ? [] : [{ table: "vm", key: vm.spec.name, record: { ...vm, stamps } }];
  });
}
