/**
 * Removes the lease deadline of pinned VMs, and kills those that were reassigned
 * (`core/state-machine/model/vms/pinning.ts`).
 */

import { pinningOf, isPinned } from "../../state-machine/model/vms/pinning.ts";
import { parseWorkload } from "../../state-machine/model/names.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { submitted } from "./restart.ts";
import { stopAtOnce } from "./vm-end.ts";
import { renewProcess } from "./vm-launch.ts";
import { log, presentName, trace, workBeside } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import { isInFreezer } from "./freezer-state.ts";

/** Whether the process may run here without a lease. The lease neither ends it nor waits for its end. */
function outlivesLease(worker: Worker, state: ReplicatedState, { hasNoDeadline, uuid }: Process): boolean {
  const vm = hasNoDeadline ? getVmByUuid(state, uuid) : undefined;
  return vm?.owner === worker.options.self && isPinned(vm);
}

/** Returns the number of such processes. `machine` may be newer than the state of the last step. */
export function countOutliving(worker: Worker, state: ReplicatedState): number {
  return [...worker.processes.values()].filter((running) => outlivesLease(worker, state, running)).length;
}

/** Call only when this node has caught up: stale state must neither remove a deadline nor kill a process. */
export function checkPinning(worker: Worker): void {
  const { state, mayRun, options } = worker;
  for (const running of worker.processes.values()) {
    // Skip a suspended guest: its live migration decides whether it continues. A frozen one is thawed first.
    if (running.isSuspended || isInFreezer(running)) continue;
    if (running.isFenced || outlivesLease(worker, state, running)) continue;
    const { name, uuid, generation } = running;
    const vm = getVmByUuid(state, uuid);
    if (running.hasNoDeadline) {
      running.isFenced = true;
      workBeside(worker, endSurvivor(worker, running));
    } else if (mayRun && vm?.owner === options.self && pinningOf(vm) === "never") {
      trace(worker, { event: "FreeVm", vm: name, uuid, generation });
      running.hasNoDeadline = true;
      workBeside(worker, renewProcess(worker, running));
    }
  }
}

/**
 * Kills a deadline-free process whose VM is not pinned here, and keeps its volume. If a fencing confirmation let the VM
 * leave, reports that it was wrong.
 */
function* endSurvivor(worker: Worker, running: Process): Steps {
  const { uuid } = running;
  const vm = presentName(worker, uuid, running.name);
  const { self: node } = worker.options;
  const asserted = worker.state.leases.get(node)?.off;
  log(worker, "error", "a VM ran here although it is not pinned to this worker; it is ended", { vm, uuid });
  if (asserted !== undefined) {
    trace(worker, { event: "EndSurvivor", vm, uuid, asserted });
    const command = { kind: "survivor-report", name: parseWorkload("vm", vm), node, asserted } as const;
    workBeside(worker, submitted(worker, command));
  }
  const failed = (error: string): void => {
    running.isFenced = false;
    log(worker, "error", "a VM could not be ended", { vm, error });
  };
  yield* stopAtOnce(worker, running, "survivor", failed);
}
