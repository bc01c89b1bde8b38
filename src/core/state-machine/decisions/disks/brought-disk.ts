/**
 * Decides whether a VM starts automatically from a disk that was adopted from a former worker (`spec/Recovery.tla`). It
 * does so only if no machine that has survived can have newer data.
 */

import { isPinned } from "../../model/vms/pinning.ts";
import type { LeaseCommand, VmCommand, VolumeCommand } from "../../model/commands.ts";
import type { Write } from "../../model/decision.ts";
import type { DiskView, FormerCommand, FormerDiskRecord, FormerWorkerRecord } from "../../model/disks/former-record.ts";
import { levelOf, ownDiskLevel } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { copyKey, containsData } from "../../model/disks/volume-record.ts";
import { formerDiskOf, isStartBlocked, listFormerWorkers } from "../../state/former-disks.ts";
import { getVmByUuid, isAlive } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { pinnedTo, mayRunUnseen } from "../failover/pinning.ts";

export type BroughtSource =
  /** `node` is the successor that has the file. `isCopy`: the file was the replica. */
  | { readonly kind: "found"; readonly node: NodeId; readonly isCopy: boolean }
  /** The recovered node itself has the newest disk. */
  | { readonly kind: "own" }
  /** These former workers have neither joined nor been declared dead. */
  | { readonly kind: "waiting"; readonly workers: readonly FormerWorkerRecord[] }
  /** The logs name different owners, and do not show which is the last. */
  | { readonly kind: "disputed" }
  /** No successor has an intact file that is known to be the newest. */
  | { readonly kind: "missing" };

/** Returns where the newest disk is; null if no record says that the VM waits for a former worker. */
export function broughtSource(state: ReplicatedState, vm: VmRecord): BroughtSource | null {
  const record = formerDiskOf(state, vm);
  if (record === undefined) return null;
  const workers = record.isRecovered === true ? awaitedWorkers(state, isPinned(vm)) : [];
  if (workers.length > 0) return { kind: "waiting", workers };
  const owner = lastOwner(record.views);
  if (owner === undefined) return { kind: "disputed" };
  for (const former of [owner, lastCopy(record.views, owner)]) {
    if (record.isOwn === true && former === record.owner) return { kind: "own" };
    const node = broughtFile(state, vm, record, former);
    if (node !== undefined) return { kind: "found", node, isCopy: former !== owner };
  }
  return { kind: "missing" };
}

/** Returns the successor that has the intact file of this former worker. */
function broughtFile(
  state: ReplicatedState,
  vm: VmRecord,
  record: FormerDiskRecord,
  former?: NodeId,
): NodeId | undefined {
  if (former === undefined || !record.brought.includes(former)) return undefined;
  const node = state.formerWorkers.get(former)?.successor;
  const file = node === undefined ? undefined : state.copies.get(copyKey(vm.uuid, node));
  return file !== undefined && containsData(file) ? file.node : undefined;
}

/** Returns the node that has rejoined with a disk which the logs prove newer than the one the VM started from. */
export function newerBroughtDisk(state: ReplicatedState, vm: VmRecord): NodeId | undefined {
  const record = state.formerDisks.get(vm.uuid);
  const owner = record?.startedFrom === undefined ? undefined : lastOwner(record.views);
  if (record === undefined || owner === undefined) return undefined;
  const newest = [owner, lastCopy(record.views, owner)];
  if (newest.includes(record.startedFrom)) return undefined;
  return newest.map((former) => broughtFile(state, vm, record, former)).find((node) => node !== undefined);
}

/** Records that the VM starts from the file on `node`, for comparison with the logs of nodes that rejoin later. */
export function startedFromWrites(state: ReplicatedState, vm: VmRecord, node: NodeId | undefined): readonly Write[] {
  const record = vm.disk === "given-up" ? state.formerDisks.get(vm.uuid) : formerDiskOf(state, vm);
  if (record?.isRecovered !== true || levelOf(state) < ownDiskLevel) return [];
  const former = listFormerWorkers(state).find(({ successor }) => successor !== undefined && successor === node);
  return [{ table: "former-disk", key: vm.uuid, record: { ...record, startedFrom: former?.node ?? node ?? "" } }];
}

/** Returns the former workers that may still have a newer disk, or run a VM. */
export function awaitedWorkers(state: ReplicatedState, isForPinnedVm: boolean): readonly FormerWorkerRecord[] {
  const isDead = ({ dead }: FormerWorkerRecord): boolean => (isForPinnedVm ? dead === "confirmed" : dead !== undefined);
  return listFormerWorkers(state).filter((one) => one.isLost === true && one.successor === undefined && !isDead(one));
}

/**
 * Returns the last owner of the VM, or undefined if the logs conflict. A worker writes a disk only if its own log makes
 * it the owner. So a log that ends before a committed change of owner is outdated.
 */
