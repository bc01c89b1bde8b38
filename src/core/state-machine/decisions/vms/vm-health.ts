/** Decisions about reports that a VM is healthy, or runs steadily. They must be about its latest generation. */

import type { HealthReport, SteadyReport } from "../../model/commands.ts";
import { accept, type Decision, refuse } from "../../model/decision.ts";
import { healthOf, runsAsDesired } from "../../model/vms/health.ts";
import type { VmRecord } from "../../model/records.ts";
import { steadyAfterMs } from "../../model/vms/restart-policy.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { strayReport } from "./vm-report.ts";

/**
 * Decides a health report. It changes neither the requested nor the observed state. A repeated result changes nothing.
 */
export function decideHealth(state: ReplicatedState, report: HealthReport, index: number): Decision {
  const vm = state.vms.get(report.name);
  if (vm === undefined) return noSuchVm(report.name);
  const stray = strayReport(vm, report);
  if (stray !== null) return stray;
  const { name, health } = vm.spec;
  if (health === undefined) return refuse("WRONG_STATE", "vm-without-health-check", name);
  if (!runsAsDesired(vm)) return refuse("WRONG_STATE", "vm-without-health", name, vm.observed, vm.desired);
  if (healthOf(vm) === report.health) return accept(answerFor(vm, false));
  const found = { state: report.health, generation: report.generation, detail: report.detail };
  const record: VmRecord = { ...vm, health: found, changedIndex: index };
  return accept(answerFor(record, true), { table: "vm", key: name, record });
}

/** Resets the counter of restarts. Only the owner knows how long the VM has run, so its report is trusted. */
export function decideSteady(state: ReplicatedState, report: SteadyReport, index: number): Decision {
  const vm = state.vms.get(report.name);
  if (vm === undefined) return noSuchVm(report.name);
  const stray = strayReport(vm, report);
  if (stray !== null) return stray;
  if (vm.attempts === undefined) return accept(answerFor(vm, false));
  if (steadyAfterMs(vm) === null) return refuse("WRONG_STATE", "vm-not-steady", report.name, vm.observed, vm.desired);
  const { attempts: _, ...kept } = vm;
  const record: VmRecord = { ...kept, changedIndex: index };
  return accept(answerFor(record, true), { table: "vm", key: report.name, record });
}
