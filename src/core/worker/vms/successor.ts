/**
 * Moves a replica that is in sync, and keeps it in sync meanwhile (`core/state-machine/decisions/disks/successor.ts`,
 * `spec/ReplicaSwaps.tla`). The successor is placed and filled beside the watch of the link (`replica.ts`), which is
 * interrupted only for the swap:
 *
 *     place ─► fill ─► hold the guest, send the rest ─► `volume-swap` ─► leave the link ─► link the new replica
 *                ▲                                           │ refused, or no answer
 *                └── the guest continues with its link ◄── `volume-withdraw`
 *
 * A held guest writes nothing, so both copies have all its data whether or not the swap is committed. It continues only
 * when the applied state says which of them is the replica. A daemon that finds a held guest excludes the replica.
 */

import { nextBackoffMs } from "../../../base/backoff.ts";
import { isFitSuccessor, swappableSuccessor } from "../../state-machine/decisions/disks/successor.ts";
import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import { lastingLack } from "../../state-machine/decisions/failover/takeover.ts";
import { isLeaving } from "../../state-machine/decisions/migrations/copy-drain.ts";
import { placeReplica } from "../../state-machine/decisions/placement/placement.ts";
import { hasLatestRun } from "../../state-machine/model/disks/stamp-record.ts";
import { type CopyRecord, isVolumeAtRest } from "../../state-machine/model/disks/volume-record.ts";
import { levelOf, successorLevel } from "../../state-machine/model/level.ts";
import type { NodeId, VmRecord } from "../../state-machine/model/records.ts";
import { getVmByUuid, replicaOf, successorOf } from "../../state-machine/state/query.ts";
import { latestOf } from "../../state-machine/state/vm-mismatch.ts";
import { mustMove, pause, place, replaceAfterMs } from "./replica.ts";
import { reportSuccessor, withdraw } from "./replica-swap.ts";
import { renewStamp } from "./stamps.ts";
import { fillStopped } from "./stopped-copy.ts";
import { log, request, RequestFailed, sleep, wakeAt, watchOnce } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";

const sealAttempts = 3;

interface Duty {
  /** `renew`: the replica was excluded since the successor got its `sinceIndex`. `wait`: its worker has failed. */
  readonly kind: "place" | "renew" | "fill" | "wait" | "release";
  readonly vm: VmRecord;
}

export function watchSuccessors(worker: Worker): void {
  if (levelOf(worker.state) < successorLevel) return;
  const uuids = [...worker.state.replicaHolders.keys()].filter((uuid) => dutyOf(worker, uuid) !== undefined);
  // This key cannot collide with a VM name, which has no spaces.
  for (const uuid of uuids.sort()) watchOnce(worker, `successor of ${uuid}`, () => keepSuccessor(worker, uuid));
}

/** Returns the VM if it belongs here, does not move, and either is stopped or has a guest that is up. */
function settledVm({ state, options, processes, mayRun }: Worker, uuid: string): VmRecord | undefined {
  const vm = getVmByUuid(state, uuid);
  if (vm?.owner !== options.self || vm.migration !== undefined) return undefined;
  const running = processes.get(uuid);
  if (running === undefined) return mayRun && isVolumeAtRest(vm) ? vm : undefined;
  // No other copy can be filled from a disk that fails.
  const isSound = !running.isSuspended && running.diskFault === null;
  return isSound && (vm.observed === "running" || vm.observed === "paused") ? vm : undefined;
}

/** `isOverdue`: the successor could not be filled for a long time. */
function dutyOf(worker: Worker, uuid: string, isOverdue = false): Duty | undefined {
  const { state, processes } = worker;
  const vm = settledVm(worker, uuid);
  const copy = vm && replicaOf(state, uuid);
  if (vm === undefined || copy === undefined) return undefined;
  const next = successorOf(state, uuid);
  const isInSync = copy.state === "in-sync";
  // `stopped-copy.ts` places the first successor of a stopped VM.
  if (next === undefined)
    return isInSync && processes.has(uuid) && mustMove(worker, vm, copy) ? { kind: "place", vm } : undefined;
  const hasReason = isLeaving(state, copy) || isExpired(state, copy.node) || lastingLack(state, vm, copy.node);
  const isFit = isFitSuccessor(state, vm, next);
  if (!hasReason) return { kind: "release", vm };
  // A replica that is not in sync has nothing to lose, so `volume-place` replaces it by a fit successor at once.
  if (!isInSync) return isFit ? undefined : { kind: "release", vm };
  if ((!isFit || isOverdue) && typeof placeReplica(state, vm) === "string") return { kind: "place", vm };
  if (!isFit) return { kind: isExpired(state, next.node) && !isLeaving(state, next) ? "wait" : "release", vm };
  return { kind: swappableSuccessor(state, vm) === undefined ? "renew" : "fill", vm };
}

