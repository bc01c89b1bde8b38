/**
 * Starts VMs, and handles VMs that end without a request.
 *
 * The state only says that a VM should run. The worker may have no process for it, a paused one, or one that has
 * arrived by live migration. `startVm` covers all of these:
 *
 * 1. It resumes the existing process, or launches a new one (`vm-launch.ts`).
 * 2. It reports `starting`, and waits until the guest is up.
 * 3. It reports `running`. If the boot deadline passes first, it ends the process and reports `failed`. The
 *    default deadline of a guest that boots from a disk ends nothing (`late-guest.ts`).
 *
 * A newer request may be committed during any wait, so the steps check for one. A generation has
 * at most one process (`single-start.ts`): a VM that was interrupted needs a committed report before it starts again.
 *
 * A crash of the daemon does not end the process. The next daemon adopts it, and `startVm` continues with it.
 */

import { isMigratingLive, mustContinue } from "../../state-machine/decisions/migrations/live-migration.ts";
import { isSuperseded, latestOf } from "../../state-machine/state/vm-mismatch.ts";
import { endedByItself, endedWithWorker } from "../../state-machine/decisions/failover/lease.ts";
import type { VmExit, VmRecord } from "../../state-machine/model/records.ts";
import { outlivesBootDeadline } from "../../state-machine/decisions/vms/late-guest.ts";
import { isTask } from "../../state-machine/model/vms/task-state.ts";
import { DiskDamaged, leaveDamagedDisk } from "./damaged-start.ts";
import { continueVm, giveUpMigration } from "./live-migration.ts";
import { endAsRequested, endVm } from "./vm-end.ts";
import { isResumed, isUsedUp } from "./single-start.ts";
import { renewStamp } from "./stamps.ts";
import { launch, admitAndResume, LaunchOutdated } from "./vm-launch.ts";
import { reportInterruption, reportOwnEnd, reportVm } from "./vm-report.ts";
import { cancel, log, request, RequestFailed, send, trace, workBeside } from "./work.ts";
import type { EndedProcess, Outcome, Process, Steps, Worker } from "./worker.ts";
import { delayStart, isDelay, NotAdmitted } from "./ceph-start.ts";
import { isTestGuest } from "../../state-machine/model/cluster/validation-record.ts";
import { reportMeasurement } from "./measurements.ts";

const lostLease = "its worker lost its lease";
/** The wait for a late guest is repeated after this time. */
const lateWaitMs = 86_400_000;

/** Starts the VM or resumes its existing process, and reports it as `running`. */
export function* startVm(worker: Worker, vm: VmRecord): Steps {
  const { uuid, generation, spec } = vm;
  // An attempt of a task runs only once, even if the daemon died before it could report the end.
  if (isTask(vm) && worker.ended.get(uuid)?.generation === generation) return yield* handleOwnEnd(worker, vm);
  const before = worker.ended.get(uuid);
  if (!isTask(vm) && !worker.processes.has(uuid) && !mustContinue(vm)) {
    const hasEnded = vm.observedGeneration === generation && endedByItself(before?.exit);
    if (hasEnded || isResumed(vm)) return yield* handleOwnEnd(worker, vm);
    if (isUsedUp(worker, vm))
      return yield* reportInterruption(worker, vm, restartReason(worker, vm, before) ?? "it ended while it started");
  }
  let running: Process;
  try {
    running = yield* processFor(worker, vm);
  } catch (error) {
    if (!(error instanceof RequestFailed) || error instanceof LaunchOutdated) throw error;
    // The lease may be back already. The VM has not failed, just as if it had been killed at its deadline.
    if (error.code === "LEASE_EXPIRED") return yield* handleOwnEnd(worker, vm);
    if (error instanceof NotAdmitted && worker.mayRun) yield* endVm(worker, vm, "start-failed", true);
    if (isDelay(worker, vm, error)) return yield* delayStart(worker, vm, error.message);
    const failure = error instanceof DiskDamaged ? yield* leaveDamagedDisk(worker, vm, error.damage) : error.message;
    return failure === null ? undefined : yield* reportFailedStart(worker, vm, before, failure);
  }
  // A pinned VM outlives the lease, but these reports need one. The start continues when the lease is back.
  const mustWait = (): boolean => running.hasNoDeadline && !worker.mayRun;
  if (mustWait()) return;
  // The process may have ended while it was resumed.
  if (worker.processes.get(uuid) !== running) return yield* handleOwnEnd(worker, vm);
  yield* reportVm(worker, vm, "starting");
  const boot = yield* awaitGuest(worker, vm, running);
  if (boot.kind === "failed") return yield* reportFailedStart(worker, vm, before, boot.reason, "boot-timeout");
  // If the request has changed, the next check handles it. If the guest is suspended, the worker that resumes it
  // reports it.
  if (isSuperseded(worker.state, vm) || running.isSuspended) return;
  if (worker.processes.get(uuid) !== running) return yield* handleOwnEnd(worker, vm);
  if (mustWait()) return;
  trace(worker, { event: "VmReady", vm: spec.name, uuid, generation });
  yield* reportVm(worker, vm, "running");
}

