/**
 * Maintains the replica of a volume while its VM is stopped: the copy leaves a worker that is drained or gone, and is
 * filled from the file. No link is needed, because every change of the file begins with an exclusion.
 */

import { nextBackoffMs } from "../../../base/backoff.ts";
import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { type CopyRecord, isVolumeAtRest } from "../../state-machine/model/disks/volume-record.ts";
import { getVmByUuid, replicaOf, successorOf } from "../../state-machine/state/query.ts";
import type { CopyFilled } from "./event.ts";
import { include, mustMove, pause, place } from "./replica.ts";
import { log, request, RequestFailed, sleep, watchOnce } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

interface Lack {
  readonly vm: VmRecord;
  readonly copy: CopyRecord;
}

export function watchStoppedCopies(worker: Worker): void {
  const uuids = [...worker.state.replicaHolders.keys()].filter((uuid) => lackOf(worker, uuid) !== undefined);
  // This key cannot collide with a VM name, which has no spaces.
  for (const uuid of uuids.sort()) watchOnce(worker, `copy of ${uuid}`, () => keepCopy(worker, uuid));
}

/** Returns the VM and its copy if the VM is stopped here, and the copy could not take over, or must move. */
function lackOf(worker: Worker, uuid: string): Lack | undefined {
  const { state, options, processes, mayRun } = worker;
  const vm = getVmByUuid(state, uuid);
  if (vm?.owner !== options.self || !isVolumeAtRest(vm) || processes.has(uuid) || !mayRun) return undefined;
  const copy = replicaOf(state, uuid);
  if (copy === undefined) return undefined;
  if (copy.state === "in-sync" && successorOf(state, uuid) !== undefined) return undefined; // see `successor.ts`
  const lacks = copy.state !== "in-sync" || isExpired(state, copy.node) || mustMove(worker, vm, copy);
  return lacks ? { vm, copy } : undefined;
}

function* keepCopy(worker: Worker, uuid: string): Steps {
  let pauseMs = pause.firstMs;
  let lacksSinceMs = worker.nowMs;
  for (let lack = lackOf(worker, uuid); lack !== undefined; lack = lackOf(worker, uuid)) {
    const { vm, copy } = lack;
    const isOver = (): boolean => lackOf(worker, uuid)?.copy.sinceIndex !== copy.sinceIndex;
    const wasAway = isExpired(worker.state, copy.node);
    try {
      if (mustMove(worker, vm, copy, lacksSinceMs)) yield* place(worker, vm, copy);
      else if (wasAway) throw new RequestFailed("its worker has no lease");
      else yield* fill(worker, lack, isOver);
      pauseMs = pause.firstMs;
      lacksSinceMs = worker.nowMs;
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      yield* sleep(worker, pauseMs, () => isOver() || isExpired(worker.state, copy.node) !== wasAway);
      pauseMs = nextBackoffMs(pause, pauseMs);
      if (!isOver() && copy.state !== "in-sync")
        log(worker, "warn", "the replica of a disk is not in sync", { vm: vm.spec.name, error: error.message });
    }
  }
}

function* fill(worker: Worker, { vm, copy }: Lack, isOver: () => boolean): Steps {
  const filled = yield* fillStopped(worker, copy, () => isOver() || isExpired(worker.state, copy.node));
  if (filled !== null && !isOver()) yield* include(worker, vm, copy, filled);
}

/**
 * One copy is filled at a time, so that a drain does not take the whole network. Returns null if `isLost` has come
 * before its turn.
 */
export function* fillStopped(
  worker: Worker,
  copy: CopyRecord,
  isLost: () => boolean,
): Steps<CopyFilled | undefined | null> {
  const { uuid, node: to, sinceIndex: since, isSuccessor } = copy;
  while (worker.isFillingCopy && !isLost()) yield;
  if (isLost()) return null;
  worker.isFillingCopy = true;
  try {
    return yield* request(worker, { kind: "fill-copy", uuid, to, since, ...(isSuccessor && { isSuccessor }) }, isLost);
  } finally {
    worker.isFillingCopy = false;
  }
}
