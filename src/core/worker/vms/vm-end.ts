/**
 * Stops VMs: on request, by force, or because the lease of this worker has expired.
 *
 * Another worker may start a VM as soon as the log says that it has stopped here. So a stop keeps this order:
 *
 * 1. It writes the reason into the trace.
 * 2. It asks the driver to shut the guest down, and to kill it after the grace period. A later request can shorten that
 *    period, or force the stop.
 * 3. It waits for the event `ended`, which says that the process is gone (`noteEnd`).
 * 4. It reports the VM as stopped.
 *
 * If the daemon crashes in between, the record still asks for the stop. The next daemon adopts the process and stops
 * it, or finds that it has ended, and reports that. At the end of the lease there is no grace period, and no report:
 * the cluster relies on the failover time alone.
 */

import { hasRun } from "../../state-machine/decisions/disks/local-volume.ts";
import { getVm } from "../../state-machine/state/query.ts";
import type { WorkerAction, VmExit, VmRecord } from "../../state-machine/model/records.ts";
import type { KillReason } from "../../../trace/lines/traced-cause.ts";
import type { VmEvent } from "./event.ts";
import { asJob } from "./jobs.ts";
import { traceEnd, traceKill } from "./kill-lines.ts";
import { traceLateEnd } from "./overdue.ts";
import { reportVm } from "./vm-report.ts";
import { log, request, RequestFailed, trace, workBeside } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import { isOnWorker, traceDisk } from "./volume.ts";
import { stopReportOf } from "../../state-machine/decisions/vms/stop-report.ts";
import { stopTimeoutOf } from "../../state-machine/model/vms/stop-timeout.ts";
import { awaitRelease } from "./ceph-check.ts";

export function* stopVm(worker: Worker, vm: VmRecord): Steps {
  const exit = yield* endAsRequested(worker, vm, "requested");
  yield* awaitRelease(worker, vm);
  yield* reportVm(worker, vm, "stopped", exit);
}

export function* deleteVm(worker: Worker, vm: VmRecord): Steps {
  const { uuid, spec } = vm;
  yield* endVm(worker, vm, "requested", true);
  if (isOnWorker(worker.state, vm)) traceDisk(worker, { uuid, name: spec.name }, { event: "DeleteDisk" });
  yield* asJob(worker, { uuid, kind: "delete" }, request(worker, { kind: "remove-directory", uuid, spec }));
  worker.seen.delete(uuid);
  worker.ended.delete(uuid);
  worker.launched.delete(uuid);
  worker.booting.delete(uuid);
  yield* reportVm(worker, vm, "gone");
}

/** Calls `endVm` for a stop, a restart or a migration, and reports if the guest has not shut down in time. */
export function* endAsRequested(worker: Worker, vm: VmRecord, reason: KillReason): Steps<VmExit | null> {
  const running = worker.processes.get(vm.uuid);
  const askedMs = worker.nowMs;
  const exit = yield* endVm(worker, vm, reason, vm.forceStop, stopTimeoutOf(vm));
  if (running?.killAtMs == null || running.isForced || running.isFenced) return exit;
  const report = stopReportOf(worker.state, vm, exit?.how === "host-kill" ? running.killAtMs - askedMs : null);
  if (report !== null) yield* request(worker, { kind: "submit", command: report });
  return exit;
}

/** Stops the process of the VM, if there is one. Returns how it ended, or null if it never ran. */
export function* endVm(
  worker: Worker,
  vm: VmRecord,
  reason: KillReason,
  force: boolean,
  graceMs = vm.graceMs,
): Steps<VmExit | null> {
  const { uuid, generation, spec } = vm;
  const running = worker.processes.get(uuid);
  if (running === undefined) return lastExit(worker, vm);
  if (!running.isSuspended && isUnwanted(worker, vm, running)) {
    trace(worker, { event: "StopVm", vm: spec.name, uuid, generation });
    running.killReason = "requested";
  } else {
    traceKill(worker, running, reason);
  }
  // A guest that is suspended or awaits admission does not respond to requests.
  const isPaused = running.isSuspended || running.pendingAdmission !== null;
  yield* stop(worker, running, graceMs ?? worker.options.stopGraceMs, force || isPaused);
  return lastExit(worker, vm);
}