/** Returns the process for the latest request: the running one, unless the request asks for a new one. */
function* processFor(worker: Worker, vm: VmRecord): Steps<Process> {
  const { uuid } = vm;
  const running = worker.processes.get(uuid);
  if (mustContinue(vm)) return yield* continueWithMemory(worker, vm, running);
  if (running === undefined) return yield* launch(worker, vm);
  // A process that is suspended for a move may have been stopped in the meantime, which its owner learns only later.
  if (running.isSuspended || running.generation < (vm.freshFrom ?? 0)) {
    yield* endAsRequested(worker, vm, "move-over");
    return yield* launch(worker, vm);
  }
  if (running.pendingAdmission !== null) yield* admitAndResume(worker, vm, running);
  else yield* resumeIfPaused(worker, vm, running);
  return running;
}

function* resumeIfPaused(worker: Worker, vm: VmRecord, running: Process): Steps {
  const { uuid } = vm;
  if (!(yield* request(worker, { kind: "ask-guest", uuid, whether: "paused" }))) return;
  // A pause may have been committed while the driver answered.
  if (isSuperseded(worker.state, vm)) throw new RequestFailed("the VM has a newer request");
  if (worker.processes.get(uuid) === running) yield* request(worker, { kind: "resume", uuid });
}

/**
 * Resumes the process that arrived by live migration, because this worker is the owner. If the process is gone, the
 * start fails; the VM is never booted instead.
 */
function* continueWithMemory(worker: Worker, vm: VmRecord, running: Process | undefined): Steps<Process> {
  if (running === undefined) throw new RequestFailed("its memory was lost on its way here");
  if (!running.isSuspended) return running;
  yield* continueVm(worker, vm, running);
  // Renew the stamp in the background, because a live migration continues the same run of the guest.
  workBeside(worker, renewStamp(worker, vm.uuid, "handover"));
  const pausedMs = Math.round(worker.nowMs - (running.pausedSinceMs ?? worker.nowMs));
  log(worker, "info", "a VM continues here after its live migration", { vm: vm.spec.name, stillMs: pausedMs });
  reportMeasurement(worker, vm.uuid, { pauseMs: pausedMs });
  return running;
}

type Boot = { readonly kind: "over" } | { readonly kind: "failed"; readonly reason: string };

/** Waits until the guest is up or has ended, the request has changed, or the guest is suspended for a move. */
function* awaitGuest(worker: Worker, vm: VmRecord, running: Process): Steps<Boot> {
  const { uuid, spec, generation } = vm;
  const isSpared = outlivesBootDeadline(worker.state, spec);
  const isOver = (): boolean =>
    isSuperseded(worker.state, vm) || running.isSuspended || worker.processes.get(uuid) !== running;
  const wait = function* (deadlineMs: number): Steps<Outcome | null | undefined> {
    const id = send(worker, { kind: "await-guest", uuid, deadlineMs });
    while (worker.outcomes.get(id) === null && !isOver()) yield;
    const outcome = worker.outcomes.get(id);
    cancel(worker, id);
    return outcome;
  };
  // A restart of the daemon does not hide that a guest is late.
  const usedMs = isSpared && running.generation === generation ? worker.nowMs - running.launchedMs : 0;
  let outcome = yield* wait(Math.max(1, (spec.bootDeadlineMs ?? worker.options.bootDeadlineMs) - usedMs));
  const waitsOn = (): boolean => isSpared && outcome?.ok === false && outcome.code === "TIMEOUT" && !isOver();
  while (waitsOn()) {
    if (running.isLate !== true) log(worker, "warn", "a guest is not up, and keeps running", { vm: spec.name, uuid });
    running.isLate = true;
    worker.booting.delete(uuid); // its next reboot is no loop of failing boots
    worker.isDue = true;
    outcome = yield* wait(lateWaitMs);
  }
  running.isLate = false;
  return outcome == null || outcome.ok ? { kind: "over" } : { kind: "failed", reason: outcome.reason };
}

