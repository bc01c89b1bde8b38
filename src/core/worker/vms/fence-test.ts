/**
 * Tests the fence for `cluster validate`: the worker stops extending the deadline of one test guest, and observes
 * whether the process ends in time. The lease of the worker and the deadlines of all other VMs are renewed as usual.
 */

import type { VmRecord } from "../../state-machine/model/records.ts";
import { traceKill } from "./kill-lines.ts";
import { reportMeasurement } from "./measurements.ts";
import { stopAtOnce } from "./vm-end.ts";
import { log, request, sleep, wakeAt, workBeside } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";

const sightEveryMs = 50;

/** Extra time after the kill budget, to distinguish a slow watchdog on an overloaded machine from a broken one. */
const graceMs = 15_000;

export function checkFenceTests(worker: Worker, own: readonly VmRecord[]): void {
  const { leaseUntilMs, mayRun } = worker;
  if (!mayRun || leaseUntilMs === undefined) return;
  for (const { uuid, trial } of own) {
    const running = trial?.testsFence === true ? worker.processes.get(uuid) : undefined;
    if (running === undefined || running.hasNoDeadline || running.keepsDeadline === true) continue;
    running.keepsDeadline = true;
    traceKill(worker, running, "fence-test");
    wakeAt(worker, worker.nowMs); // withdraws the permission to freeze
    workBeside(worker, observe(worker, running, leaseUntilMs));
  }
}

function* observe(worker: Worker, running: Process, deadlineMs: number): Steps {
  const { uuid, name: vm } = running;
  const killBudgetMs = worker.state.leases.get(worker.options.self)?.killBudgetMs ?? 0;
  const hasEnded = (): boolean => worker.processes.get(uuid) !== running;
  yield* sleep(worker, deadlineMs - worker.nowMs, hasEnded);
  const isEarly = worker.nowMs < deadlineMs;
  // Only sightings count, so a daemon that notices the end late does not blame the watchdog.
  let lateMs = 0;
  while (!hasEnded() && lateMs <= killBudgetMs + graceMs) {
    const sighting = yield* request(worker, { kind: "sight", uuid });
    if (sighting !== null) lateMs = Math.max(0, Math.floor(sighting.aliveMs - deadlineMs));
    yield* sleep(worker, sightEveryMs, hasEnded);
  }
  const isKilled = !isEarly && worker.ended.get(uuid)?.exit.how === "lease-expired";
  const outcome = !hasEnded() ? "survived" : isKilled ? "killed" : "disturbed";
  reportMeasurement(worker, uuid, { fence: { outcome, lateMs, killBudgetMs } });
  if (hasEnded()) return;
  const failed = (error: string): void => log(worker, "error", "a VM could not be ended", { vm, error });
  yield* stopAtOnce(worker, running, "fence-test", failed);
}
