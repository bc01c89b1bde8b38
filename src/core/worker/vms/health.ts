/**
 * Health checks of the VMs that run here. A result is submitted to the log when it changes. An unhealthy VM is stopped
 * if its restart policy would start it again. A guest is up long before its service, as during a recovery of its
 * database. So until a check has passed once, failures stop nothing before the boot deadline.
 */

import { isSuperseded } from "../../state-machine/state/vm-mismatch.ts";
import { healthOf, runsAsDesired } from "../../state-machine/model/vms/health.ts";
import { getVm, getVmByUuid } from "../../state-machine/state/query.ts";
import type { HealthCheck, VmRecord } from "../../state-machine/model/records.ts";
import { restartDelayMs } from "../../state-machine/model/vms/restart-policy.ts";
import { endVm } from "./vm-end.ts";
import { reportHealth, reportVm } from "./vm-report.ts";
import { log, request, sleep, workBeside, workOn } from "./work.ts";
import type { ProcessWatch, Process, Steps, Worker } from "./worker.ts";
import { bootsFromCd } from "../../state-machine/decisions/vms/cd-boot.ts";
import { isInFreezer } from "./freezer-state.ts";

/** Maximum number of characters of the reason in a report. */
const detailLimit = 400;

export function checkHealth(worker: Worker, own: readonly VmRecord[]): void {
  const { watches, processes } = worker;
  const current = new Map<string, ProcessWatch>();
  for (const vm of own) {
    const { uuid, generation, spec } = vm;
    const running = processes.get(uuid);
    if (spec.health === undefined || running === undefined || !runsAsDesired(vm) || isInFreezer(running)) continue;
    const watch = watches.get(uuid);
    const check = JSON.stringify(spec.health);
    const isSame = watch?.running === running && watch.generation === generation && watch.check === check;
    current.set(uuid, isSame ? watch : { running, generation, check });
  }
  for (const uuid of watches.keys()) if (!current.has(uuid)) watches.delete(uuid);
  for (const [uuid, watch] of current) {
    const vm = getVmByUuid(worker.state, uuid);
    if (watches.get(uuid) === watch || vm?.spec.health === undefined) continue;
    watches.set(uuid, watch);
    workBeside(worker, probeAgain(worker, vm, watch, vm.spec.health));
  }
}

function* probeAgain(worker: Worker, vm: VmRecord, watch: ProcessWatch, check: HealthCheck): Steps {
  const { uuid, spec } = vm;
  const isOver = (): boolean => worker.watches.get(uuid) !== watch;
  const { probe, timeoutMs, intervalMs, threshold } = check;
  const wasHealthy = healthOf(vm) === "healthy";
  if (wasHealthy) watch.running.wasHealthy = true;
  for (let failures = 0; !isOver();) {
    const failure = yield* request(worker, { kind: "probe", uuid, spec, probe, timeoutMs, wasHealthy });
    if (isOver()) return;
    if (failure === null) watch.running.wasHealthy = true;
    failures = failure === null ? 0 : failures + 1;
    if (failures === 0 || failures >= threshold) yield* conclude(worker, vm, failure);
    yield* sleep(worker, intervalMs, isOver);
  }
}

/** Handles a result. It is reported only if it differs from the state. */
function* conclude(worker: Worker, read: VmRecord, failure: string | null): Steps {
  const { name } = read.spec;
  const vm = getVm(worker.state, name);
  if (vm === undefined || isSuperseded(worker.state, read) || !worker.mayRun) return;
  const health = failure === null ? "healthy" : "unhealthy";
  if (healthOf(vm) !== health) {
    log(worker, "info", "the health of a VM changed", { vm: name, uuid: vm.uuid, health, detail: failure ?? "" });
    yield* reportHealth(worker, vm, health, [...(failure ?? "")].slice(0, detailLimit).join(""));
  }
  const running = worker.processes.get(vm.uuid);
  if (failure === null || running === undefined || restartDelayMs({ ...vm, observed: "failed" }) === null) return;
  if (bootsFromCd(vm)) return;
  const bootEndMs = running.launchedMs + (vm.spec.bootDeadlineMs ?? worker.options.bootDeadlineMs);
  if (running.wasHealthy !== true && worker.nowMs < bootEndMs) return;
  workOn(worker, name, () => endUnhealthy(worker, vm, running, failure));
}

/** Stops a VM that runs but is unhealthy, so that its restart policy takes effect. */
function* endUnhealthy(worker: Worker, vm: VmRecord, running: Process, detail: string): Steps {
  if (!worker.mayRun || isSuperseded(worker.state, vm) || worker.processes.get(vm.uuid) !== running) return;
  const exit = yield* endVm(worker, vm, "unhealthy", false);
  if (worker.mayRun) yield* reportVm(worker, vm, "failed", exit, `it was unhealthy: ${detail}`);
}