/**
 * Reports a failed start. `before` is the end of the previous process. `how` replaces the recorded kind of the end, if
 * given.
 */
function* reportFailedStart(
  worker: Worker,
  vm: VmRecord,
  before: EndedProcess | undefined,
  failure: string,
  how?: VmExit["how"],
): Steps {
  // The start is repeated when the lease is back, or is not needed any more.
  if (!worker.mayRun || isSuperseded(worker.state, vm)) return;
  // If a short program has already exited, its exit code says more than the failed start.
  const ended = worker.ended.get(vm.uuid);
  if (ended !== before && ended?.exit.how === "exited") return yield* handleOwnEnd(worker, vm);
  const exit = yield* endVm(worker, vm, "start-failed", true);
  yield* reportVm(worker, vm, "failed", exit === null || how === undefined ? exit : { ...exit, how }, failure);
}

/**
 * Handles a VM that ended without a request. If its guest rebooted, the VM starts again at once. If it ended with the
 * lease or with its machine, it starts again when this worker has a lease; until then nothing is reported, because the
 * VM may get another owner. Otherwise its end is reported.
 */
export function* handleOwnEnd(worker: Worker, read: VmRecord): Steps {
  if (!worker.mayRun) return;
  const { state } = worker;
  const vm = latestOf(state, read);
  const ended = worker.ended.get(vm.uuid);
  const restarts = restartReason(worker, vm, ended);
  // The VM must not boot here while the target of its live migration may resume the guest.
  if (isMigratingLive(vm) && restarts !== null) return yield* giveUpMigration(worker, vm, restarts);
  const isLost = restarts !== null || endedWithWorker(state, vm, ended?.exit, worker.seen.has(vm.uuid));
  // A validation must see how its test guest has ended.
  if (vm.desired !== "running" || isTask(vm) || isTestGuest(vm) || !isLost) return yield* reportOwnEnd(worker, vm);
  if (isTask(vm)) return yield* startVm(worker, vm);
  yield* reportInterruption(worker, vm, restarts ?? lostLease);
}

/** Returns why the VM must be started again regardless of its restart policy, or null. */
function restartReason(worker: Worker, vm: VmRecord, ended: EndedProcess | undefined): string | null {
  if (ended === undefined) return null;
  if (ended.interruption !== null) return ended.interruption;
  if (ended.exit.how === "lease-expired") return lostLease;
  return hasRebooted(worker, vm, ended) ? "its guest rebooted" : null;
}

/**
 * Whether the VM ended because its guest rebooted. If a guest reboots repeatedly without reporting that it is up, it
 * counts as failed after its boot deadline. QEMU exits when a guest reboots, and also when its kernel panics.
 */
function hasRebooted(worker: Worker, vm: VmRecord, { exit, wasUp }: EndedProcess): boolean {
  const { uuid, generation, desired, spec } = vm;
  if (exit.how !== "guest-reset" || desired !== "running" || isTask(vm)) return false;
  const { booting, nowMs, options } = worker;
  if (wasUp) {
    booting.delete(uuid);
    return true;
  }
  const known = booting.get(uuid);
  const sinceMs = known !== undefined && known.generation >= generation ? known.sinceMs : nowMs;
  const bootsAgain = nowMs - sinceMs < (spec.bootDeadlineMs ?? options.bootDeadlineMs);
  booting.set(uuid, { generation: bootsAgain && !isTask(vm) ? generation + 1 : generation, sinceMs });
  return bootsAgain;
}
