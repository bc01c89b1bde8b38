/**
 * Records which worker a VM has left during a drain, and whether it should return there (row W12). The owner of the VM
 * moves it back, or reports why it cannot (`core/worker/departures.ts`).
 */

import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import { type Drain, drainOf, type ReturnRefusal } from "../../model/placement/drain-record.ts";
import { levelOf, maintenanceLevel } from "../../model/level.ts";
import type { NodeId, VmRecord, WorkerRecord } from "../../model/records.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";

/** Returns the worker as draining. A drain that is active, or whose VMs have not all returned, is continued. */
export function withDrain(worker: WorkerRecord, how: Pick<Drain, "by" | "fallback">, index: number): WorkerRecord {
  const former = worker.drain?.returnIndex === undefined ? drainOf(worker) : worker.drain;
  return { ...worker, admin: "draining", drain: { sinceIndex: former?.sinceIndex ?? index, ...how } };
}

/** Returns the worker as active, with a request that the VMs of its last drain return. */
export function withReturn(worker: WorkerRecord, index: number): WorkerRecord {
  const { drain } = worker;
  return { ...worker, admin: "active", ...(drain === undefined ? {} : { drain: { ...drain, returnIndex: index } }) };
}

/** Returns the worker that the VM has left in the last drain of that worker. */
export function originOf(state: ReplicatedState, { origin, desired }: VmRecord): WorkerRecord | undefined {
  if (origin === undefined || desired === "deleted" || state.former.has(origin.node)) return undefined;
  const worker = state.workers.get(origin.node);
  return worker?.drain?.sinceIndex === origin.drain ? worker : undefined;
}

/** Returns whether the VM's original worker has requested its return, and the present owner has not given up. */
export function isReturning(state: ReplicatedState, vm: VmRecord): boolean {
  const asked = originOf(state, vm)?.drain?.returnIndex;
  return asked !== undefined && asked !== vm.origin?.stays?.returnIndex;
}

/** Returns the workloads that have left `node` in its last drain and are not back, by name. */
export function awayFrom(state: ReplicatedState, node: NodeId): readonly VmRecord[] {
  const vms = [...state.displaced].flatMap((name) => state.vms.get(name) ?? []);
  return vms.filter((vm) => originOf(state, vm)?.node === node).sort((a, b) => (a.spec.name < b.spec.name ? -1 : 1));
}

/** Updates the origin of each VM that gets another owner by this decision. */
export function withOrigins(state: ReplicatedState, decision: Decision): Decision {
  if (!decision.accepted || levelOf(state) < maintenanceLevel) return decision;
  const writes = decision.writes.map((write): Write => {
    if (write.table !== "vm" || write.record === null) return write;
    const before = state.vms.get(write.key);
    if (before === undefined || before.owner === write.record.owner || isTask(before)) return write;
    const { origin: _, ...moved } = write.record;
    const origin = originAfterMove(state, before, moved.owner);
    return { ...write, record: origin === undefined ? moved : { ...moved, origin } };
  });
  return { ...decision, writes };
}

/** A VM that is drained twice keeps its first origin. A VM that leaves an active worker has none. */
function originAfterMove(state: ReplicatedState, vm: VmRecord, to: NodeId): VmRecord["origin"] {
  const drain = drainOf(state.workers.get(vm.owner));
  if (drain === undefined) return undefined;
  const isAwaited = drainOf(originOf(state, vm)) !== undefined || isReturning(state, vm);
  if (!isAwaited) return { node: vm.owner, drain: drain.sinceIndex };
  return vm.origin?.node === to ? undefined : vm.origin;
}

/** Decides that a VM stays where it is. Another request for the return tries again. */
export function decideReturnRefusal(state: ReplicatedState, { name, uuid, node, reason }: ReturnRefusal): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, uuid);
  if (vm.owner !== node) return refuse("CONFLICT", "report-owner-differs", name, vm.owner, node);
  const worker = originOf(state, vm);
  const returnIndex = worker?.drain?.returnIndex;
  if (vm.origin === undefined || worker === undefined || returnIndex === undefined || !isReturning(state, vm))
    return accept(answerFor(vm, false));
  const record: VmRecord = { ...vm, origin: { ...vm.origin, stays: { returnIndex, reason } } };
  const event = recordVmEvent(state, vm, "not-returned", phrase("not-returned", worker.name, reason));
  return accept(answerFor(vm, true), { table: "vm", key: name, record }, event);
}
