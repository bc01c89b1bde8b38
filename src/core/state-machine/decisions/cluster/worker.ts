/** Decisions about workers. Only a node that was registered through the log gets VMs (row P8). */

import { unreachable } from "../../../../base/assert.ts";
import type { WorkerAnswered, WorkerCommand } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import { listed } from "../../model/placement/placement-policy.ts";
import { type AdminCommand, isEmptied } from "../../model/placement/drain-record.ts";
import { levelOf, maintenanceLevel } from "../../model/level.ts";
import { copyOfQemu, isSameQemu } from "../../model/vms/qemu-record.ts";
import { listCopies, listVms } from "../../state/query.ts";
import type { NodeId, WorkerRecord } from "../../model/records.ts";
import { runningRound } from "../../model/cluster/round-record.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { isOver } from "../../model/vms/task-state.ts";
import { holders } from "../../state/views.ts";
import { kindOf, type WorkloadKind } from "../../../../base/workload-name.ts";
import { copyKey } from "../../model/disks/volume-record.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { copyOfOverlay, isSameBridgeAddresses, isSameOverlay } from "../../model/networks/network-record.ts";
import { copyOfSnapshots, isSameSnapshots, type WorkerSnapshots } from "../../model/disks/snapshot-record.ts";
import { copyRefusal } from "../disks/copy-guard.ts";
import { withDrain, withReturn } from "../migrations/origin.ts";
import { isSamePools, poolFields } from "../../model/disks/pool-record.ts";
import { storedWrites } from "../disks/pool-rules.ts";

export function decideWorker(state: ReplicatedState, command: WorkerCommand, index: number): Decision {
  switch (command.kind) {
    case "worker-register":
      return decideRegister(state, command, index);
    case "worker-report":
      return decideReport(state, command);
    case "worker-admin":
      return decideAdmin(state, command, index);
    case "worker-remove":
      return decideRemove(state, command.node);
    case "worker-leave":
      return decideLeave(state, command.nodes);
    default:
      return unreachable(command);
  }
}

/**
 * Decides a registration. A repeated one updates name, capacity, drivers, labels and bridges, and keeps the rest. A
 * capacity below the present usage is accepted, because it is correct; the worker then gets no more VMs.
 */
function decideRegister(
  state: ReplicatedState,
  command: Extract<WorkerCommand, { kind: "worker-register" }>,
  index: number,
): Decision {
  const { node, name, cpus, memoryMib, diskMib, drivers } = command;
  const before = state.workers.get(node);
  const labels = command.labels ?? before?.labels;
  const qemu = drivers.includes("qemu") ? (command.qemu ?? before?.qemu) : undefined;
  for (const other of state.workers.keys()) {
    if (other !== node && state.workers.get(other)?.name === name) {
      return refuse("ALREADY_EXISTS", "worker-name-taken", other, name);
    }
  }
  const record: WorkerRecord = {
    node,
    name,
    admin: before?.admin ?? "active",
    cpus,
    memoryMib,
    diskMib,
    drivers: [...drivers].sort(),
    ...listed("labels", labels),
    ...listed("bridges", command.bridges),
    ...(qemu === undefined ? {} : { qemu: copyOfQemu(qemu) }),
    registeredIndex: before?.registeredIndex ?? index,
    ...overlayFields(state, before, command.overlay),
    ...snapshotFields(before?.snapshots),
    ...bridgeAddressFields(before?.bridgeAddresses),
    ...poolFields(before?.pools),
    ...(before?.drain === undefined ? {} : { drain: before.drain }),
  };
  if (before !== undefined && isSame(before, record)) return accept({ changed: false } satisfies WorkerAnswered);
  return accept({ changed: true } satisfies WorkerAnswered, { table: "worker", key: node, record });
}

/** Decides what a worker says about its machine. Unlike a registration, it changes nothing that an operator has set. */
function decideReport(
  state: ReplicatedState,
  {
    node,
    qemu,
    overlay,
    snapshots,
    bridgeAddresses,
    pools,
    stored = [],
  }: Extract<WorkerCommand, { kind: "worker-report" }>,
): Decision {
  const worker = state.workers.get(node);
  if (worker === undefined) return refuse("NOT_FOUND", "worker-missing", node);
  const { snapshots: former, bridgeAddresses: formerAddresses, pools: formerPools, ...rest } = worker;
  const record: WorkerRecord = {
    ...rest,
    ...(qemu === undefined ? {} : { qemu: copyOfQemu(qemu) }),
    ...overlayFields(state, worker, overlay),
    ...snapshotFields(snapshots ?? former),
    ...bridgeAddressFields(bridgeAddresses ?? formerAddresses),
    ...poolFields(pools ?? formerPools),
  };
  const own: readonly Write[] = isSame(worker, record) ? [] : [{ table: "worker", key: node, record }];
  const writes = [...own, ...storedWrites(state, node, stored)];
  return accept({ changed: writes.length > 0 } satisfies WorkerAnswered, ...writes);
}

/** A worker gets its number with its first report, so it does not matter at which level it was registered. */
function overlayFields(
  state: ReplicatedState,
  before: WorkerRecord | undefined,
  overlay = before?.overlay,
): Pick<WorkerRecord, "overlay" | "number"> {
  return overlay === undefined ? {} : { overlay: copyOfOverlay(overlay), number: before?.number ?? freeNumber(state) };
}

