/** Decisions about steady reports, which reset the counter of restarts of a VM. */

import type { SteadyReport } from "../../model/commands.ts";
import { accept, refuse, type Decision } from "../../model/decision.ts";
import type { VmRecord } from "../../model/records.ts";
import { steadyAfterMs } from "../../model/vms/restart-policy.ts";
import type { MachineState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { strayReport } from "./vm-report.ts";

/** Decides a steady report. Only the owner knows how long the VM has run, so its report is trusted. */
export function decideSteady(state: MachineState, report: SteadyReport, index: number): Decision {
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
