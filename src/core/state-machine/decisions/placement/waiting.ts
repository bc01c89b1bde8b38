/**
 * VMs that wait for capacity. They should run, but have no reservation and are not started. VMs of higher priority are
 * served first, then those that have waited longest. If VMs are being preempted for one of them, the free capacity on
 * that worker is kept for it.
 */

import type { VmCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision } from "../../model/decision.ts";
import { isPinned } from "../../model/vms/pinning.ts";
import { hasRun, mayHaveData } from "../disks/local-volume.ts";
import { priorityOf, victimsLeft } from "./preemption.ts";
import type { VmRecord } from "../../model/records.ts";
import { placeNew, type Placed } from "./placement.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";

type Of<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/**
 * Places a waiting VM on the worker where it waits, or on any other if that is impossible. If the user named the worker
 * and VMs are preempted there, or if the VM is pinned to it, only this worker is considered.
 */
function placeWaiting(state: ReplicatedState, vm: VmRecord): Placed {
  const { spec, owner, placement } = vm;
  const there = placeNew(state, spec, owner);
  if (placement.strategy === "manual" && placement.preempts !== undefined) return there;
  if (isPinned(vm) && hasRun(vm)) return there;
  if (!isRefusal(there)) return { ...there, placement: { ...there.placement, strategy: placement.strategy } };
  return placeNew(state, spec);
}

/** Decides that a waiting VM gets its reservation. The capacity is checked as for any other VM. */
export function decideAdmit(
  state: ReplicatedState,
  { name, uuid, generation }: Of<"vm-admit">,
  index: number,
): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid || vm.generation !== generation)
    return refuse("CONFLICT", "vm-generation-differs", name, vm.uuid, vm.generation);
  if (vm.waiting === undefined) return refuse("WRONG_STATE", "vm-not-waiting", name);
  const placed = placeWaiting(state, vm);
  if (isRefusal(placed)) return placed;
  const { waiting: _, ...kept } = vm;
  const { preempts } = vm.placement;
  const placement =
    preempts === undefined || placed.placement.node !== vm.owner ? placed.placement : { ...placed.placement, preempts };
  const record: VmRecord = {
    ...kept,
    owner: placement.node,
    placement,
    generation: generation + 1,
    observed: "pending",
    failure: null,
    changedIndex: index,
  };
  return accept(answerFor(record, true), { table: "vm", key: name, record }, ...placed.writes);
}

/** Returns the commands that the leader must propose for waiting VMs. Each may be repeated. */
export function pendingAdmissions(state: ReplicatedState): readonly (Of<"vm-preempt"> | Of<"vm-admit">)[] {
  if (state.queued.size === 0) return [];
  const steps: (Of<"vm-preempt"> | Of<"vm-admit">)[] = [];
  for (const vm of inQueueOrder(state)) {
    const by = vm.spec.name;
    for (const { spec, uuid, generation } of victimsLeft(state, vm))
      steps.push({ kind: "vm-preempt", name: spec.name, uuid, generation, by });
    const place = mayHaveData(vm) ? placeNew(state, vm.spec, vm.owner) : placeWaiting(state, vm);
    if (!isRefusal(place)) steps.push({ kind: "vm-admit", name: by, uuid: vm.uuid, generation: vm.generation });
  }
  return steps;
}

function inQueueOrder(state: ReplicatedState): readonly VmRecord[] {
  const waiting = [...state.queued].sort().map((name) => state.vms.get(name) as VmRecord);
  const since = (vm: VmRecord): number => vm.waiting?.sinceIndex ?? 0;
  return waiting.sort((one, other) => priorityOf(other.spec) - priorityOf(one.spec) || since(one) - since(other));
}