function lastOwner(views: readonly DiskView[]): NodeId | undefined {
  const outdates = (view: DiskView, other: DiskView): boolean => other.lastIndex < view.sureIndex;
  return views.find((view) => views.every((other) => other.owner === view.owner || outdates(view, other)))?.owner;
}

/** Returns the worker of the replica, if every log that knows of this copy has it in sync. */
function lastCopy(views: readonly DiskView[], owner: NodeId): NodeId | undefined {
  const agrees = ({ copy, lastIndex }: DiskView, { node, sinceIndex }: NonNullable<DiskView["copy"]>): boolean =>
    lastIndex < sinceIndex || (copy?.node === node && copy.sinceIndex === sinceIndex);
  const copies = views.flatMap((view) => (view.owner === owner ? (view.copy ?? []) : []));
  return copies.find((copy) => views.every((view) => agrees(view, copy)))?.node;
}

export type ReturnCommand =
  | Extract<LeaseCommand, { kind: "lease-off" }>
  | Extract<VolumeCommand, { kind: "volume-give-up" }>
  | Extract<VmCommand, { kind: "vm-migrate" }>
  | Extract<FormerCommand, { kind: "former-settle" }>;

/** Returns the commands that the leader must propose for the VMs of former workers. Each may be repeated. */
export function pendingReturns(state: ReplicatedState): readonly ReturnCommand[] {
  if (state.formerWorkers.size === 0) return [];
  const joined = listFormerWorkers(state).filter(({ successor }) => successor !== undefined);
  const starts = joined.length === 0 ? [] : pendingStarts(state);
  return [...joined.flatMap((worker) => releaseOf(state, worker)), ...starts, ...pendingSettlements(state)];
}

/**
 * Returns the fencing confirmation for a former worker, whose successor has ended the pinned VMs on that machine. After
 * a recovery it waits for the other former workers, because lost entries may have moved these VMs there.
 */
function releaseOf(state: ReplicatedState, { node, isLost }: FormerWorkerRecord): readonly ReturnCommand[] {
  const lease = state.leases.get(node);
  if (lease?.held !== false || lease.off !== undefined || (state.usage.get(node)?.vms ?? 0) === 0) return [];
  if ((isLost === true && awaitedWorkers(state, true).length > 0) || pinnedTo(state, node).length === 0) return [];
  return [{ kind: "lease-off", node, epoch: lease.epoch, asserted: "it has ended its VMs, and joined as a new node" }];
}

function pendingStarts(state: ReplicatedState): readonly ReturnCommand[] {
  return state.formerDisks.keys().flatMap((uuid) => {
    const vm = state.formerDisks.get(uuid)?.brought.length === 0 ? undefined : getVmByUuid(state, uuid);
    if (vm === undefined || mayRunUnseen(state, vm)) return [];
    if (state.leases.get(vm.owner)?.held !== false && !isIdleOnFounder(state, vm)) return [];
    const source = broughtSource(state, vm);
    if (source?.kind !== "found" || !state.workers.has(source.node) || !isAlive(state, source.node)) return [];
    return [{ kind: "volume-give-up", name: vm.spec.name, from: source.node, isBrought: true }];
  });
}

/**
 * Returns whether the VM is blocked from starting on the recovered node and has no process. That node does not start
 * the VM, so its disk can be given up although the node is alive.
 */
export function isIdleOnFounder(state: ReplicatedState, vm: VmRecord): boolean {
  const mayRun = ["starting", "running", "paused"].includes(vm.observed);
  const mayMove = vm.migration === undefined && (vm.desired === "running" || vm.desired === "stopped");
  return isStartBlocked(state, vm) && !mayRun && mayMove;
}

function pendingSettlements(state: ReplicatedState): readonly ReturnCommand[] {
  const isAwaiting = awaitedWorkers(state, false).length > 0;
  return state.formerDisks.keys().flatMap((uuid): readonly ReturnCommand[] => {
    const record = state.formerDisks.get(uuid);
    const isOpen = record?.isOwn === true || (record?.startedFrom !== undefined && record.isReported !== true);
    const vm = isOpen ? getVmByUuid(state, uuid) : undefined;
    if (vm === undefined) return [];
    const { name } = vm.spec;
    // A failover needs a failed owner. This owner is alive, so migrate the VM instead.
    if (vm.source !== undefined && isAlive(state, vm.owner) && isIdleOnFounder(state, vm))
      return [{ kind: "vm-migrate", name, to: vm.source }];
    const isNewest = !isAwaiting && broughtSource(state, vm)?.kind === "own";
    const isOutdone = record?.isReported !== true && newerBroughtDisk(state, vm) !== undefined;
    return isNewest || isOutdone ? [{ kind: "former-settle", name, uuid }] : [];
  });
}
