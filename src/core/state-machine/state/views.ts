/**
 * Views that are derived from VMs and reservations: resources in use on each worker, actions that nodes must take,
 * uuids in use (row S7).
 */

import { usedMib } from "../model/disks/volume-layout.ts";
import { affinityKeyInProject, affinityKeysOf } from "../model/placement/labels.ts";
import { storageOf, usageKey } from "../model/disks/pool-record.ts";
import type { Name, NodeId, VmRecord } from "../model/records.ts";
import { connectionsFor } from "../model/networks/vm-network.ts";
import { requiredAction } from "./required-actions.ts";
import { everyNode, portKey } from "./ports.ts";
import type { ReservationRecord } from "../model/placement/reservation.ts";
import { type CopyRecord, hasVolume } from "../model/disks/volume-record.ts";
import { usesCapacity, isOver } from "../model/vms/task-state.ts";
import { reservedSpecs } from "../model/vms/vm-size.ts";
import { shareOf } from "../model/access/project-record.ts";
import { portNic } from "../model/networks/nic.ts";
import { type FailoverViews, viewFailover, viewFailoverCopy } from "./failover-loads.ts";
import { viewPoolUsage } from "./ceph-views.ts";

/**
 * Resources in use on a worker: processors and memory by reservations, disk by all VMs that are placed there. The disk
 * is that of the pool `default`; other pools have entries of their own (`usageKey`).
 */
export interface Usage {
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly vms: number;
}

export const noUsage: Usage = { cpus: 0, memoryMib: 0, diskMib: 0, vms: 0 };

interface VmViews extends FailoverViews {
  readonly projectUsage: Map<string, Usage>;
  readonly poolUsage: Map<string, number>;
  readonly usage: Map<NodeId, Usage>;
  readonly needingAction: Map<NodeId, Set<string>>;
  readonly active: Map<NodeId, Set<string>>;
  readonly vmsByAffinityKey: Map<NodeId, Map<string, number>>;
  readonly publishing: Map<string, Set<string>>;
  readonly connected: Map<string, Set<string>>;
  readonly networkVms: Map<string, Set<string>>;
  readonly migrating: Set<string>;
  readonly displaced: Set<string>;
  readonly waiting: Set<string>;
  readonly finished: Set<string>;
  readonly queued: Set<string>;
  readonly vmUuids: Map<string, string>;
}

interface ReservationViews {
  readonly usage: Map<NodeId, Usage>;
  readonly unconfirmed: Set<string>;
}

/** Updates the views after a change of a reservation from `before` to `after`. */
export function viewReservation(
  views: ReservationViews,
  before: ReservationRecord | undefined,
  after: ReservationRecord | undefined,
): void {
  if (before !== undefined) {
    for (const node of before.to === null ? [before.node] : [before.node, before.to])
      addUsage(views.usage, node, { ...noUsage, cpus: -before.cpus, memoryMib: -before.memoryMib });
    views.unconfirmed.delete(before.vm);
  }
  if (after !== undefined) {
    for (const node of after.to === null ? [after.node] : [after.node, after.to])
      addUsage(views.usage, node, { ...noUsage, cpus: after.cpus, memoryMib: after.memoryMib });
    if (after.ttlMs !== null) views.unconfirmed.add(after.vm);
  }
}

interface CopyViews extends Pick<VmViews, "usage">, FailoverViews {
  readonly replicaHolders: Map<string, NodeId>;
  readonly copyHolders: Map<string, readonly NodeId[]>;
}

/** Updates the usage after a change of a copy. A copy uses disk space until its worker has deleted it. */
export function viewCopy(views: CopyViews, before: CopyRecord | undefined, after: CopyRecord | undefined): void {
  const { usage, replicaHolders, copyHolders } = views;
  if (before !== undefined) addDisk(usage, before.node, storageOf(before), -before.diskMib);
  if (after !== undefined) addDisk(usage, after.node, storageOf(after), after.diskMib);
  const copy = after ?? before;
  if (copy === undefined) return;
  viewFailoverCopy(views, copy.uuid, -1);
  if (before !== undefined && replicaHolders.get(before.uuid) === before.node) replicaHolders.delete(before.uuid);
  if (after?.state !== undefined && after.isSuccessor !== true) replicaHolders.set(after.uuid, after.node);
  viewFailoverCopy(views, copy.uuid, 1);
  const others = (copyHolders.get(copy.uuid) ?? []).filter((node) => node !== copy.node);
  const holders = after === undefined ? others : [...others, copy.node].sort();
  if (holders.length === 0) copyHolders.delete(copy.uuid);
  else copyHolders.set(copy.uuid, holders);
}

/** Updates the usage for a volume that moves: it needs space on both workers. `countVm` counts live migrations. */
function viewArrival({ usage }: VmViews, { migration, spec }: VmRecord, sign: 1 | -1): void {
  if (migration?.disk !== undefined && migration.live !== true)
    addDisk(usage, migration.disk.to, storageOf(spec), sign * usedMib(spec));
}

function viewProject({ projectUsage }: VmViews, vm: VmRecord, sign: 1 | -1): void {
  if (vm.spec.project === undefined) return;
  const { cpus, memoryMib, diskMib, vms } = shareOf(vm);
  const share = { cpus: sign * cpus, memoryMib: sign * memoryMib, diskMib: sign * diskMib, vms: sign * vms };
  addUsage(projectUsage, vm.spec.project, share);
}

