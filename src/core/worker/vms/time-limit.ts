/**
 * Stops attempts of tasks that exceed their time limit. The time counts from the launch of the current process, by the
 * clock since the boot of this machine. It therefore continues after a restart of the daemon, and earlier attempts on
 * other workers do not count.
 */

import { isSuperseded } from "../../state-machine/state/vm-mismatch.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { endVm } from "./vm-end.ts";
import { reportVm } from "./vm-report.ts";
import { trace, wakeAt, workOn } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

export function checkTimeLimits(worker: Worker, own: readonly VmRecord[]): void {
  for (const task of own) {
    const { uuid, generation, desired, spec } = task;
    if (spec.timeoutMs === undefined || desired !== "running") continue;
    const running = worker.processes.get(uuid);
    if (running?.generation !== generation) continue;
    const endsMs = running.launchedMs + spec.timeoutMs;
    if (worker.nowMs < endsMs) wakeAt(worker, endsMs);
    else if (worker.mayRun) workOn(worker, spec.name, () => endLateTask(worker, task));
  }
}

/**
 * Stops the task and reports a timeout. If the daemon dies before the report, the next one finds a task that was
 * stopped, and reports that.
 */
function* endLateTask(worker: Worker, task: VmRecord): Steps {
  const { uuid, generation, spec } = task;
  if (isSuperseded(worker.state, task)) return;
  trace(worker, { event: "TimeOutTask", vm: spec.name, uuid, generation, atMs: Math.floor(worker.nowMs) });
  const exit = yield* endVm(worker, task, "time-limit", false);
  if (!worker.mayRun) return;
  const ended = { how: "timed-out", code: exit?.code ?? null, signal: exit?.signal ?? null } as const;
  yield* reportVm(worker, task, "failed", ended, `it took longer than ${spec.timeoutMs ?? 0} ms`);
}
