/**
 * Keeps the replica of a volume in sync while the VM runs here (row D5, `spec/Replicas.tla`):
 *
 *     place ─► fill and link ─► report `in-sync` ─► watch ─► the link fails ─► exclude ─► unlink ─┐
 *                  ▲                                                                              │
 *                  └──────────────────────────────────────────────────────────────────────────────┘
 *
 * While the link is broken, QEMU completes no write. It is unlinked only after the log has excluded the copy. A start
 * after an orderly end begins at `watch`, and so does a guest that has arrived by live migration with its copy in sync.
 * From level 10 on, a replica in sync moves without an exclusion (`successor.ts`).
 */

import { nextBackoffMs } from "../../../base/backoff.ts";
import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import {
  isMigratingLive,
  type LiveMigratingVm,
  nextCopyNode,
} from "../../state-machine/decisions/migrations/live-migration.ts";
import type { NodeId, VmRecord } from "../../state-machine/model/records.ts";
import { wantsReplica, type CopyRecord } from "../../state-machine/model/disks/volume-record.ts";
import { getVmByUuid, replicaOf, successorOf } from "../../state-machine/state/query.ts";
import { hasJob } from "./jobs.ts";
import { advanceStamp } from "./stamps.ts";
import { report, traceDisk } from "./volume.ts";
import { log, request, RequestFailed, sleep, wakeAt, watchOnce } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import { latestOf } from "../../state-machine/state/vm-mismatch.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { CopyFilled, Request } from "./event.ts";
import { isLeaving } from "../../state-machine/decisions/migrations/copy-drain.ts";
import { lastingLack } from "../../state-machine/decisions/failover/takeover.ts";
import { reportReplicaFailure } from "./measurements.ts";
import { nextReplicaNode } from "../../state-machine/decisions/disks/successor.ts";
import { levelOf, successorLevel } from "../../state-machine/model/level.ts";
import { swapLink, withdraw } from "./replica-swap.ts";

export const pause = { firstMs: 500, lastMs: 30_000 };
/** After so long without a copy in sync, another worker gets the copy. */
export const replaceAfterMs = 600_000;

const usingVolume: ReadonlySet<Request["kind"]> = new Set([
  "check-volume",
  "make-volume",
  "delete-copy",
  "remove-directory",
  "resume",
]);

/** These requests use or delete the volume here, so they first end a link over which another worker writes it. */
export function usesVolume(request: Request): request is Request & { readonly uuid: string } {
  return usingVolume.has(request.kind) || (request.kind === "launch" && request.incoming === "memory-and-disk");
}

/** Returns whether `owner` may fill the replica here, or its successor. No copy in sync may be replaced. */
export function mayFill(state: ReplicatedState, self: NodeId, asked: CopyRequest): boolean {
  return (askedCopy(state, self, asked)?.state ?? "in-sync") !== "in-sync";
}

/** Returns whether a guest of `owner` may write the replica here as it is. */
export function mayReopen(state: ReplicatedState, self: NodeId, asked: CopyRequest): boolean {
  return askedCopy(state, self, asked)?.state === "in-sync";
}

/**
 * Returns the VM if `owner` is the target of its move that began at `since`, and the file here is the replica after
 * that move. Then the target may connect to the file. It writes nothing unless it becomes the owner.
 */
export function joinedVm(state: ReplicatedState, self: NodeId, asked: CopyRequest): LiveMigratingVm | undefined {
  const vm = getVmByUuid(state, asked.uuid);
  const isAsked = isMigratingLive(vm) && vm.migration.sinceIndex === asked.since && vm.migration.to === asked.owner;
  return isAsked && nextCopyNode(vm) === self ? vm : undefined;
}

function askedCopy(state: ReplicatedState, self: NodeId, { uuid, owner, since }: CopyRequest): CopyRecord | undefined {
  const copy = [replicaOf(state, uuid), successorOf(state, uuid)].find((one) => one?.node === self);
  const isAsked = copy?.sinceIndex === since && getVmByUuid(state, uuid)?.owner === owner;
  return isAsked ? copy : undefined;
}

interface CopyRequest {
  readonly uuid: string;
  readonly owner: NodeId;
  readonly since: number;
}

/**
 * Must precede each start. Excludes the copy, because the two files may differ in what the last guest had not flushed.
 * If they are known to be equal, it returns the row of the copy, with which the guest must be linked before it runs.
 */
export function* prepareCopy(worker: Worker, vm: VmRecord): Steps<number | undefined> {
  if (!wantsReplica(latestOf(worker.state, vm).spec)) return undefined;
  // A swap that is still under way would put a copy in sync that this guest does not write.
  if (successorOf(worker.state, vm.uuid) !== undefined) yield* withdraw(worker, vm, false);
  const usable = (): number | undefined => {
    const copy = replicaOf(worker.state, vm.uuid);
    return copy?.state === "in-sync" && !isExpired(worker.state, copy.node) ? copy.sinceIndex : undefined;
  };
  const since = usable();
  const isEqual = since !== undefined && (yield* request(worker, { kind: "take-equal-mark", uuid: vm.uuid, since }));
  if (isEqual && usable() === since) return since;
  yield* exclude(worker, vm, "the VM starts");
  return undefined;
}

