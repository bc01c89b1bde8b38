/**
 * Compares the applied state with what runs here, and begins the missing work.
 *
 * A worker does not carry out entries one by one: it may get many at once, or a Raft snapshot in their place. It only
 * looks at the latest record of each VM, as a controller of Kubernetes does. `checkVms` first derives the starts,
 * pauses, stops and deletions that the records require. Then it lets each feature check its own part, such as health
 * checks, replicas and migrations. Last, it handles each process that has ended by itself, and each that should not
 * exist.
 *
 * The check is idempotent, so it may run at any time: a VM that has a work gets no second one, and a work that has
 * failed is begun again by a later check. That is also all the recovery that a crash needs. Without the lease, the
 * check starts no VM, but still stops and deletes them.
 */

import { unreachable } from "../../../base/assert.ts";
import { ranLast } from "../../state-machine/decisions/migrations/live-migration.ts";
import { isSuperseded, isStray, hasUnreportedEnd } from "../../state-machine/state/vm-mismatch.ts";
import { requiredActions } from "../../state-machine/state/required-actions.ts";
import { getVm, getVmByUuid } from "../../state-machine/state/query.ts";
import type { WorkerAction, VmRecord } from "../../state-machine/model/records.ts";
import { watchAddresses } from "./addresses.ts";
import { checkHealth } from "./health.ts";
import { checkVolumes } from "./volume.ts";
import { checkPinning } from "./pinned-process.ts";
import { watchDisks } from "./guest-disks.ts";
import { continueVm } from "./live-migration.ts";
import { checkLiveMigrations } from "./live-migration-check.ts";
import { checkRestarts } from "./restart.ts";
import { checkTimeLimits } from "./time-limit.ts";
import { deleteVm, discard, endVm, forceStop, hastenStop, stopVm } from "./vm-end.ts";
import { reportVm } from "./vm-report.ts";
import { handleOwnEnd, startVm } from "./vm-start.ts";
import { request, trace, workOn } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";
import { watchReplicas } from "./replica.ts";
import { watchStoppedCopies } from "./stopped-copy.ts";
import { watchSuccessors } from "./successor.ts";
import { watchCopyImages } from "./copy-images.ts";
import { rescueVms } from "./rescue.ts";
import { checkCephVolumes } from "./ceph-check.ts";
import { checkFenceTests } from "./fence-test.ts";
import { checkFreezeTests } from "./freeze-test.ts";
import { checkFreezers } from "./freezer.ts";
import { isInFreezer } from "./freezer-state.ts";

export function checkVms(worker: Worker): void {
  const { state, mayRun, options } = worker;
  checkFreezers(worker);
  checkPinning(worker);
  for (const action of requiredActions(state, options.self)) {
    if (action.kind === "start" && !mayRun) continue;
    const needsGuest = action.kind === "start" || action.kind === "pause";
    if (needsGuest && isInFreezer(worker.processes.get(action.vm.uuid))) continue;
    forceStop(worker, action);
    hastenStop(worker, action.vm);
    workOn(worker, action.vm.spec.name, () => stepsFor(worker, action));
  }
  const own = vmsToCheck(worker);
  checkRestarts(worker, own);
  checkHealth(worker, own);
  watchAddresses(worker, own);
  watchDisks(worker, own);
  watchReplicas(worker, own);
  rescueVms(worker, own);
  watchStoppedCopies(worker);
  watchSuccessors(worker);
  watchCopyImages(worker);
  checkLiveMigrations(worker, own);
  checkTimeLimits(worker, own);
  checkFreezeTests(worker, own);
  checkFenceTests(worker, own);
  checkVolumes(worker, own);
  checkCephVolumes(worker);
  for (const vm of own) {
    const runs = worker.processes.has(vm.uuid);
    if (hasUnreportedEnd(vm, runs) && mayRun) workOn(worker, vm.spec.name, () => handleOwnEnd(worker, vm));
    else if (isStray(vm, runs)) workOn(worker, vm.spec.name, () => endStray(worker, vm));
  }
}

/**
 * Returns the VMs of this worker by name, without those that are at rest and of which it remembers nothing. This runs
 * after each change of any VM, so thousands of stopped VMs must cost no time.
 */
function vmsToCheck({ state, options, processes, leaving }: Worker): readonly VmRecord[] {
  const names = new Set(state.active.get(options.self));
  for (const uuid of [...processes.keys(), ...leaving.keys()]) {
    const vm = getVmByUuid(state, uuid);
    if (vm?.owner === options.self) names.add(vm.spec.name);
  }
  return [...names].sort().flatMap((name) => getVm(state, name) ?? []);
}

function stepsFor(worker: Worker, { kind, vm }: WorkerAction): Steps {
  switch (kind) {
    case "start":
      return startVm(worker, vm);
    case "pause":
      return pauseVm(worker, vm);
    case "stop":
      return stopVm(worker, vm);
    case "delete":
      return deleteVm(worker, vm);
    default:
      return unreachable(kind);
  }
}

function* endStray(worker: Worker, vm: VmRecord): Steps {
  yield* endVm(worker, vm, "reported-ended", true);
}

/** Pauses a VM. If the VM has ended, its end is reported. If it does not respond, the request is repeated later. */
function* pauseVm(worker: Worker, vm: VmRecord): Steps {
  const { uuid, generation, spec } = vm;
  const running = worker.processes.get(uuid);
  if (running === undefined) return yield* handleOwnEnd(worker, vm);
  if (running.isSuspended) {
    // The move is over. If this process has the latest memory of the VM, it must continue before it can be paused.
    // Otherwise it is discarded.
    if (!ranLast(vm)) return yield* discard(worker, running);
    if (!worker.mayRun) return;
    yield* continueVm(worker, vm, running);
    if (isSuperseded(worker.state, vm)) return;
  }
  yield* request(worker, { kind: "pause", uuid });
  // The next check handles a newer request, or the end of the process.
  if (isSuperseded(worker.state, vm) || worker.processes.get(uuid) !== running) return;
  trace(worker, { event: "PauseVm", vm: spec.name, uuid, generation });
  yield* reportVm(worker, vm, "paused");
}
