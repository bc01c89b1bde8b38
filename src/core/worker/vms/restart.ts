/**
 * Restarts VMs that have ended by themselves, according to their specifications. The restart is a command in the log,
 * like that of a user. It names the generation that ended, so it cannot undo a later request. When a VM has run long
 * enough after a restart, the count of its restarts is reset.
 */

import type { Command } from "../../state-machine/model/commands.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { restartDelayMs, steadyAfterMs } from "../../state-machine/model/vms/restart-policy.ts";
import { isTask } from "../../state-machine/model/vms/task-state.ts";
import { log, request, wakeAt, workBeside } from "./work.ts";
import type { PlannedCommand, Steps, Worker } from "./worker.ts";

export function checkRestarts(worker: Worker, own: readonly VmRecord[]): void {
  plan(worker, worker.restarts, own, restartDelayMs, restartOf, (vm, delayMs) =>
    log(worker, "info", "a VM that ended is started again", {
      vm: vm.spec.name,
      uuid: vm.uuid,
      attempt: (vm.attempts ?? 0) + 1,
      delayMs,
    }),
  );
  plan(worker, worker.steady, own, steadyAfterMs, steadyReportOf);
}

function restartOf(vm: VmRecord): Command {
  const { spec, uuid, generation, attempts = 0 } = vm;
  return isTask(vm)
    ? { kind: "vm-retry", name: spec.name, uuid, generation }
    : { kind: "vm-start", name: spec.name, again: { uuid, generation, attempt: attempts + 1 } };
}

function steadyReportOf({ spec, uuid, generation, owner: node }: VmRecord): Command {
  return { kind: "steady-report", name: spec.name, uuid, node, generation };
}

/** Submits a command for each VM after the delay that `delayOf` returns; null means that none is due. */
function plan(
  worker: Worker,
  planned: Map<string, PlannedCommand>,
  own: readonly VmRecord[],
  delayOf: (vm: VmRecord) => number | null,
  commandOf: (vm: VmRecord) => Command,
  begins: (vm: VmRecord, delayMs: number) => void = () => undefined,
): void {
  const due = new Set<string>();
  for (const vm of own) {
    const delayMs = delayOf(vm);
    if (delayMs === null) continue;
    due.add(vm.uuid);
    let command = planned.get(vm.uuid);
    if (command?.generation !== vm.generation) {
      command = { generation: vm.generation, atMs: worker.nowMs + delayMs, isSubmitted: false };
      planned.set(vm.uuid, command);
      begins(vm, delayMs);
    }
    if (command.isSubmitted) continue;
    if (worker.nowMs < command.atMs) wakeAt(worker, command.atMs);
    else submit(worker, command, commandOf(vm));
  }
  for (const uuid of planned.keys()) if (!due.has(uuid)) planned.delete(uuid);
}

/** Submits a command without a retry. A refusal is final, because something else was requested in the meantime. */
function submit(worker: Worker, planned: PlannedCommand, command: Command): void {
  planned.isSubmitted = true;
  workBeside(worker, submitted(worker, command));
}

export function* submitted(worker: Worker, command: Command): Steps {
  yield* request(worker, { kind: "submit", command });
}
