/**
 * Writes how long a process has outlived its deadline (`spec/Deadlines.tla`). A bug may have given the watchdog a
 * wrong deadline, so none counts that is later than a renewal and the terms of the lease allow.
 */

import { killTraceLevel, levelOf } from "../../state-machine/model/level.ts";
import type { Sighting } from "../../state-machine/model/records.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import { log, request, sleep, trace, workBeside } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import { isFrozen } from "./freezer-state.ts";

type Guest = Pick<Process, "uuid" | "name">;
type Renewal = Pick<Sighting, "untilMs" | "renewedMs">;
type Life = Pick<Sighting, "aliveMs" | "killedMs">;

/** A process that does not end gets lines at growing intervals, so that each period of a check has some. */
const pauseMs = { least: 100, most: 60_000 };

export function noteRenewal(worker: Worker, untilMs: number): void {
  const deadlineMs = deadlineByTerms(worker, { untilMs, renewedMs: worker.nowMs });
  worker.deadlineMs = Math.max(worker.deadlineMs ?? 0, deadlineMs);
}

/** Begins to watch each process whose deadline has passed. Call it before a step can ask for the end of one. */
export function watchOverdue(worker: Worker): void {
  if (worker.nowMs <= (worker.deadlineMs ?? -Infinity)) return;
  const lease = worker.state.leases.get(worker.options.self);
  if (lease === undefined) return;
  for (const running of worker.processes.values()) {
    if (running.isWatchedOverdue || !isOverdue(worker, running)) continue;
    running.isWatchedOverdue = true;
    workBeside(worker, watch(worker, running, worker.nowMs + lease.killBudgetMs));
  }
}

/** `graceEndMs`: by then the watchdog has had the kill budget, even if the machine was suspended until now. */
function* watch(worker: Worker, running: Process, graceEndMs: number): Steps {
  const { uuid } = running;
  const version = (): number | undefined => getVmByUuid(worker.state, uuid)?.changedIndex;
  while (isOverdue(worker, running)) {
    const deadlineMs = deadlineOf(worker, running);
    const asked = version();
    const sighting = yield* request(worker, { kind: "sight", uuid });
    const isReplaced = (worker.processes.get(uuid) ?? running) !== running;
    if (sighting === null || running.hasNoDeadline || isReplaced) return;
    if (sighting.isFrozen === true) {
      // The report of the driver follows.
      yield* sleep(worker, pauseMs.least);
      continue;
    }
    const overdueMs = sighting.aliveMs - deadlineMs;
    const runs = sighting.runs && version() === asked && isLeftRunning(running, sighting, graceEndMs);
    traceOverdue(worker, running, sighting, deadlineMs, runs);
    const leftMs = worker.nowMs < graceEndMs ? graceEndMs - worker.nowMs : pauseMs.most;
    const waitMs = Math.max(pauseMs.least, Math.min(overdueMs, leftMs));
    yield* sleep(worker, waitMs, () => version() !== asked || !isOverdue(worker, running));
  }
  running.isWatchedOverdue = false;
}

/**
 * Returns whether the watchdog will not end the process, or has had the time for it. After a suspension of the machine,
 * daemon, watchdog and guest all continue at once.
 */
function isLeftRunning({ adopted }: Process, sighting: Sighting, graceEndMs: number): boolean {
  const hasLaterDeadline = sighting.untilMs > sighting.aliveMs;
  const wasOverdueAtStart = adopted !== undefined && adopted.aliveMs > adopted.untilMs;
  return hasLaterDeadline || wasOverdueAtStart || sighting.aliveMs >= graceEndMs;
}

/** `aliveMs` is the last time at which the process, which has ended, is known to have been alive. */
export function traceLateEnd(worker: Worker, running: Process, life: Life): void {
  traceOverdue(worker, running, life, deadlineOf(worker, running), false);
}

/** Traces an earlier daemon's process, alive or not, if it was overdue. Otherwise `settleAdopted` checks it again. */
export function traceAdopted(worker: Worker, guest: Guest, sighting: Sighting | undefined): void {
  if (sighting === undefined) return;
  const isTraced = traceOverdue(worker, guest, sighting, formerDeadline(worker, sighting), false);
  if (!isTraced) worker.untracedSightings.push({ ...guest, sighting });
}

/** Call it when this node has caught up, and before the lease can get other terms. */
export function settleAdopted(worker: Worker): void {
  for (const { sighting, ...guest } of worker.untracedSightings.splice(0))
    traceOverdue(worker, guest, sighting, deadlineByTerms(worker, sighting), false);
  for (const running of worker.processes.values()) {
    if (running.adopted === undefined) continue;
    const { aliveMs, runs } = running.adopted;
    running.adopted = { aliveMs, runs, untilMs: deadlineByTerms(worker, running.adopted) };
  }
}

/** Handles a process without a record. This node has caught up before it has looked for the process. */
export function traceOrphan(worker: Worker, guest: Guest, sighting: Sighting | undefined): void {
  if (sighting !== undefined) traceOverdue(worker, guest, sighting, deadlineByTerms(worker, sighting), sighting.runs);
}

function isOverdue(worker: Worker, running: Process): boolean {
  if (worker.processes.get(running.uuid) !== running || isFrozen(running)) return false;
  return worker.nowMs > deadlineOf(worker, running);
}

/** Returns Infinity for a process without a deadline. */
function deadlineOf(worker: Worker, { hasNoDeadline, adopted }: Process): number {
  if (hasNoDeadline) return Infinity;
  if (adopted === undefined) return worker.deadlineMs ?? Infinity;
  return Math.max(formerDeadline(worker, adopted), worker.deadlineMs ?? -Infinity);
}

/** Applies the lease terms only once the lease has expired: after a restart, the state may lack an extension. */
function formerDeadline(worker: Worker, sighting: Sighting): number {
  return worker.state.leases.get(worker.options.self)?.held === false
    ? deadlineByTerms(worker, sighting)
    : sighting.untilMs;
}

/** No renewal lasts longer than the terms of the lease allow. */
function deadlineByTerms({ state, options }: Worker, { untilMs, renewedMs = Infinity }: Renewal): number {
  return Math.min(untilMs, renewedMs + (state.leases.get(options.self)?.leaseMs ?? Infinity));
}

/** Returns whether it has written a line. */
function traceOverdue(
  worker: Worker,
  { name: vm, uuid }: Guest,
  life: Life,
  deadlineMs: number,
  runs: boolean,
): boolean {
  const overdueMs = Math.floor(life.aliveMs - deadlineMs);
  const lease = worker.state.leases.get(worker.options.self);
  if (lease === undefined || overdueMs <= 0) return false;
  const { killBudgetMs } = lease;
  const untilKillMs = Math.floor((life.killedMs ?? Infinity) - deadlineMs);
  const mayRunMs = runs ? overdueMs : Math.max(0, Math.min(overdueMs, untilKillMs));
  const kill = levelOf(worker.state) >= killTraceLevel && { mayRunMs };
  trace(worker, { event: "FindOverdueVm", vm, uuid, overdueMs, ...kill, killBudgetMs, runs });
  if (mayRunMs > killBudgetMs)
    log(worker, "error", "a VM was alive after its deadline and its kill budget", { vm, uuid, overdueMs });
  else if (overdueMs > killBudgetMs)
    log(worker, "warn", "a VM was killed in time, but the kernel has not ended it", { vm, uuid, overdueMs });
  return true;
}