/** Excludes the replica. The stamp advances first, so that the two files have different stamps once they differ. */
function* exclude(worker: Worker, { spec: { name }, uuid }: VmRecord, reason: string): Steps {
  const stamps = yield* advanceStamp(worker, uuid, "exclusion");
  yield* report(worker, {
    kind: "volume-exclude",
    name,
    uuid,
    node: worker.options.self,
    reason: reason.slice(0, 500),
    ...(stamps && { stamps }),
  });
}

export function watchReplicas(worker: Worker, own: readonly VmRecord[]): void {
  for (const vm of own) {
    const running = worker.processes.get(vm.uuid);
    if (running === undefined || running.isSuspended) continue;
    // Wait until the guest has booted: linking pauses it briefly, and the resync loads its disk.
    const isUp = vm.observedGeneration === vm.generation && (vm.observed === "running" || vm.observed === "paused");
    if ((wantsReplica(vm.spec) && (isUp || running.isLate === true)) || running.mayBeLinked)
      watchOnce(worker, running, () => keepReplica(worker, running));
  }
}

function* keepReplica(worker: Worker, running: Process): Steps {
  let pauseMs = pause.firstMs;
  let behindSinceMs = worker.nowMs;
  for (let vm = ownVm(worker, running); vm !== undefined; vm = ownVm(worker, running)) {
    const copy = replicaOf(worker.state, vm.uuid);
    const isLinked = running.mayBeLinked || copy?.state === "in-sync";
    if (!isLinked) endSwap(worker, running);
    if (!isLinked && (!wantsReplica(vm.spec) || isMigratingLive(vm))) break;
    try {
      if (running.filledSuccessor !== undefined) yield* swap(worker, vm, running, running.filledSuccessor);
      else if (isLinked) yield* watchAndUnlink(worker, vm, running, copy);
      else if (copy === undefined || mustMove(worker, vm, copy, behindSinceMs)) yield* place(worker, vm, copy);
      else yield* link(worker, vm, running, copy);
      pauseMs = pause.firstMs;
      behindSinceMs = worker.nowMs;
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (!running.mayBeLinked && leavesAlone(worker, running)) break;
      reportReplicaFailure(worker, vm.uuid, error.message);
      const before = circumstances(worker, running);
      // Do not back off while a link may exist, because the guest may be paused until it is unlinked.
      yield* sleep(
        worker,
        running.mayBeLinked ? pause.firstMs : pauseMs,
        () => circumstances(worker, running) !== before,
      );
      pauseMs = nextBackoffMs(pause, pauseMs);
      if (ownVm(worker, running) !== undefined)
        log(worker, "warn", "the replica of a disk is not in sync", { vm: vm.spec.name, error: error.message });
    }
  }
}

function* swap(worker: Worker, vm: VmRecord, running: Process, next: CopyRecord): Steps {
  try {
    yield* swapLink(worker, vm, running, next, () => ownVm(worker, running) !== undefined);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    // The watch follows at once. It finds a guest that is still held, and excludes the replica.
    log(worker, "warn", "the link of a disk is not swapped", { vm: vm.spec.name, error: error.message });
  } finally {
    endSwap(worker, running);
  }
}

function endSwap(worker: Worker, running: Process): void {
  if (running.filledSuccessor === undefined) return;
  running.filledSuccessor = undefined;
  wakeAt(worker, worker.nowMs); // for the work that has filled the successor
}

/** Returns the VM of this process while it lives and belongs here. */
function ownVm({ state, processes, options }: Worker, running: Process): VmRecord | undefined {
  const vm = processes.get(running.uuid) === running ? getVmByUuid(state, running.uuid) : undefined;
  return vm?.owner === options.self ? vm : undefined;
}

/** Returns whether the VM migrates live without a copy in sync. Its next owner fills the copy. */
function leavesAlone(worker: Worker, running: Process): boolean {
  const vm = ownVm(worker, running);
  return isMigratingLive(vm) && vm.migration.copy === undefined;
}

/** Returns a key that changes when the retry pause should end: the replica or its worker's lease has changed. */
function circumstances(worker: Worker, running: Process): string {
  const copy = ownVm(worker, running) && replicaOf(worker.state, running.uuid);
  return `${copy?.sinceIndex} ${copy && worker.state.leases.get(copy.node)?.epoch}`;
}

