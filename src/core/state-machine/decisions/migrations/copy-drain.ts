/** The replicas for which a drain waits. The owners of their VMs move them (`core/worker/vms/replica.ts`). */

import { isDrainedBriefly, isEmptied } from "../../model/placement/drain-record.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { type CopyRecord, copyKey, containsData, isAsNew } from "../../model/disks/volume-record.ts";
import { getVmByUuid, isAlive, replicaOf, successorOf } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { type StoredCopy, lastCopiesOn } from "../disks/copy-guard.ts";
import { isExpired } from "../failover/lease.ts";
import { placeReplica } from "../placement/placement.ts";

/** Returns whether a replica should leave its worker. */
export function isLeaving(state: ReplicatedState, { node }: CopyRecord): boolean {
  return isEmptied(state.workers.get(node)) || state.former.has(node);
}

/**
 * Returns the VMs with a copy on `node` whose replica can leave it, or is being filled on another worker. `copy` is the
 * one that is being filled, if there is one. A copy that no other worker can take stays, so that a cluster of two
 * workers can be drained. A copy on a failed worker protects nothing, so its drain does not wait for a new one.
 */
export function* copiesInDrain(state: ReplicatedState, node: NodeId): Generator<{ vm: VmRecord; copy: CopyRecord }> {
  if (isDrainedBriefly(state.workers.get(node)) || isExpired(state, node)) return;
  for (const uuid of [...state.replicaHolders.keys()].filter((one) => state.copies.has(copyKey(one, node))).sort()) {
    const vm = getVmByUuid(state, uuid);
    const copy = replicaOf(state, uuid);
    if (vm === undefined || copy === undefined || !isCopyKept(state, vm)) continue;
    const next = successorOf(state, uuid);
    if (next !== undefined && [copy.node, next.node].includes(node)) {
      yield { vm, copy: next };
      continue;
    }
    const isUnderWay =
      copy.node === node
        ? typeof placeReplica(state, vm) === "string"
        : copy.state !== "in-sync" && (!isExpired(state, copy.node) || isBetterOn(state, node, copy));
    if (isUnderWay) yield { vm, copy };
  }
}

/** Returns whether `node` keeps a newer copy than `copy`, which may be its failed replacement. */
function isBetterOn(state: ReplicatedState, node: NodeId, copy: CopyRecord): boolean {
  const kept = state.copies.get(copyKey(copy.uuid, node));
  if (kept === undefined || !containsData(kept) || kept.isOnly === true || !isAlive(state, node)) return false;
  return !isAsNew(copy, kept);
}

/** Returns the copies that a drain must not leave behind, because the workers of their VMs have failed. */
export function strandedCopies(state: ReplicatedState, node: NodeId): readonly StoredCopy[] {
  return isAlive(state, node) && !isDrainedBriefly(state.workers.get(node)) ? lastCopiesOn(state, node) : [];
}

/** Returns whether the owner maintains the replica, now or after the present start or stop. */
function isCopyKept(state: ReplicatedState, vm: VmRecord): boolean {
  return vm.disk === "made" && vm.desired !== "deleted" && vm.waiting === undefined && !isExpired(state, vm.owner);
}
