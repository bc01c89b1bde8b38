/** Starts and checks the live migrations of this worker, and handles guests that are suspended for one. */

import { arrivalsAt, isMigratingLive, mustContinue } from "../../state-machine/decisions/migrations/live-migration.ts";
import { runsAsDesired } from "../../state-machine/model/vms/health.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { checkDeadline, continueVm } from "./live-migration.ts";
import { receiveMemory } from "./memory-target.ts";
import { discard } from "./vm-end.ts";
import { workOn } from "./work.ts";
import type { Process, Worker } from "./worker.ts";

export function checkLiveMigrations(worker: Worker, own: readonly VmRecord[]): void {
  const { state, mayRun, options } = worker;
  for (const vm of arrivalsAt(state, options.self)) {
    if (mayRun && worker.arriving.get(vm.uuid) !== vm.migration.sinceIndex)
      workOn(worker, vm.spec.name, () => receiveMemory(worker, vm));
  }
  for (const vm of own) {
    if (isMigratingLive(vm)) checkDeadline(worker, vm);
    else worker.leaving.delete(vm.uuid);
  }
  for (const running of worker.processes.values()) if (running.isSuspended) checkSuspended(worker, running);
}

/** Decides about a suspended guest: it stays suspended for its move, continues, or is discarded. */
function checkSuspended(worker: Worker, running: Process): void {
  const { state, mayRun, options } = worker;
  const vm = getVmByUuid(state, running.uuid);
  const isOwn = vm?.owner === options.self;
  if (vm !== undefined && isMigratingLive(vm) && (isOwn || vm.migration.to === options.self)) return;
  if (isOwn && mustContinue(vm)) return; // its start resumes it
  const name = vm?.spec.name ?? running.name;
  if (!isOwn || !runsAsDesired(vm)) return workOn(worker, name, () => discard(worker, running));
  if (mayRun) workOn(worker, name, () => continueVm(worker, vm, running));
}
