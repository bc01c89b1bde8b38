/** Measures the space of snapshots. The rows of pools lag behind, and those of workers name only the first ones. */

import { sum } from "../../../base/lists.ts";
import { snapshotWorkers } from "../../../core/state-machine/decisions/migrations/snapshot-drain.ts";
import { presentPoolOf, storageOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { listCopies, listVms } from "../../../core/state-machine/state/query.ts";
import type { CallContext } from "../../../transport/service.ts";
import { searchSnapshots } from "../snapshots/snapshot-search.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";

const mebibyte = 2 ** 20;
const searchesAtOnce = 8;

const mibOf = (snapshots: readonly { readonly usedBytes: number }[]): number =>
  sum(snapshots.map(({ usedBytes }) => Math.ceil(usedBytes / mebibyte)));

async function sumOver<T>(items: readonly T[], amountOf: (item: T) => Promise<number>): Promise<number> {
  let total = 0;
  for (let first = 0; first < items.length; first += searchesAtOnce)
    total += sum(await Promise.all(items.slice(first, first + searchesAtOnce).map(amountOf)));
  return total;
}

export function projectSnapshotMib(parts: VmServiceParts, project: string, context: CallContext): Promise<number> {
  const vms = listVms(parts.groupMember.state).filter(({ spec }) => spec.project === project);
  return sumOver(vms, (vm) => vmSnapshotMib(parts, vm, context));
}

/** A pool in Ceph has the snapshots of all workers, any other one only those of this worker. */
export function poolSnapshotMib(parts: VmServiceParts, pool: Name, context: CallContext): Promise<number> {
  const { state } = parts.groupMember;
  const isInCeph = state.cephPools.has(pool);
  const vms = listVms(state, isInCeph ? undefined : parts.self).filter((vm) => presentPoolOf(vm) === pool);
  if (isInCeph) return sumOver(vms, (vm) => vmSnapshotMib(parts, vm, context));
  const copies = listCopies(state).filter((copy) => copy.node === parts.self && storageOf(copy) === pool);
  const uuids = new Set([...vms, ...copies].map(({ uuid }) => uuid));
  return sumOver([...uuids], async (uuid) => mibOf(await parts.snapshots.listFiles(uuid)));
}

/** For a worker that does not answer, its last report counts. */
async function vmSnapshotMib(parts: VmServiceParts, vm: VmRecord, context: CallContext): Promise<number> {
  const { state } = parts.groupMember;
  const reportOf = (node: NodeId) => ({ count: 0, first: [], ...state.workers.get(node)?.snapshots });
  const reportedMib = (node: NodeId): number =>
    sum(reportOf(node).first.map(({ uuid, usedMib }) => (uuid === vm.uuid ? usedMib : 0)));
  const nodes = snapshotWorkers(state, vm);
  const isReported = (node: NodeId): boolean => reportOf(node).count === reportOf(node).first.length;
  if (vm.disk !== "shared" && !nodes.includes(parts.self) && nodes.every(isReported))
    return sum(nodes.map(reportedMib));
  const { found, unreachable } = await searchSnapshots(parts, vm, context);
  return mibOf(found) + sum(unreachable.map(({ node }) => reportedMib(node)));
}
