/**
 * A generation of a VM has one process, so every start has an entry of the log, and an event. A VM that was interrupted
 * gets its next generation by a report.
 */

import type { VmRecord } from "../../state-machine/model/records.ts";
import { isTask } from "../../state-machine/model/vms/task-state.ts";
import { latestOf } from "../../state-machine/state/vm-mismatch.ts";
import type { Worker } from "./worker.ts";

/** Whether this generation has had its process, so that another one needs a new entry. */
export function isUsedUp(worker: Worker, vm: VmRecord): boolean {
  // Tasks have their own rule: an attempt is never started again.
  if (isTask(vm)) return false;
  const { uuid, generation, observedGeneration } = latestOf(worker.state, vm);
  return [observedGeneration, worker.launched.get(uuid), worker.ended.get(uuid)?.generation].includes(generation);
}

/** Whether the latest request only continues a paused VM. It does not ask for another process. */
export function isResumed({ observed, generation, observedGeneration, freshFrom }: VmRecord): boolean {
  return observed === "paused" && generation === observedGeneration + 1 && freshFrom !== generation;
}