function snapshotFields(snapshots: WorkerSnapshots | undefined): Pick<WorkerRecord, "snapshots"> {
  return snapshots === undefined || snapshots.count === 0 ? {} : { snapshots: copyOfSnapshots(snapshots) };
}

/** Rows are compared byte by byte, so the fields have a fixed order. */
function bridgeAddressFields(all: WorkerRecord["bridgeAddresses"] = []): Pick<WorkerRecord, "bridgeAddresses"> {
  return all.length === 0 ? {} : { bridgeAddresses: all.map(({ bridge, address }) => ({ bridge, address })) };
}

function freeNumber({ workers }: ReplicatedState): number {
  const taken = new Set(workers.keys().map((node) => workers.get(node)?.number));
  let number = 1;
  while (taken.has(number)) number += 1;
  return number;
}

/** Decides whether a worker accepts VMs, is being drained, or is drained. */
function decideAdmin(state: ReplicatedState, command: AdminCommand, index: number): Decision {
  const { node, admin } = command;
  const worker = state.workers.get(node);
  if (worker === undefined) return refuse("NOT_FOUND", "worker-missing", node);
  if (admin === "drained" && worker.admin !== "drained") {
    const vms = state.usage.get(node)?.vms ?? 0;
    if (worker.admin !== "draining") return refuse("WRONG_STATE", "worker-not-draining", worker.name);
    if (vms > 0) return refuse("WRONG_STATE", "worker-not-drained", worker.name, remainingWorkloads(state, node));
  }
  const needed = admin === "draining" && worker.admin === "active" ? copyRefusal(state, { kind: "drain", node }) : null;
  if (needed !== null) return needed;
  const slot = runningRound(state)?.turn;
  if (admin === "active" && slot?.node === node && slot.step !== "return")
    return refuse("CONFLICT", "worker-in-round", worker.name);
  const record = administered(state, worker, command, index);
  if (record.admin === worker.admin && JSON.stringify(record.drain) === JSON.stringify(worker.drain))
    return accept({ changed: false } satisfies WorkerAnswered);
  return accept({ changed: true } satisfies WorkerAnswered, { table: "worker", key: node, record });
}

function administered(
  state: ReplicatedState,
  worker: WorkerRecord,
  command: AdminCommand,
  index: number,
): WorkerRecord {
  const { admin, live, returns } = command;
  if (admin === "active" && returns === true) return withReturn(worker, index);
  if (admin !== "draining") return { ...worker, admin };
  if (worker.admin === "drained" && isEmptied(worker)) return worker;
  if (levelOf(state) < maintenanceLevel) return { ...worker, admin };
  return withDrain(worker, { by: "operator", ...(live && { fallback: "restart" }) }, index);
}

/** Decides the removal of a worker. It is refused while the worker has VMs. */
function decideRemove(state: ReplicatedState, node: string): Decision {
  const worker = state.workers.get(node);
  if (worker === undefined) return refuse("NOT_FOUND", "worker-missing", node);
  const vms = state.usage.get(node)?.vms ?? 0;
  if (vms > 0) {
    return refuse("WRONG_STATE", "worker-in-use", worker.name, node, remainingWorkloads(state, node));
  }
  const needed = copyRefusal(state, { kind: "remove", node });
  if (needed !== null) return needed;
  // Delete the records of the node's copies of volumes: only a worker can use or delete such copies.
  const copies = listCopies(state).filter((copy) => copy.node === node);
  const writes = copies.map(({ uuid }): Write => ({ table: "copy", key: copyKey(uuid, node), record: null }));
  return accept({ changed: true } satisfies WorkerAnswered, { table: "worker", key: node, record: null }, ...writes);
}

function decideLeave(state: ReplicatedState, nodes: readonly NodeId[]): Decision {
  const [needed] = nodes.flatMap((node) => copyRefusal(state, { kind: "remove", node, others: nodes }) ?? []);
  return needed ?? accept({ changed: false } satisfies WorkerAnswered);
}

function isSame(one: WorkerRecord, other: WorkerRecord): boolean {
  return (
    one.name === other.name &&
    one.cpus === other.cpus &&
    one.memoryMib === other.memoryMib &&
    one.diskMib === other.diskMib &&
    one.drivers.join() === other.drivers.join() &&
    one.labels?.join() === other.labels?.join() &&
    one.bridges?.join() === other.bridges?.join() &&
    isSameOverlay(one.overlay, other.overlay) &&
    isSameBridgeAddresses(one.bridgeAddresses, other.bridgeAddresses) &&
    isSameSnapshots(one.snapshots, other.snapshots) &&
    isSamePools(one.pools, other.pools) &&
    isSameQemu(one.qemu, other.qemu)
  );
}

/** Returns which workloads must leave a worker first, such as `2 VMs, 1 service`. */
export function remainingWorkloads(state: ReplicatedState, node: NodeId): Phrase {
  const counts = new Map<WorkloadKind, number>([
    ["vm", 0],
    ["service", 0],
    ["task", 0],
  ]);
  // At level 1, VMs that are migrating to the worker are not counted.
  const vms = levelOf(state) === 1 ? listVms(state, node) : listVms(state).filter((vm) => holders(vm).includes(node));
  for (const vm of vms.filter((one) => !isOver(one)))
    counts.set(kindOf(vm.spec.name), (counts.get(kindOf(vm.spec.name)) ?? 0) + 1);
  return phrase(
    "workload-counts",
    ...[...counts].filter(([, count]) => count > 0).map(([kind, count]) => phrase("workload-count", kind, count)),
  );
}
