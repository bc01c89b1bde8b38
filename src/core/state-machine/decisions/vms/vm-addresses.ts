/** Network addresses of VMs: reports about those of a guest, and addresses that only one VM on a bridge may have. */

import { present } from "../../../../base/assert.ts";
import type { AddressReport } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused } from "../../model/decision.ts";
import { runsAsDesired } from "../../model/vms/health.ts";
import { levelOf, networkLevel } from "../../model/level.ts";
import type { VmRecord, VmSpec } from "../../model/records.ts";
import { connectionsFor } from "../../model/networks/vm-network.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { strayReport } from "./vm-report.ts";
import { portNic } from "../../model/networks/nic.ts";
import { everyNode, portText, takenPort } from "../../state/ports.ts";

/** Decides a report of addresses. Only those of a running VM are accepted. */
export function decideAddresses(state: ReplicatedState, report: AddressReport, index: number): Decision {
  const vm = state.vms.get(report.name);
  if (vm === undefined) return noSuchVm(report.name);
  const stray = strayReport(vm, report);
  if (stray !== null) return stray;
  if (!runsAsDesired(vm)) return refuse("WRONG_STATE", "vm-without-addresses", report.name, vm.observed, vm.desired);
  const { generation, addresses: found } = report;
  if (vm.addresses?.generation === generation && vm.addresses.found.join() === found.join())
    return accept(answerFor(vm, false));
  const record: VmRecord = { ...vm, addresses: { generation, found: [...found] }, changedIndex: index };
  return accept(answerFor(record, true), { table: "vm", key: report.name, record });
}

/** Refuses a VM whose address or MAC address another VM on the same link has, whether that one runs or not. */
export function connectionTaken(state: ReplicatedState, spec: VmSpec, uuid: string): Refused | null {
  if (levelOf(state) < networkLevel) return null;
  for (const { key, nic, address } of connectionsFor(spec, uuid)) {
    const [other] = [...(state.connected.get(key) ?? [])].filter((name) => name !== spec.name).sort();
    if (other === undefined) continue;
    const { spec: taken } = present(state.vms.get(other), "a name of a view has a record");
    return nic.bridge === undefined
      ? refuse("ALREADY_EXISTS", "address-in-network-taken", spec.name, address, taken.name, nic.network ?? "")
      : refuse("ALREADY_EXISTS", "address-taken", spec.name, address, taken.name, nic.bridge);
  }
  return null;
}

/** Refuses a VM in a private network if another VM has one of its ports on any node. */
export function clusterPortTaken(state: ReplicatedState, spec: VmSpec): Refused | null {
  if (portNic(spec) === undefined || spec.publish === undefined) return null;
  const taken = takenPort(state, [everyNode, ...state.workers.keys()], spec);
  return taken && refuse("ALREADY_EXISTS", "port-in-cluster-taken", spec.name, portText(taken.port), taken.vm);
}