/**
 * Returns how the VM last ended. Without this information, the record would say that the VM never ran, and the next
 * start would make a new volume.
 */
function lastExit(worker: Worker, vm: VmRecord): VmExit | null {
  const unknown: VmExit = { how: "unknown", code: null, signal: null };
  return worker.ended.get(vm.uuid)?.exit ?? vm.exit ?? (hasRun(vm) ? unknown : null);
}

/** Whether the latest request is to stop this process. Requests go to the owner only. */
function isUnwanted({ state, options }: Worker, { spec, uuid, generation }: VmRecord, running: Process): boolean {
  const vm = getVm(state, spec.name);
  if (vm?.uuid !== uuid || vm.generation !== generation || vm.owner !== options.self) return false;
  return vm.desired !== "running" || running.generation < (vm.freshFrom ?? 0);
}

/** Stops a process that a live migration has left behind. */
export function discard(worker: Worker, running: Process): Steps {
  traceKill(worker, running, "move-over");
  return stop(worker, running, 0, true);
}

/** Stops a process. Returns when it has exited and its end is in the trace. */
function* stop(worker: Worker, running: Process, graceMs: number, force: boolean): Steps {
  const { uuid } = running;
  running.killAtMs = force ? null : worker.nowMs + graceMs;
  yield* request(worker, { kind: "stop", uuid, graceMs, force });
  while (worker.processes.get(uuid) === running) yield;
}

/** Turns a graceful stop in progress into a forced one, if the latest request asks for that. */
export function forceStop(worker: Worker, { kind, vm }: WorkerAction): void {
  const running = worker.processes.get(vm.uuid);
  const isShuttingDown = kind === "stop" || running?.killAtMs != null;
  const isForced = kind === "delete" || (isShuttingDown && vm.forceStop);
  if (!isForced || running === undefined || running.isForced || !worker.works.has(vm.spec.name)) return;
  running.isForced = true;
  const failed = (error: string): void => {
    running.isForced = false;
    log(worker, "warn", "a VM could not be ended", { vm: vm.spec.name, error });
  };
  workBeside(worker, stopAtOnce(worker, running, "requested", failed));
}

/** Kills a guest that is shutting down earlier, if the latest request gives it less time than it has left. */
export function hastenStop(worker: Worker, { uuid, graceMs = Infinity }: VmRecord): void {
  const running = worker.processes.get(uuid);
  if (running?.killAtMs == null || worker.nowMs + graceMs >= running.killAtMs) return;
  workBeside(worker, stop(worker, running, graceMs, false));
}

/** Stops every process with a deadline because the lease has expired, except those that `isKept` accepts. */
export function endAll(worker: Worker, isKept: (running: Process) => boolean): void {
  for (const running of worker.processes.values()) {
    if (running.isFenced || running.hasNoDeadline || isKept(running)) continue;
    running.isFenced = true;
    const failed = (error: string): void => {
      running.isFenced = false;
      log(worker, "error", "a VM could not be ended with its lease", { vm: running.name, error });
    };
    workBeside(worker, stopAtOnce(worker, running, "lease-ended", failed));
  }
}

export function* stopAtOnce(
  worker: Worker,
  running: Process,
  reason: KillReason,
  failed: (error: string) => void,
): Steps {
  const { uuid } = running;
  traceKill(worker, running, reason);
  try {
    yield* request(worker, { kind: "stop", uuid, graceMs: 0, force: true });
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    failed(error.message);
  }
}

/** Records that the process of a VM has ended, for whatever reason. */
export function noteEnd(worker: Worker, event: Extract<VmEvent, { kind: "ended" }>): void {
  const { uuid, exit, wasUp, lostGuard, aliveMs, killedMs } = event;
  const running = worker.processes.get(uuid);
  if (running === undefined) return;
  const { name: vm, generation, isFenced } = running;
  worker.processes.delete(uuid);
  worker.ended.set(uuid, { exit, wasUp, generation, interruption: isFenced ? "its worker lost its lease" : null });
  if (aliveMs !== undefined) traceLateEnd(worker, running, { aliveMs, killedMs });
  traceEnd(worker, running, exit);
  log(worker, "info", "VM ended", { vm, uuid, ...exit });
  if (lostGuard === true) log(worker, "warn", "the guard of a VM was killed, and the VM with it", { vm, uuid });
  worker.isDue = true;
}
