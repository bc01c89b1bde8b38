/** The source side of a live migration. */

import { isMigratingLive, movesToCopy, type LiveMigratingVm } from "../../machine/decisions/live-migration.ts";
import { getVm } from "../../machine/state/query.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { MemoryQuestion } from "./event.ts";
import { checkDeadline, giveUpMigration, isOpen } from "./live-migration.ts";
import { request, RequestFailed, sleep, trace, wakeAt } from "./work.ts";
import type { LeavingVm, Process, Steps, Worker } from "./worker.ts";

/** The target may learn of the move earlier than this node, by up to this time. */
const knownWithinMs = 5_000;
/** Time in which the target may abort a failed move first. The source sees only that the target has hung up. */
const targetsTurnMs = 2_000;

/** Sends the memory of a VM to the target that has asked for it. */
export function* sendMemory(worker: Worker, question: MemoryQuestion): Steps {
  const refuse = (reason: string): void => void worker.effects.push({ kind: "refuse-memory", question, reason });
  const vm = yield* migratingVmOf(worker, question);
  if (vm === undefined) return refuse(`this worker knows of no such move of ${titleOf(question.name)}`);
  const running = worker.processes.get(vm.uuid);
  const leaving = checkDeadline(worker, vm);
  if (running === undefined || leaving.isAsked || leaving.suspendedMs !== null || !worker.mayRun)
    return refuse(`the memory of ${titleOf(question.name)} cannot be sent now`);
  leaving.isAsked = true;
  const isOver = (): boolean => worker.processes.get(vm.uuid) !== running || !isOpen(worker, vm);
  const { disk, copy } = vm.migration;
  // A link that is not needed for the move ends first, because QEMU must be stopped for that.
  if (copy === undefined) while (running.mayBeLinked && !isOver()) yield;
  while (running.isSending && !isOver()) yield; // for an earlier move
  if (isOver()) return refuse(`the move of ${titleOf(question.name)} is over`);
  running.isSending = true;
  let involvesTarget = disk === undefined;
  try {
    if (disk !== undefined) {
      // The target has started a machine with the disks that the state has decided.
      const waits = yield* request(worker, { kind: "fit-disks", uuid: vm.uuid, spec: vm.spec });
      if (waits !== null) throw new RequestFailed(`the VM gets its present disks only at its next start: ${waits}`);
      involvesTarget = true;
      if (!movesToCopy(vm)) yield* mirrorDisk(worker, question, leaving, isOver);
    }
    const linked = copy === undefined ? {} : { linkedSince: copy.since };
    yield* request(worker, { kind: "send-memory", question, ...linked }, isOver);
    if (isOver()) throw new RequestFailed(`the move of ${titleOf(question.name)} is over`);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    refuse(isOpen(worker, vm) ? error.message : `the move of ${titleOf(question.name)} is over`);
    return yield* endFailedSending(worker, vm, running, error.message, involvesTarget ? targetsTurnMs : 0);
  }
  running.isSuspended = true;
  running.isSending = false;
  const { uuid, generation, spec, migration } = vm;
  trace(worker, { event: "SuspendVm", vm: spec.name, uuid, generation, move: migration.sinceIndex });
  leaving.suspendedMs = worker.nowMs;
  wakeAt(worker, worker.nowMs + worker.options.moves.handOverWithinMs);
  worker.effects.push({ kind: "confirm-memory", question });
}

/** Renews the time limit, so that a large guest or a slow network gets the time that it needs. */
export function noteAdvance(worker: Worker, uuid: string): void {
  const leaving = worker.leaving.get(uuid);
  if (leaving !== undefined) leaving.sinceMs = worker.nowMs;
}

/** Sends the volume, which may take hours. The time limit for the memory begins after it. */
function* mirrorDisk(worker: Worker, question: MemoryQuestion, leaving: LeavingVm, isOver: () => boolean): Steps {
  leaving.isMirroring = true;
  try {
    yield* request(worker, { kind: "mirror-volume", question }, isOver);
  } finally {
    leaving.isMirroring = false;
    leaving.sinceMs = worker.nowMs;
  }
  worker.isDue = true; // checks the time limit
}

/** Waits until the applied state contains the move, and returns the VM; undefined if that takes too long. */
function* migratingVmOf(worker: Worker, { name, uuid, move }: MemoryQuestion): Steps<LiveMigratingVm | undefined> {
  const endMs = worker.nowMs + knownWithinMs;
  while (worker.nowMs < endMs) {
    const vm = getVm(worker.machine, name);
    const isOwn = vm?.uuid === uuid && vm.owner === worker.options.self;
    if (isOwn && isMigratingLive(vm) && vm.migration.sinceIndex === move) return vm;
    wakeAt(worker, endMs);
    yield;
  }
  return undefined;
}

/** Aborts the move after a failure. The guest may be suspended although the target has not received everything. */
function* endFailedSending(
  worker: Worker,
  vm: LiveMigratingVm,
  running: Process,
  reason: string,
  waitMs: number,
): Steps {
  const { uuid } = vm;
  try {
    if (worker.processes.get(uuid) === running)
      running.isSuspended ||= yield* request(worker, { kind: "ask-guest", uuid, whether: "memory-sent" });
  } finally {
    running.isSending = false;
    worker.isDue ||= running.isSuspended;
    // Works that were advanced before this one may wait for that.
    if (running.mayBeLinked) wakeAt(worker, worker.nowMs);
  }
  if (!running.isSuspended) yield* sleep(worker, waitMs, () => !isOpen(worker, vm));
  if (isOpen(worker, vm)) yield* giveUpMigration(worker, vm, `its memory could not be sent: ${reason}`);
}
