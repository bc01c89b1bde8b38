/**
 * Asks for the move of a VM to its replica when its own disk fails (`core/state-machine/decisions/failover/rescue.ts`).
 */

import { decideRescue, rescueOf } from "../../state-machine/decisions/failover/rescue.ts";
import type { Command } from "../../state-machine/model/commands.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import type { VmEvent } from "./event.ts";
import { log, request, workBeside } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";

export function noteDiskFault(worker: Worker, { uuid, fault }: Extract<VmEvent, { kind: "disk-fault" }>): void {
  const running = worker.processes.get(uuid);
  if (running === undefined) return;
  running.diskFault = fault;
  worker.isDue = true;
}

/** Only a command that the applied state accepts is submitted, so a VM that cannot move writes no entries. */
export function rescueVms(worker: Worker, own: readonly VmRecord[]): void {
  const { state, processes } = worker;
  for (const vm of own) {
    const running = processes.get(vm.uuid);
    if (running?.diskFault == null || running.isBeingRescued) continue;
    const command = rescueOf(state, vm, running.diskFault);
    if (decideRescue(state, command, 0).accepted) workBeside(worker, rescue(worker, running, command));
  }
}

function* rescue(worker: Worker, running: Process, command: Command): Steps {
  running.isBeingRescued = true;
  log(worker, "warn", "a VM cannot use its disk, and moves to its replica", { vm: running.name });
  try {
    yield* request(worker, { kind: "submit", command });
  } finally {
    running.isBeingRescued = false;
  }
}
