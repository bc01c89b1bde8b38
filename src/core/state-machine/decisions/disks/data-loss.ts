/**
 * Chooses the copy from which a VM starts when an operator gives up its volume (`vm start --accept-data-loss`). The
 * start gives up what cannot be reached, and nothing else.
 */

import { isRefusal, refuse, type Refused } from "../../model/decision.ts";
import { copyOrderLevel, levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { copyKey, type CopyRecord, containsData, isAsNew } from "../../model/disks/volume-record.ts";
import { pastIn } from "../../model/vms/life-index.ts";
import { eventsAfter } from "../../state/events.ts";
import { getVmByUuid, isAlive, listCopies, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { lackBeside, placeAgain, placeAtCopy, placeBeside, type Placed } from "../placement/placement.ts";

/** `copy` is null for an empty disk. */
export interface Source {
  readonly copy: CopyRecord | null;
}

/** Returns the newest copy that can be reached, or the one on the worker `from`. Refuses if the VM cannot run there. */
export function chooseSource(state: ReplicatedState, vm: VmRecord, from?: NodeId): Source | Refused {
  const { name } = vm.spec;
  const reached = listCopies(state, vm.uuid).filter((copy) => containsData(copy) && isAlive(state, copy.node));
  // A removed worker may report its file again. The removal gave that file up, so prefer the other copies.
  const onWorkers = reached.filter(({ node }) => state.workers.has(node));
  const copies = from === undefined && onWorkers.length > 0 ? onWorkers : reached;
  const copy = copies.find((one) =>
    from === undefined ? copies.every((other) => other === one || isAsNew(one, other)) : one.node === from,
  );
  if (copy === undefined) {
    const workers = copies.map(({ node }) => workerName(state, node)).sort();
    if (from !== undefined)
      return refuse("NOT_FOUND", "source-missing", name, workerName(state, from), workers.join(", "));
    return copies.length === 0 ? { copy: null } : refuse("CONFLICT", "source-unknown", name, workers.join(", "));
  }
  const lack = lackBeside(state, { ...vm, desired: "running" }, copy);
  return lack === null ? { copy } : refuse("NO_CAPACITY", "source-unfit", name, workerName(state, copy.node), lack);
}

/** Places a VM whose owner has lost its lease, and that has no copy in sync. */
export function placeWithoutVolume(state: ReplicatedState, vm: VmRecord): Placed {
  if (vm.disk === "shared") return placeAgain(state, vm);
  if (vm.disk !== "given-up" || levelOf(state) < copyOrderLevel) return placeAtCopy(state, vm) ?? placeAgain(state, vm);
  const source = chooseSource(state, vm, vm.source);
  if (isRefusal(source)) return source;
  return source.copy === null ? placeAgain(state, vm) : placeBeside(state, vm, source.copy);
}

/**
 * Returns the index of the latest start that may have passed over the copy on `node`, or 0. Its worker must keep that
 * copy as a snapshot: after a start with a damaged file, and below level 7 after a start without the volume.
 */
export function passedOverAt(state: ReplicatedState, uuid: string, node: NodeId): number {
  const vm = getVmByUuid(state, uuid);
  const own = state.copies.get(copyKey(uuid, node));
  if (vm === undefined || own === undefined || !containsData(own)) return 0;
  if (own.state === "in-sync") return 0;
  if (own.keptIndex !== undefined || own.syncedIndex !== undefined) return own.keptIndex ?? 0;
  // The row of the former volume stays until an operator forgets it, and the event until newer ones displace it.
  const rows = listCopies(state, uuid).filter(({ isOnly }) => isOnly === true);
  const past = pastIn(eventsAfter(state, vm.createdIndex, Infinity).events, vm.spec.name, uuid);
  const events = past.events.filter(({ what }) => what === "disk-given-up");
  return Math.max(0, ...rows.map(({ sinceIndex }) => sinceIndex), ...events.map(({ index }) => index));
}
