/**
 * Decisions about the *successor*: the copy that is filled to replace a replica in sync, from level 10 on
 * (`spec/ReplicaSwaps.tla`). The guest writes the replica meanwhile, so the VM never has only one copy.
 *
 * 1. `volume-place` chooses its worker (`replica.ts`). No guest writes a successor, and it never takes over.
 * 2. The owner fills it, the last part with the guest paused or stopped, and submits `volume-swap`. This one entry puts
 *    the successor in sync, and keeps the replica as an older copy.
 * 3. If the guest is to go on without the swap, the owner first submits `volume-withdraw`. That changes `sinceIndex`,
 *    so a `volume-swap` which is still under way is refused.
 *
 * An exclusion lets the guest go on, too. So the swap needs a successor whose `sinceIndex` is later than the replica's.
 */

import { type Decision, refuse, type Refused, type Write, written } from "../../model/decision.ts";
import { usedMib } from "../../model/disks/volume-layout.ts";
import { asOlderCopy, type CopyRecord, copyKey } from "../../model/disks/volume-record.ts";
import { isEmptied } from "../../model/placement/drain-record.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { recordVmEvent } from "../../state/events.ts";
import { copyInSync, isAlive, successorOf, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { lastingLack } from "../failover/takeover.ts";
import { placeReplica } from "../placement/placement.ts";

/** Returns the successor if `volume-swap` would be accepted for it now. */
export function swappableSuccessor(state: ReplicatedState, vm: VmRecord): CopyRecord | undefined {
  const copy = copyInSync(state, vm);
  const next = successorOf(state, vm.uuid);
  const isCurrent = copy !== undefined && next !== undefined && copy.sinceIndex < next.sinceIndex;
  return isCurrent && vm.migration === undefined ? next : undefined;
}

/** Returns whether a replica on the worker of the successor would stay there. */
export function isFitSuccessor(state: ReplicatedState, vm: VmRecord, { node }: CopyRecord): boolean {
  const isOpen = isAlive(state, node) && !isEmptied(state.workers.get(node));
  if (!isOpen || lastingLack(state, vm, node) === null) return isOpen;
  const other = placeReplica(state, vm);
  return typeof other !== "string" || lastingLack(state, vm, other) !== null;
}

/** Returns the worker to which the replica would move: that of a fit successor, or another one. */
export function nextReplicaNode(state: ReplicatedState, vm: VmRecord): NodeId | Refused {
  const next = successorOf(state, vm.uuid);
  return next !== undefined && isFitSuccessor(state, vm, next) ? next.node : placeReplica(state, vm);
}

/** `stamped` are the writes for the stamps in the command. */
export function decideSwap(state: ReplicatedState, vm: VmRecord, since: number, stamped: readonly Write[]): Decision {
  const next = swappableSuccessor(state, vm);
  if (next?.sinceIndex !== since) return refuse("CONFLICT", "copy-changed", vm.spec.name, since);
  const { keptIndex: _, isGivenUp: __, ...filled } = asOlderCopy(next);
  return written(
    ...release(copyInSync(state, vm)),
    rowOf({ ...filled, diskMib: usedMib(vm.spec), state: "in-sync" }),
    recordVmEvent(state, vm, "copy-in-sync", phrase("copy-in-sync", workerName(state, next.node))),
    ...stamped,
  );
}

/** With `releases`, the VM has no successor afterwards. */
export function decideWithdrawal(state: ReplicatedState, vm: VmRecord, releases: boolean, index: number): Decision {
  const next = successorOf(state, vm.uuid);
  if (next === undefined) return written();
  // Deleting the copy on a migration's target would also delete the volume that was sent there.
  const isKept = !releases || next.node === vm.migration?.disk?.to;
  return written(...(isKept ? [rowOf({ ...next, sinceIndex: index })] : release(next)));
}

/** The copy is kept as an older one. If it was never complete, its worker may delete it. */
export function release(copy: CopyRecord | undefined): readonly Write[] {
  if (copy === undefined) return [];
  const kept = asOlderCopy(copy);
  return [rowOf(copy.state === "empty" ? { ...kept, isForgotten: true } : kept)];
}

export function rowOf(record: CopyRecord): Write {
  return { table: "copy", key: copyKey(record.uuid, record.node), record };
}
