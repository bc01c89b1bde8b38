/** Applies the tables of troubles to the replicated state and to the reports of the members. */

import { kindOf } from "../../../base/workload-name.ts";
import { isExpired } from "../../../machine/decisions/failover/lease.ts";
import type { NodeId, VmRecord } from "../../../machine/model/records.ts";
import { type NodeFacts, nodeTroubles } from "../../../machine/model/troubles/node-troubles.ts";
import type { Trouble } from "../../../machine/model/troubles/trouble.ts";
import { listVms, workerName } from "../../../machine/state/query.ts";
import type { MachineState } from "../../../machine/state/state.ts";
import { members } from "../../../raft/configuration.ts";
import { committedConfiguration } from "../../../raft/state.ts";
import type { TroubleSurvey } from "../../../worker/duties/trouble-problems.ts";
import { troublesOfVm } from "../views.ts";
import { type HealthParts, silenceBy } from "../workers/worker-health.ts";
import type { MemberReports } from "./member-reports.ts";

export interface TroubleParts extends Pick<HealthParts, "groupMember" | "health"> {
  readonly reports: Pick<MemberReports, "knownGuests" | "knownOffsets" | "hasReport">;
}

/** `known`: what the caller knows beyond the replicated state. */
export function troublesOfNode(machine: MachineState, node: NodeId, known: NodeFacts): readonly Trouble[] {
  // The last report of a failed worker says nothing about the present.
  const pools = isExpired(machine, node) ? [] : machine.workers.get(node)?.pools;
  return nodeTroubles({ pools, ...known });
}

/** Returns the troubles of all VMs, services and members. Valid only on the leader. */
export function surveyTroubles({ groupMember, health, reports }: TroubleParts): TroubleSurvey {
  const { machine, raft } = groupMember;
  const guestOf = reports.knownGuests();
  const offsets = reports.knownOffsets();
  const silenceOf = silenceBy(groupMember, health);
  const ofVm = (vm: VmRecord) => ({
    id: vm.uuid,
    name: vm.spec.name,
    isKnown: vm.desired === "stopped" || reports.hasReport(vm.owner),
    troubles: troublesOfVm(machine, vm, workerName(machine, vm.owner), {
      ...guestOf(vm.owner, vm.uuid),
      ...silenceOf(vm.owner),
    }),
  });
  return {
    vms: listVms(machine)
      .filter(({ spec }) => kindOf(spec.name) !== "task")
      .map(ofVm),
    nodes: members(committedConfiguration(raft).configuration).map(({ id, name }) => ({
      id,
      name,
      isKnown: reports.hasReport(id),
      troubles: troublesOfNode(machine, id, {
        health: machine.workers.has(id) ? health(id).health : undefined,
        suspendsFailovers: health(id).suspendsFailovers,
        clockOffsetMs: offsets.get(id),
      }),
    })),
  };
}
