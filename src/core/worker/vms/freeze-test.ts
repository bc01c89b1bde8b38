/**
 * Tests the freezer for `cluster validate`: the worker lets the deadline of one test guest pass, so that watchdog and
 * guard freeze it. The worker holds its lease, so it then thaws the guest like any other.
 */

import { briefMs } from "../../../base/time-limits.ts";
import type { FreezeOutcome } from "../../state-machine/model/cluster/validation-record.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { isInFreezer } from "./freezer-state.ts";
import { reportMeasurement } from "./measurements.ts";
import { sleep, workBeside } from "./work.ts";
import type { Freezer, Process, Steps, Worker } from "./worker.ts";

/** After the deadline, the daemon needs a moment to notice the freeze. */
const graceMs = 15_000;

export function checkFreezeTests(worker: Worker, own: readonly VmRecord[]): void {
  if (!worker.mayRun) return;
  for (const { uuid, trial } of own) {
    const running = trial?.testsFreeze === true && trial.freeze === undefined ? worker.processes.get(uuid) : undefined;
    if (running === undefined || running.isFreezeTested === true) continue;
    running.isFreezeTested = true;
    workBeside(worker, test(worker, running));
  }
}

function* test(worker: Worker, running: Process): Steps {
  const freeze = running.freezer === undefined ? "unavailable" : yield* observe(worker, running, running.freezer);
  reportMeasurement(worker, running.uuid, { freeze });
}

function* observe(worker: Worker, running: Process, freezer: Freezer): Steps<FreezeOutcome> {
  const hasEnded = (): boolean => worker.processes.get(running.uuid) !== running;
  yield* sleep(worker, briefMs, () => freezer.permit !== null || hasEnded());
  if (freezer.permit === null && !hasEnded()) return "unavailable";
  const { thaws } = freezer;
  running.keepsDeadline = true;
  const leftMs = (worker.leaseUntilMs ?? 0) - worker.nowMs;
  yield* sleep(worker, leftMs + graceMs, () => isInFreezer(running) || hasEnded());
  running.keepsDeadline = false;
  while (isInFreezer(running) && !hasEnded()) yield;
  if (hasEnded()) return "killed";
  return freezer.thaws > thaws ? "thawed" : "missed";
}
