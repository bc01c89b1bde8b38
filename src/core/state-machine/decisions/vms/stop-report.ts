/** Records that an orderly stop had to kill its guest. The next stop that needs no kill clears the record. */

import { kindOf } from "../../../../base/workload-name.ts";
import { accept, type Decision, refuse } from "../../model/decision.ts";
import { levelOf, stopTimeoutLevel } from "../../model/level.ts";
import type { VmRecord } from "../../model/records.ts";
import type { StopReport } from "../../model/vms/stop-timeout.ts";
import { recordVmEvent } from "../../state/events.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";

/** Returns the report about an orderly stop, or null if there is nothing to record. */
export function stopReportOf(
  state: ReplicatedState,
  { uuid, owner }: Pick<VmRecord, "uuid" | "owner">,
  killedAfterMs: number | null,
): StopReport | null {
  const vm = getVmByUuid(state, uuid);
  if (vm?.owner !== owner || kindOf(vm.spec.name) !== "vm" || levelOf(state) < stopTimeoutLevel) return null;
  const report = { kind: "stop-report", name: vm.spec.name, uuid, node: owner } as const;
  if (killedAfterMs !== null) return { ...report, killedAfterMs: Math.round(killedAfterMs) };
  return vm.killed === undefined ? null : report;
}

/** `changedIndex` stays, because it tells whether the last report on the state of the VM is older than a lease. */
export function decideStopReport(state: ReplicatedState, report: StopReport, index: number): Decision {
  const { name, uuid, node, killedAfterMs: afterMs } = report;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, uuid);
  if (vm.owner !== node) return refuse("CONFLICT", "report-owner-differs", name, vm.owner, node);
  const { killed: _, ...kept } = vm;
  if (afterMs === undefined) return accept(answerFor(kept, true), { table: "vm", key: name, record: kept });
  const record: VmRecord = { ...kept, killed: { afterMs, index } };
  const event = recordVmEvent(state, vm, "killed", phrase("guest-killed", name, afterMs));
  return accept(answerFor(record, true), { table: "vm", key: name, record }, event);
}
