/**
 * Live migrations (row V5, `decisions/migrations/live-migration.ts`). The target starts a process that waits, and asks
 * the source for the memory. The source sends it while the guest runs, then suspends the guest and sends the rest. When
 * the target has all of it, it submits a command to become the owner. Only the applied state determines the owner.
 */

import { hasLostCopy, type LiveMigratingVm } from "../../state-machine/decisions/migrations/live-migration.ts";
import type { Command } from "../../state-machine/model/commands.ts";
import { copyInSync, getVm } from "../../state-machine/state/query.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { log, request, trace, wakeAt, workBeside } from "./work.ts";
import type { LeavingVm, Process, Steps, Worker } from "./worker.ts";
import { isOnWorker, traceDisk } from "./volume.ts";

/** Whether the move is still in progress according to the applied state. */
export function isOpen(worker: Worker, { uuid, spec, migration }: LiveMigratingVm): boolean {
  const now = getVm(worker.state, spec.name);
  return now?.uuid === uuid && now.migration?.sinceIndex === migration.sinceIndex;
}

/** Resumes a guest that was suspended for a move. Only its owner may do that. */
export function* continueVm(worker: Worker, vm: VmRecord, running: Process): Steps {
  const { spec, uuid, generation } = vm;
  // The volume is absent if the guest gets its first disk at its next start.
  if (isOnWorker(worker.state, vm) && vm.disk !== "absent" && vm.carriedTo === generation) {
    const copy = running.mayBeLinked ? copyInSync(worker.state, vm) : undefined;
    traceDisk(worker, running, { event: "OpenDisk", ...(copy === undefined ? {} : { linkedSince: copy.sinceIndex }) });
  }
  trace(worker, { event: "ContinueVm", vm: spec.name, uuid, generation });
  yield* request(worker, { kind: "resume", uuid });
  running.isSuspended = false;
  if (running.mayBeLinked) wakeAt(worker, worker.nowMs); // watches the link, or ends it
}

/** Aborts the move if it does not advance, or cannot be completed. Called at the source. */
export function checkDeadline(worker: Worker, vm: LiveMigratingVm): LeavingVm {
  const { nowMs } = worker;
  const { advanceWithinMs, handOverWithinMs } = worker.options.moves;
  const { sinceIndex: move } = vm.migration;
  let leaving = worker.leaving.get(vm.uuid);
  if (leaving?.move !== move) {
    const isSuspended = worker.processes.get(vm.uuid)?.isSuspended === true;
    leaving = {
      move,
      sinceMs: nowMs,
      isMirroring: false,
      isAsked: false,
      suspendedMs: isSuspended ? nowMs : null,
    };
    worker.leaving.set(vm.uuid, leaving);
  }
  const { sinceMs, suspendedMs, isMirroring } = leaving;
  const giveUp = (reason: string): void => workBeside(worker, giveUpMigration(worker, vm, reason));
  if (hasLostCopy(worker.state, vm)) giveUp("its second copy fell behind meanwhile");
  if (isMirroring) return leaving;
  const deadlineMs = suspendedMs === null ? sinceMs + advanceWithinMs : suspendedMs + handOverWithinMs;
  if (nowMs < deadlineMs) wakeAt(worker, deadlineMs);
  else if (suspendedMs !== null) giveUp("its memory was not moved in time");
  else giveUp(`its memory was not moved in time: the transfer has not advanced for ${advanceWithinMs / 1_000} s`);
  return leaving;
}

/** Submits a command to abort a move. Until it is applied, the target may still become the owner. */
export function* giveUpMigration(worker: Worker, vm: LiveMigratingVm, reason: string): Steps {
  const {
    uuid,
    migration: { sinceIndex: move },
    spec: { name },
  } = vm;
  if (worker.givingUp.has(move)) return;
  worker.givingUp.add(move);
  yield* submitStep(worker, vm, { kind: "vm-keep", name, uuid, move, reason: reason.slice(0, 500) });
  worker.givingUp.delete(move);
}

/** Submits a step of a move. A refusal is final, because the move is then over. */
export function* submitStep(worker: Worker, vm: LiveMigratingVm, command: Command): Steps {
  const reply = yield* request(worker, { kind: "submit", command });
  if (reply.ok) return;
  log(worker, "info", "a step of a live migration was refused", {
    vm: vm.spec.name,
    step: command.kind,
    reason: reply.message,
  });
}
