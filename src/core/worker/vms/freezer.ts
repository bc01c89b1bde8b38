/**
 * Freezes guests at the end of the lease, and thaws them when it is back (`spec/Freeze.tla`).
 *
 * A network outage ends the leases of all workers, although nobody takes a VM over. A frozen guest is as silent as a
 * killed one, so a failover need not wait for it. If there was none, the guest can continue.
 *
 *              the lease ends            the kernel confirms            the lease is back
 *     "runs" ────────────────► "freezing" ─────────────────► "frozen" ───────────────────► "thawing" ──► "runs"
 *        └───────────────────────────────────────────────────────▲
 *                       the watchdog or the guard was first
 *
 * Watchdog and guard freeze only a guest that has a permission, and kill any other. The worker gives it to a guest that
 * is up, and withdraws it before a live migration. A thaw uses it up. So whatever is interrupted ends with a kill.
 *
 * A guest is thawed only under the lease epoch of its permission. The log has then never called that lease expired, so
 * no other worker has had the VM. A frozen guest gets no renewals: only a thaw gives it a new deadline.
 */

import { longestFreezeMs } from "../../../base/time-limits.ts";
import { onLeaseLossOf, usualLeaseMs } from "../../state-machine/decisions/failover/lease-terms.ts";
import { isMigratingLive } from "../../state-machine/decisions/migrations/live-migration.ts";
import { freezeEventLevel, levelOf } from "../../state-machine/model/level.ts";
import type { FreezePermit, VmRecord } from "../../state-machine/model/records.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import { isFrozen } from "./freezer-state.ts";
import { submitted } from "./restart.ts";
import { stopAtOnce } from "./vm-end.ts";
import { log, request, RequestFailed, wakeAt, watchOnce, workBeside } from "./work.ts";
import type { Freezer, Process, Steps, Worker } from "./worker.ts";

/** The share of the kill budget in which the kernel must confirm a freeze. The rest is for the kill. */
const confirmShare = 1 / 2;
/** The share of a lease that must be left for a thaw. With less, the deadline might pass before it is finished. */
const thawShare = 1 / 3;

/** Called when the lease has ended. Returns false if the guest must be killed instead. */
export function keepsFrozen(worker: Worker, running: Process): boolean {
  const { freezer } = running;
  if (freezer === undefined || freezer.phase === "thawing" || !mayContinue(worker, running)) return false;
  if (freezer.phase === "runs") workBeside(worker, freeze(worker, running, freezer));
  return true;
}

/** The driver reports the event `frozen`, or kills the guest. */
function* freeze(worker: Worker, { uuid, name: vm }: Process, freezer: Freezer): Steps {
  freezer.phase = "freezing";
  try {
    yield* request(worker, { kind: "freeze", uuid });
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    log(worker, "warn", "a VM could not be frozen, so it is ended", { vm, error: error.message });
    freezer.permit = null;
  }
}

/** Handles the report of the driver that a guest is frozen. */
export function noteFrozen(worker: Worker, uuid: string): void {
  const running = worker.processes.get(uuid);
  if (running?.freezer === undefined) return;
  running.freezer.phase = "frozen";
  running.freezer.frozenMs = worker.nowMs;
  worker.isDue = true;
  log(worker, "warn", "VM frozen", { vm: running.name, uuid });
  // The steps of a start or a pause need a guest that answers, and a lease.
  const vm = getVmByUuid(worker.state, uuid);
  if (vm !== undefined && worker.works.has(vm.spec.name) && !isSettled(worker, vm)) killFrozen(worker, running);
}

/** Kills the frozen guests, because the worker needs a new lease. */
export function endFrozen(worker: Worker): void {
  for (const running of worker.processes.values()) if (isFrozen(running)) killFrozen(worker, running);
}

/** Call only when this node has caught up. */
export function checkFreezers(worker: Worker): void {
  for (const running of worker.processes.values()) {
    const { freezer } = running;
    if (freezer === undefined || running.isFenced) continue;
    if (freezer.phase === "frozen") checkFrozen(worker, running, freezer);
    else if (freezer.phase === "runs") watchOnce(worker, freezer, () => adjustPermit(worker, running, freezer));
  }
}

function checkFrozen(worker: Worker, running: Process, freezer: Freezer): void {
  const endMs = freezer.frozenMs + longestFreezeMs;
  if (!mayContinue(worker, running) || worker.nowMs >= endMs) return killFrozen(worker, running);
  const untilMs = thawDeadline(worker);
  if (untilMs === undefined) wakeAt(worker, endMs);
  else watchOnce(worker, freezer, () => thaw(worker, running, freezer, untilMs));
}

