/**
 * A view of what the other workers must take over if one worker is lost. It has sums, so that placement need not look
 * at any VM (`decisions/failover/failover-risk.ts`).
 */

import type { NodeId, VmRecord } from "../model/records.ts";
import { isTask } from "../model/vms/task-state.ts";
import { neededSize, type VmSize } from "../model/vms/vm-size.ts";
import { hasVolume, wantsReplica } from "../model/disks/volume-record.ts";
import { isTestGuest } from "../model/cluster/validation-record.ts";

/** A number of VMs, and the sum of their sizes. */
export interface Load extends VmSize {
  readonly vms: number;
}

/** The VMs of one worker that fail over. A change replaces the maps, so a forecast can share them. */
export interface FailoverLoad {
  /** Those with a disk, by the worker of their replica. */
  readonly replicated: ReadonlyMap<NodeId, Load>;
  /** Those that can start on any worker, in groups of equal size. */
  readonly diskless: ReadonlyMap<string, Load>;
}

export interface Demand extends VmSize {
  readonly owner: NodeId;
}

export interface FailoverViews {
  readonly failoverLoads: Map<NodeId, FailoverLoad>;
  /** By uuid of the VM. The rows of a VM and of its replica arrive in any order; the later one updates the load. */
  readonly replicatedDemands: Map<string, Demand>;
  readonly replicaHolders: ReadonlyMap<string, NodeId>;
}

export const noLoad: FailoverLoad = { replicated: new Map(), diskless: new Map() };

/**
 * Returns null for a workload that waits for its worker, for a task, which may wait for capacity, and for a test guest.
 * A VM whose volume is in Ceph has no disk on any worker.
 */
export function failoverKind({ spec, disk }: Pick<VmRecord, "spec" | "disk">): keyof FailoverLoad | null {
  if (spec.failover === "never" || isTask({ spec }) || isTestGuest({ spec })) return null;
  if (!hasVolume(spec) || disk === "shared") return "diskless";
  return wantsReplica(spec) ? "replicated" : null;
}

/** Returns whether a failover would start the VM, as far as its own record tells. */
export function isInLoad(vm: VmRecord): boolean {
  const runs = vm.desired === "running" || vm.migration?.restart === true;
  return runs && vm.owner !== "" && failoverKind(vm) !== null;
}

/** Adds or removes one VM. `copy` is the worker of its replica; null for a VM without a disk. */
export function withVm(load: FailoverLoad, size: VmSize, copy: NodeId | null, sign: 1 | -1): FailoverLoad {
  const kind = copy === null ? "diskless" : "replicated";
  const key = copy ?? `${size.cpus} ${size.memoryMib}`;
  const groups = new Map(load[kind]);
  const { vms = 0, cpus = 0, memoryMib = 0 } = groups.get(key) ?? {};
  if (vms + sign <= 0) groups.delete(key);
  else
    groups.set(key, { vms: vms + sign, cpus: cpus + sign * size.cpus, memoryMib: memoryMib + sign * size.memoryMib });
  return { ...load, [kind]: groups };
}

/** Adds a VM to the views (`sign` 1) or removes it (-1). */
export function viewFailover(views: FailoverViews, vm: VmRecord, sign: 1 | -1): void {
  if (!isInLoad(vm)) return;
  const demand = { owner: vm.owner, ...neededSize(vm) };
  if (failoverKind(vm) === "diskless") return addDemand(views, demand, null, sign);
  if (sign === 1) views.replicatedDemands.set(vm.uuid, demand);
  else views.replicatedDemands.delete(vm.uuid);
  const copy = views.replicaHolders.get(vm.uuid);
  if (copy !== undefined) addDemand(views, demand, copy, sign);
}

/** Adds or subtracts the VM's load on the worker of its replica, as `replicaHolders` has it. */
export function viewFailoverCopy(views: FailoverViews, uuid: string, sign: 1 | -1): void {
  const demand = views.replicatedDemands.get(uuid);
  const copy = views.replicaHolders.get(uuid);
  if (demand !== undefined && copy !== undefined) addDemand(views, demand, copy, sign);
}

/** A worker without a load has no entry, so that views are equal after a restart. */
function addDemand({ failoverLoads }: FailoverViews, demand: Demand, copy: NodeId | null, sign: 1 | -1): void {
  const load = withVm(failoverLoads.get(demand.owner) ?? noLoad, demand, copy, sign);
  if (load.replicated.size + load.diskless.size === 0) failoverLoads.delete(demand.owner);
  else failoverLoads.set(demand.owner, load);
}