/** Updates the views after a change of a VM from `before` to `after`. Undefined means that there is no record. */
export function viewVm(views: VmViews, before: VmRecord | undefined, after: VmRecord | undefined): void {
  if (before !== undefined) {
    viewArrival(views, before, -1);
    viewProject(views, before, -1);
    viewPoolUsage(views, before, -1);
    viewFailover(views, before, -1);
    if (usesCapacity(before)) for (const node of holders(before)) countVm(views, before, node, -1);
    views.waiting.delete(before.spec.name);
    views.finished.delete(before.spec.name);
    views.vmUuids.delete(before.uuid);
    views.migrating.delete(before.spec.name);
    views.displaced.delete(before.spec.name);
    views.queued.delete(before.spec.name);
    drop(views.needingAction, before.owner, before.spec.name);
    drop(views.active, before.owner, before.spec.name);
    viewClaims(views, before, drop);
  }
  if (after !== undefined) {
    viewArrival(views, after, 1);
    viewProject(views, after, 1);
    viewPoolUsage(views, after, 1);
    viewFailover(views, after, 1);
    if (usesCapacity(after)) for (const node of holders(after)) countVm(views, after, node, 1);
    if (isOver(after)) views.finished.add(after.spec.name);
    if (after.owner === "" && after.desired === "running" && after.observed === "pending")
      views.waiting.add(after.spec.name);
    views.vmUuids.set(after.uuid, after.spec.name);
    if (after.migration !== undefined) views.migrating.add(after.spec.name);
    if (after.origin !== undefined) views.displaced.add(after.spec.name);
    if (after.waiting !== undefined) views.queued.add(after.spec.name);
    if (after.owner !== "" && requiredAction(after) !== null) put(views.needingAction, after.owner, after.spec.name);
    if (!isAtRest(after)) put(views.active, after.owner, after.spec.name);
    viewClaims(views, after, put);
  }
}

/** Adds or removes the ports and addresses that no other VM may have. */
function viewClaims({ publishing, connected, networkVms }: VmViews, vm: VmRecord, change: typeof put): void {
  for (const spec of reservedSpecs(vm)) {
    for (const { network } of spec.nics ?? []) if (network !== undefined) change(networkVms, network, spec.name);
    for (const node of portNic(spec) === undefined ? holders(vm) : [everyNode])
      for (const port of spec.publish ?? []) change(publishing, portKey(node, port), spec.name);
    for (const { key } of connectionsFor(spec, vm.uuid)) change(connected, key, spec.name);
  }
}

/** Returns whether the VM is stopped as it should be, does not move, and the state knows where its volume is. */
function isAtRest({ desired, generation, observedGeneration, migration, disk, spec }: VmRecord): boolean {
  const isVolumeKnown = disk !== undefined || !hasVolume(spec);
  return desired === "stopped" && observedGeneration === generation && migration === undefined && isVolumeKnown;
}

function put(names: Map<string, Set<string>>, key: string, name: string): void {
  names.set(key, (names.get(key) ?? new Set<string>()).add(name));
}

function drop(names: Map<string, Set<string>>, key: string, name: string): void {
  const left = names.get(key);
  left?.delete(name);
  if (left?.size === 0) names.delete(key);
}

/** Returns the nodes on which a VM reserves capacity: its owner, and the target of a live migration. */
export function holders({ owner, migration }: VmRecord): readonly NodeId[] {
  return migration?.live === true && migration.to !== null ? [owner, migration.to] : [owner];
}

function countVm(views: VmViews, vm: VmRecord, node: NodeId, sign: 1 | -1): void {
  countAffinityKeys(views, vm, node, sign);
  addUsage(views.usage, node, { ...noUsage, vms: sign });
  for (const pool of reservedPools(vm, node)) addDisk(views.usage, node, pool, sign * usedMib(vm.spec));
}

/** A volume that is to move to another pool of its worker needs space in both. */
function reservedPools({ spec, storedIn, owner, migration }: VmRecord, node: NodeId): readonly Name[] {
  if (storedIn === undefined || node !== owner) return [storageOf(spec)];
  return migration?.setsStorage === true ? [storedIn.pool] : [storedIn.pool, storageOf(spec)];
}

function addDisk(usage: Map<NodeId, Usage>, node: NodeId, pool: Name, diskMib: number): void {
  addUsage(usage, usageKey(node, pool), { ...noUsage, diskMib });
}

/** Adds to the usage of a worker. A worker without usage has no entry, so that views are equal after a restart. */
function addUsage(usage: Map<NodeId, Usage>, node: NodeId, more: Usage): void {
  const was = usage.get(node) ?? noUsage;
  const now = {
    cpus: was.cpus + more.cpus,
    memoryMib: was.memoryMib + more.memoryMib,
    diskMib: was.diskMib + more.diskMib,
    vms: was.vms + more.vms,
  };
  if (now.cpus === 0 && now.memoryMib === 0 && now.diskMib === 0 && now.vms === 0) usage.delete(node);
  else usage.set(node, now);
}

function countAffinityKeys({ vmsByAffinityKey }: VmViews, { spec }: VmRecord, node: NodeId, sign: 1 | -1): void {
  const counts = vmsByAffinityKey.get(node) ?? new Map<string, number>();
  const { project } = spec;
  const affinityKeys = affinityKeysOf(spec).flatMap((affinityKey) =>
    project === undefined ? affinityKey : [affinityKey, affinityKeyInProject(affinityKey, project)],
  );
  for (const affinityKey of affinityKeys) {
    const count = (counts.get(affinityKey) ?? 0) + sign;
    if (count === 0) counts.delete(affinityKey);
    else counts.set(affinityKey, count);
  }
  if (counts.size === 0) vmsByAffinityKey.delete(node);
  else vmsByAffinityKey.set(node, counts);
}