/** Returns the deadline under which guests may be thawed now, or undefined. */
function thawDeadline({ state, options, mayRun, leaseUntilMs = 0, nowMs }: Worker): number | undefined {
  const lease = state.leases.get(options.self);
  if (!mayRun || lease === undefined) return undefined;
  return leaseUntilMs - nowMs >= usualLeaseMs(lease) * thawShare ? leaseUntilMs : undefined;
}

/** Whether this process is still the VM, and the VM should stay here, as far as this worker knows. */
function mayContinue(worker: Worker, running: Process): boolean {
  const { state, options } = worker;
  const lease = state.leases.get(options.self);
  if (lease?.held !== true || running.freezer?.permit?.epoch !== lease.epoch) return false;
  const vm = ownVm(worker, running);
  if (vm === undefined || vm.migration !== undefined || isLeaving(running)) return false;
  const hasEnded = vm.observedGeneration === vm.generation && (vm.observed === "stopped" || vm.observed === "failed");
  return (
    (vm.desired === "running" || vm.desired === "paused") && !hasEnded && running.generation >= (vm.freshFrom ?? 0)
  );
}

/** If the thaw fails, the driver kills the guest. */
function* thaw(worker: Worker, running: Process, freezer: Freezer, untilMs: number): Steps {
  const { uuid, name: vm } = running;
  freezer.phase = "thawing";
  freezer.permit = null;
  const frozenMs = Math.round(worker.nowMs - freezer.frozenMs);
  if (levelOf(worker.state) >= freezeEventLevel)
    workBeside(worker, submitted(worker, { kind: "freeze-report", uuid, node: worker.options.self, frozenMs }));
  try {
    yield* request(worker, { kind: "thaw", uuid, untilMs });
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    return log(worker, "warn", "a VM could not be thawed, so it is ended", { vm, error: error.message });
  }
  if (freezer.phase === "thawing") freezer.phase = "runs";
  freezer.thaws += 1;
  worker.isDue = true;
  log(worker, "info", "VM thawed", { vm, uuid, frozenMs });
  yield* adjustPermit(worker, running, freezer);
}

function killFrozen(worker: Worker, running: Process): void {
  if (running.isFenced) return;
  running.isFenced = true;
  const failed = (error: string): void => {
    running.isFenced = false;
    log(worker, "error", "a frozen VM could not be ended", { vm: running.name, error });
  };
  workBeside(worker, stopAtOnce(worker, running, "frozen", failed));
}

/** Gives or withdraws the permission, until the guest has the right one. */
function* adjustPermit(worker: Worker, running: Process, freezer: Freezer): Steps {
  const { uuid } = running;
  while (worker.processes.get(uuid) === running && freezer.phase === "runs") {
    const vm = ownVm(worker, running);
    if (vm === undefined || !shouldFreeze(worker, vm, running)) {
      if (!freezer.mayHavePermit) return;
      freezer.permit = null;
      yield* request(worker, { kind: "forbid-freeze", uuid });
      freezer.mayHavePermit = false;
    } else {
      const permit = newPermit(worker, vm, freezer);
      if (permit === undefined) return;
      freezer.mayHavePermit = true;
      yield* request(worker, { kind: "permit-freeze", uuid, permit });
      freezer.permit = permit;
    }
    // The guest may have been frozen meanwhile.
    worker.isDue = true;
  }
}

function shouldFreeze({ state }: Worker, vm: VmRecord, running: Process): boolean {
  const isWanted = onLeaseLossOf(state) === "freeze" || vm.trial?.testsFreeze === true;
  return isWanted && !running.hasNoDeadline && !isLeaving(running) && !isMigratingLive(vm);
}

/** Returns undefined if the guest has the right permission, or cannot get one yet. */
function newPermit(worker: Worker, vm: VmRecord, { permit }: Freezer): FreezePermit | undefined {
  const { state, options, mayRun } = worker;
  const lease = state.leases.get(options.self);
  // Kernel threads of KVM and vhost join the cgroup in which QEMU sets them up, and are never reported as frozen.
  if (!mayRun || lease === undefined || !isSettled(worker, vm)) return undefined;
  const confirmMs = Math.floor(lease.killBudgetMs * confirmShare);
  return permit?.epoch === lease.epoch && permit.confirmMs === confirmMs
    ? undefined
    : { epoch: lease.epoch, confirmMs };
}

function isLeaving({ killReason, isSuspended }: Process): boolean {
  return killReason !== undefined || isSuspended;
}

/** Whether the worker has reported the guest as up or has found it late, and no newer request exists. */
function isSettled({ processes }: Worker, { uuid, desired, observed, generation, observedGeneration }: VmRecord) {
  if (observedGeneration !== generation) return false;
  return (
    processes.get(uuid)?.isLate === true || (observed === desired && (desired === "running" || desired === "paused"))
  );
}

function ownVm({ state, options }: Worker, { uuid }: Process): VmRecord | undefined {
  const vm = getVmByUuid(state, uuid);
  return vm?.owner === options.self ? vm : undefined;
}
