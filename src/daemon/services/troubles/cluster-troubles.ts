/** Applies the tables of troubles to the replicated state and to the reports of the members. */

import { kindOf } from "../../../base/workload-name.ts";
import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import { ownDetours } from "../../../core/state-machine/decisions/networks/data-address.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { type NodeFacts, nodeTroubleTable } from "../../../core/state-machine/model/troubles/node-troubles.ts";
import {
  type Finding,
  findingsBy,
  type Trouble,
  troublesFrom,
} from "../../../core/state-machine/model/troubles/trouble.ts";
import type { GuestFacts } from "../../../core/state-machine/model/troubles/vm-troubles.ts";
import { listVms, workerName } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { members } from "../../../core/raft/configuration.ts";
import { committedConfiguration } from "../../../core/raft/state.ts";
import type { TroubleSurvey } from "../../../core/worker/duties/trouble-problems.ts";
import { findingsOfVm, type Silence } from "../views.ts";
import { type HealthParts, silenceBy } from "../workers/worker-health.ts";
import type { MemberReports } from "../../membership/member-reports.ts";

export interface TroubleParts extends Pick<HealthParts, "groupMember" | "health"> {
  readonly reports: Pick<MemberReports, "knownGuests" | "knownOffsets" | "hasReport">;
}

/** `known`: what the caller knows beyond the replicated state. */
function findingsOfNode(state: ReplicatedState, node: NodeId, known: NodeFacts): readonly Finding[] {
  const worker = state.workers.get(node);
  const isLeaseExpired = worker !== undefined && isExpired(state, node);
  // The last report of a failed worker says nothing about the present.
  const pools = isLeaseExpired ? [] : worker?.pools;
  const data = isLeaseExpired ? undefined : state.dataAddresses.get(node);
  const unboundAddress = data?.isUnbound && data.address;
  const detours = data && ownDetours(state, node).map((peer) => workerName(state, peer));
  return findingsBy(nodeTroubleTable, { pools, isLeaseExpired, unboundAddress, detours, ...known });
}

export function troublesOfNode(state: ReplicatedState, node: NodeId, known: NodeFacts): readonly Trouble[] {
  return troublesFrom(nodeTroubleTable, findingsOfNode(state, node, known));
}

/** What the leader knows beyond the replicated state. */
export interface Knowledge {
  readonly members: readonly { readonly id: NodeId; readonly name: string }[];
  readonly hasReport: (node: NodeId) => boolean;
  readonly ofGuest: (vm: VmRecord) => GuestFacts & Silence;
  readonly ofNode: (node: NodeId) => NodeFacts;
}

export function surveyBy(state: ReplicatedState, { members, hasReport, ofGuest, ofNode }: Knowledge): TroubleSurvey {
  const ofVm = (vm: VmRecord) => ({
    id: vm.uuid,
    name: vm.spec.name,
    isKnown: vm.desired === "stopped" || hasReport(vm.owner),
    findings: findingsOfVm(state, vm, workerName(state, vm.owner), ofGuest(vm)),
  });
  return {
    vms: listVms(state)
      .filter(({ spec }) => kindOf(spec.name) !== "task")
      .map(ofVm),
    nodes: members.map(({ id, name }) => ({
      id,
      name,
      isKnown: hasReport(id),
      findings: findingsOfNode(state, id, ofNode(id)),
    })),
  };
}

/** Returns the troubles of all VMs, services and members. Valid only on the leader. */
export function surveyTroubles({ groupMember, health, reports }: TroubleParts): TroubleSurvey {
  const { state, raft } = groupMember;
  const guestOf = reports.knownGuests();
  const offsets = reports.knownOffsets();
  const silenceOf = silenceBy(groupMember, health);
  return surveyBy(state, {
    members: members(committedConfiguration(raft).configuration),
    hasReport: (node) => reports.hasReport(node),
    ofGuest: ({ owner, uuid }) => ({ ...guestOf(owner, uuid), ...silenceOf(owner) }),
    ofNode: (node) => ({
      health: state.workers.has(node) ? health(node).health : undefined,
      suspendsFailovers: health(node).suspendsFailovers,
      clockOffsetMs: offsets.get(node),
    }),
  });
}
