/** A cluster of three workers, as the server of the page knows it. */

import { findingsBy, troublesFrom } from "../../../src/core/state-machine/model/troubles/trouble.ts";
import { vmTroubleTable } from "../../../src/core/state-machine/model/troubles/vm-troubles.ts";
import {
  type ClusterEvent,
  type NodeStatusResponse,
  readClusterEvent,
  readNodeStatusResponse,
  readTraceCheck,
  readVmView,
  readWorkerView,
  type TraceCheck,
  type VmView,
} from "../../../src/transport/messages.generated.ts";
import { decode } from "../../../src/transport/wire.ts";
import type { ClusterState } from "../../../src/web/views/cluster-state.ts";
import { Workloads } from "../../../src/web/views/workloads.ts";

const nothing = Buffer.alloc(0);
export const nodes = ["n1", "n2", "n3"];
export const settings = { isReadOnly: false, context: null, commandFlags: [] };

export function vmOf(name: string, fields: Partial<VmView> = {}, details = {}): VmView {
  const usual = { ownerId: "n1", ownerName: "n1", desired: "running", observed: "running", cpus: 1, memoryMib: 1024 };
  return withTroubles({ ...decode(readVmView, nothing), name, ...usual, details: JSON.stringify(details), ...fields });
}

/** Unless the view has troubles, adds those that a daemon finds in its state and details. */
export function withTroubles(vm: VmView): VmView {
  const { troubles = [], observed, desired, failure, failurePhrase, details } = vm;
  const facts = { ...JSON.parse(details || "{}"), observed, desired, failure, failurePhrase };
  const found = troublesFrom(vmTroubleTable, findingsBy(vmTroubleTable, facts));
  return troubles.length > 0 ? vm : { ...vm, troubles: found as VmView["troubles"] };
}

export const eventOf = (fields: Partial<ClusterEvent>): ClusterEvent => ({
  ...decode(readClusterEvent, nothing),
  ...fields,
});

export function stateOf(
  vms: readonly VmView[],
  more: Partial<ClusterState> = {},
  check: Partial<TraceCheck> | null = null,
): ClusterState {
  const members = nodes.map((id) => ({ id, name: id, role: "voter" }));
  const following = { ...decode(readTraceCheck, nothing), state: "following", lines: 9 };
  const own = {
    ...decode(readNodeStatusResponse, nothing),
    nodeId: "n1",
    name: "n1",
    groups: [{ leaderId: "n1", members }],
    traceCheck: check && { ...following, ...check },
  } as unknown as NodeStatusResponse;
  const workloads = { vm: new Workloads("vm"), service: new Workloads("service"), task: new Workloads("task") };
  for (const vm of vms) workloads.vm.set(vm);
  const room = { cpus: 8, freeCpus: 4, memoryMib: 8192, freeMemoryMib: 4096, admin: "active", health: "healthy" };
  return {
    own,
    workloads,
    statuses: new Map([["n1", own]]),
    silentSinceMs: new Map(),
    events: [],
    workers: nodes.map((name) => ({ ...decode(readWorkerView, nothing), ...room, nodeId: name, name })),
    isCheckOn: false,
    isRead: true,
    lacksLeader: false,
    lost: null,
    ...more,
  };
}
