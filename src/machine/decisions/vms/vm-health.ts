/** Decisions about health reports. Only reports about a running VM and its latest generation are accepted. */

import type { HealthReport } from "../../model/commands.ts";
import { accept, refuse, type Decision } from "../../model/decision.ts";
import { healthOf, runsAsDesired } from "../../model/vms/health.ts";
import type { VmRecord } from "../../model/records.ts";
import type { MachineState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { strayReport } from "./vm-report.ts";

/**
 * Decides a health report. It changes neither the requested nor the observed state. A repeated result changes nothing.
 */
export function decideHealth(state: MachineState, report: HealthReport, index: number): Decision {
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
