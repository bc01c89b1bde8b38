/**
 * Decides what a worker does with its VMs, services and tasks. `step` receives an event and returns effects, which the
 * daemon or the simulator carries out in their order (`core/loops/executor.ts`). They report every outcome as an event.
 *
 * A step
 *
 * 1. notes the event in the state of the worker (`worker.ts`);
 * 2. lets each work run until it has to wait (`work.ts`);
 * 3. compares the applied state with what runs here, if either may have changed, and begins the missing works
 *    (`vm-check.ts`);
 * 4. grants or refuses the jobs that wait (`jobs.ts`), and repeats from step 2 if that has changed anything.
 *
 * A step does no I/O and reads no clock, so the same events give the same effects. The difference between what should
 * run and what does run is computed, not stored, so it is the same after a crash (row P4).
 */

import { unreachable } from "../../../base/assert.ts";
import { adoptAll } from "./adoption.ts";
import type { VmEffect, VmEvent } from "./event.ts";
import { askForJob, noteJob, reviewJobs } from "./jobs.ts";
import { noteAdvance, sendMemory } from "./memory-source.ts";
import { watchOverdue } from "./overdue.ts";
import { noteDiskFault } from "./rescue.ts";
import { checkVms } from "./vm-check.ts";
import { endAll, noteEnd } from "./vm-end.ts";
import { renewLease } from "./vm-launch.ts";
import { advanceWorks, workBeside } from "./work.ts";
import type { Outcome, StepContext, Worker } from "./worker.ts";
import { receiveAsk } from "./fencing-epochs.ts";
import { endFrozen, keepsFrozen, noteFrozen } from "./freezer.ts";

/** Handles one event. It changes `worker` in place and returns the effects. */
export function step(worker: Worker, event: VmEvent, { state, nowMs, mayRun }: StepContext): readonly VmEffect[] {
  worker.state = state;
  worker.nowMs = nowMs;
  worker.mayRun = mayRun && !worker.shutdown.has("ending");
  watchOverdue(worker);
  receive(worker, event);
  do {
    advanceWorks(worker);
    if (worker.isDue && worker.isReady) {
      worker.isDue = false;
      checkVms(worker);
    }
  } while (reviewJobs(worker));
  const { effects } = worker;
  worker.effects = [];
  return effects;
}

function receive(worker: Worker, event: VmEvent): void {
  switch (event.kind) {
    case "started":
      return workBeside(worker, adoptAll(worker, event.directories));
    case "time":
      worker.wakeMs = Infinity;
      worker.isDue = true;
      return;
    case "changed":
      worker.isDue = true;
      return;
    case "ended":
      return noteEnd(worker, event);
    case "disk-fault":
      return noteDiskFault(worker, event);
    case "lease-renewed":
      return renewLease(worker, event.untilMs);
    case "lease-ended":
      return endAll(worker, (running) => keepsFrozen(worker, running));
    case "lease-given-up":
      return endFrozen(worker);
    case "frozen":
      return noteFrozen(worker, event.uuid);
    case "leaving":
      return void worker.shutdown.add("leaving");
    case "ending":
      worker.mayRun = false;
      return void worker.shutdown.add("ending");
    case "job-asked":
      return askForJob(worker, event.job);
    case "job-changed":
      return noteJob(worker, event.uuid, event.id, event.stage);
    case "writer-asked":
      return receiveAsk(worker, event.id, event.ask);
    case "memory-asked":
      return workBeside(worker, sendMemory(worker, event.question));
    case "memory-advanced":
      return noteAdvance(worker, event.uuid);
    case "done":
      return settle(worker, event.id, { ok: true, result: event.result });
    case "failed":
      return settle(worker, event.id, { ok: false, reason: event.reason, code: event.code });
    default:
      return unreachable(event);
  }
}

/** Stores the outcome of a request. It is dropped if the request was cancelled. */
function settle({ outcomes }: Worker, id: number, outcome: Outcome): void {
  if (outcomes.has(id)) outcomes.set(id, outcome);
}