function* keepSuccessor(worker: Worker, uuid: string): Steps {
  let pauseMs = pause.firstMs;
  let failsSinceMs = Infinity;
  const presentDuty = (): Duty | undefined => dutyOf(worker, uuid, worker.nowMs - failsSinceMs >= replaceAfterMs);
  for (let duty = presentDuty(); duty !== undefined; duty = presentDuty()) {
    const { kind, vm } = duty;
    const before = circumstances(worker, uuid);
    const isOver = (): boolean => circumstances(worker, uuid) !== before;
    try {
      if (kind === "place") yield* place(worker, vm, replicaOf(worker.state, uuid));
      else if (kind === "fill") yield* fill(worker, vm, isOver);
      else if (kind === "wait") yield* sleep(worker, pause.lastMs, isOver);
      else yield* withdraw(worker, vm, kind === "release");
      pauseMs = pause.firstMs;
      failsSinceMs = Infinity;
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (kind === "fill" && !isOver()) {
        failsSinceMs = Math.min(failsSinceMs, worker.nowMs);
        log(worker, "warn", "the replica of a disk has not moved yet", { vm: vm.spec.name, error: error.message });
      }
      yield* isOver() ? sleep(worker, pause.firstMs) : sleep(worker, pauseMs, isOver);
      pauseMs = nextBackoffMs(pause, pauseMs);
    }
  }
}

/**
 * Returns a key that changes when a fill is of no more use. Its file has the disks that the VM had at its beginning.
 */
function circumstances(worker: Worker, uuid: string): string {
  const { kind, vm } = dutyOf(worker, uuid) ?? {};
  const since = successorOf(worker.state, uuid)?.sinceIndex;
  return JSON.stringify([kind, since, worker.processes.get(uuid)?.generation, vm?.spec.diskMib, vm?.spec.disks]);
}

function* fill(worker: Worker, vm: VmRecord, isOver: () => boolean): Steps {
  const next = swappableSuccessor(worker.state, vm);
  const running = worker.processes.get(vm.uuid);
  if (next === undefined) return;
  yield* running === undefined ? fillAtRest(worker, vm, next, isOver) : fillBesideLink(worker, running, next, isOver);
}

/** A start withdraws the successor, so no swap can follow a write of the next guest. */
function* fillAtRest(worker: Worker, vm: VmRecord, next: CopyRecord, isOver: () => boolean): Steps {
  // The successor gets the stamp of the volume, which must not be earlier than its own.
  yield* sealUntil(worker, vm, worker.options.self);
  const filled = yield* fillStopped(worker, next, isOver);
  if (filled === null || isOver()) return;
  yield* reportSuccessor(worker, vm, next, filled);
  yield* seal(worker, vm);
  yield* sealUntil(worker, vm, next.node);
}

/** Gives the volume of a stopped VM, and its replica, the next stamp. */
function* seal(worker: Worker, { uuid }: VmRecord): Steps {
  const isUsed = (): boolean => worker.processes.has(uuid) || settledVm(worker, uuid) === undefined;
  if (!isUsed()) yield* renewStamp(worker, uuid, "filled", isUsed);
}

/** Repeats that a few times until `node` has the stamp. A new replica takes none before it has applied the swap. */
function* sealUntil(worker: Worker, vm: VmRecord, node: NodeId): Steps {
  for (let left = sealAttempts; left > 0 && !hasLatestRun(latestOf(worker.state, vm), node); left--) {
    if (node !== worker.options.self) yield* sleep(worker, pause.firstMs);
    yield* seal(worker, vm);
  }
}

/** Sends all but the last changes, and waits while the watch of the link does the rest (`replica-swap.ts`). */
function* fillBesideLink(worker: Worker, running: Process, next: CopyRecord, isOver: () => boolean): Steps {
  const { uuid, node: to, sinceIndex: since } = next;
  yield* request(worker, { kind: "fill-successor", uuid, to, since }, isOver);
  running.filledSuccessor = next;
  wakeAt(worker, worker.nowMs);
  while (running.filledSuccessor !== undefined && worker.processes.get(uuid) === running) yield;
  if (replicaOf(worker.state, uuid)?.sinceIndex !== since) throw new RequestFailed("its last round has failed");
}