/** Returns whether the copy should go to another worker, and can. */
export function mustMove({ state, nowMs }: Worker, vm: VmRecord, copy: CopyRecord, behindSinceMs = nowMs): boolean {
  const isReplaced = isExpired(state, copy.node) && successorOf(state, vm.uuid) !== undefined;
  const isDue = isLeaving(state, copy) || isReplaced || nowMs - behindSinceMs >= replaceAfterMs;
  if (!isDue && lastingLack(state, vm, copy.node) === null) return false;
  const other = nextReplicaNode(state, vm);
  return typeof other === "string" && (isDue || lastingLack(state, vm, other) === null);
}

export function* place(worker: Worker, vm: VmRecord, copy: CopyRecord | undefined): Steps {
  const { spec, uuid, owner: node } = vm;
  if (typeof nextReplicaNode(worker.state, vm) !== "string") throw new RequestFailed("no other worker has capacity");
  yield* report(worker, { kind: "volume-place", name: spec.name, uuid, node, since: copy?.sinceIndex ?? 0 });
}

function* link(worker: Worker, vm: VmRecord, running: Process, copy: CopyRecord): Steps {
  const { uuid, node: to, sinceIndex: since } = copy;
  if (isExpired(worker.state, to)) throw new RequestFailed("its worker has no lease");
  const isOver = (): boolean =>
    ownVm(worker, running) === undefined || replicaOf(worker.state, uuid)?.sinceIndex !== since;
  running.mayBeLinked = true;
  let filled: CopyFilled | undefined;
  try {
    filled = yield* request(
      worker,
      { kind: "link-copy", uuid, to, since },
      () => isOver() || leavesAlone(worker, running),
    );
  } catch (error) {
    // The replica was not reported as in sync, so it needs no exclusion before the unlink.
    if (error instanceof RequestFailed) yield* unlink(worker, running);
    throw error;
  }
  if (!isOver()) yield* include(worker, vm, copy, filled);
}

/** Reports that the copy is in sync. */
export function include(
  worker: Worker,
  { spec: { name }, uuid, owner }: VmRecord,
  copy: CopyRecord,
  filled: CopyFilled | undefined,
): Steps {
  const { node: to, sinceIndex: since } = copy;
  const { found, stamps } = filled ?? {};
  traceDisk(worker, { uuid, name }, { event: "SyncCopy", to, since, ...(found && { found }) });
  return report(worker, { kind: "volume-in-sync", name, uuid, node: owner, since, ...(stamps && { stamps }) });
}

/** Excludes the replica even if it is not recorded as in sync: an earlier daemon's report may still be committed. */
function* watchAndUnlink(worker: Worker, vm: VmRecord, running: Process, copy: CopyRecord | undefined): Steps {
  running.mayBeLinked = true;
  const reason = copy?.state === "in-sync" ? yield* watch(worker, vm, running, copy) : "its link was interrupted";
  // The copy stays in sync when the process ends.
  if (ownVm(worker, running) === undefined || reason === null) return;
  yield* exclude(worker, vm, reason);
  yield* unlink(worker, running);
}

/** Returns why the link is over, or null if it is intact and the successor is filled. */
function* watch(worker: Worker, vm: VmRecord, running: Process, copy: CopyRecord): Steps<string | null> {
  const { uuid, node: to, sinceIndex: since } = copy;
  let reason: string | null = null;
  // No other copy can be filled from a disk that fails.
  const isMovedByExclusion = (): boolean => levelOf(worker.state) < successorLevel && running.diskFault === null;
  const isOver = (): boolean => {
    if (ownVm(worker, running) === undefined) reason = "the VM has ended";
    else if (replicaOf(worker.state, uuid)?.sinceIndex !== since) reason = "it is not needed";
    else if (isExpired(worker.state, to)) reason = "its worker has lost its lease";
    else if (leavesAlone(worker, running)) reason = "the VM moves";
    else if (isMovedByExclusion() && mustMove(worker, ownVm(worker, running) ?? vm, copy))
      reason = isLeaving(worker.state, copy) ? "its worker is drained" : "its worker could not start the VM";
    return reason !== null || running.filledSuccessor !== undefined;
  };
  try {
    return yield* request(worker, { kind: "watch-link", uuid, to, since }, isOver);
  } catch (error) {
    if (reason === null && running.filledSuccessor === undefined) throw error;
    return reason;
  } finally {
    running.diskFault = null;
  }
}

/** Does nothing once this process has ended: the request names only the VM, and would unlink its next process. */
function* unlink(worker: Worker, running: Process): Steps {
  // A move cannot be completed without its copy. The log aborts it first, and the guest continues with its link.
  while (ownVm(worker, running) !== undefined && hasJob(worker, running.uuid, "move")) yield;
  if (ownVm(worker, running) === undefined) return;
  traceDisk(worker, running, { event: "UnlinkCopy" });
  yield* request(worker, { kind: "unlink-copy", uuid: running.uuid });
  running.mayBeLinked = false;
  if (leavesAlone(worker, running)) wakeAt(worker, worker.nowMs); // for the work that sends the memory
}
