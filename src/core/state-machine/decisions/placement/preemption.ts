/**
 * Preemption by priority (row W2). If there is no capacity for a VM that may preempt, it is placed on a worker where
 * VMs of lower priority can be stopped, and waits there. The leader has these VMs stopped one by one, each by its own
 * entry. Their capacity stays reserved until the worker has reported their end; only then does the waiting VM get it.
 * The preempted VMs go to another worker, or wait for capacity themselves.
 */

import type { VmCommand } from "../../model/commands.ts";
import { accept, refuse, type Decision } from "../../model/decision.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { NodeId, Placement, Victim, VmRecord, VmSpec } from "../../model/records.ts";
import { freeOn, weighForPreemption } from "./placement.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import { phrase } from "../../texts/wording.ts";
import { withoutGrace } from "../../model/vms/stop-timeout.ts";

interface Candidate extends Victim {
  readonly cpus: number;
  readonly memoryMib: number;
}

type Need = Pick<Candidate, "cpus" | "memoryMib">;

export function priorityOf(spec: VmSpec): number {
  return spec.priority ?? 0;
}

/**
 * Returns the placement of a VM that preempts others, or null if no worker is suitable. Chooses the worker where the
 * highest priority among the preempted VMs is lowest, then where they are fewest, then where they use least memory.
 */
export function placeByPreemption(state: ReplicatedState, spec: VmSpec, node?: NodeId): Placement | null {
  if (spec.preempt !== true) return null;
  let best: { readonly cost: readonly number[]; readonly placement: Placement } | null = null;
  const { open, rejected } = weighForPreemption(state, spec, node);
  for (const worker of open) {
    const victims = victimsOn(state, spec, worker.node);
    if (victims === null) continue;
    const cost = [Math.max(...victims.map(({ priority }) => priority)), victims.length, sum(victims).memoryMib];
    if (best !== null && !isLess(cost, best.cost)) continue;
    const score = freeOn(state, worker, spec.name).memoryMib + sum(victims).memoryMib - spec.memoryMib;
    const strategy = node === undefined ? (spec.place?.strategy ?? "most-available") : "manual";
    best = {
      cost,
      placement: {
        strategy,
        node: worker.node,
        score,
        rejected,
        preempts: victims.map(({ vm, uuid, priority }) => ({ vm, uuid, priority })),
      },
    };
  }
  return best?.placement ?? null;
}

/**
 * Returns the VMs that must be preempted on `node`, or null if that would not be enough. Uses the lowest priorities
 * that are sufficient, and among these as few VMs as it can find.
 */
function victimsOn(state: ReplicatedState, spec: VmSpec, node: NodeId): readonly Candidate[] | null {
  const worker = state.workers.get(node);
  if (worker === undefined) return null;
  const free = freeOn(state, worker, spec.name);
  const lacks: Need = {
    cpus: Math.max(0, spec.cpus - free.cpus),
    memoryMib: Math.max(0, spec.memoryMib - free.memoryMib),
  };
  const lower = candidatesOn(state, node).filter(({ priority }) => priority < priorityOf(spec));
  for (const most of [...new Set(lower.map(({ priority }) => priority))].sort((one, other) => one - other)) {
    const may = lower.filter(({ priority }) => priority <= most);
    if (isEnough(may, lacks)) return fewestVictims(may, lacks);
  }
  return null;
}

/**
 * Returns the VMs on `node` that can be preempted: those with a reservation that should run. A paused VM would lose its
 * memory and a task its work. A VM that is being stopped will free its capacity anyway.
 */
function candidatesOn(state: ReplicatedState, node: NodeId): readonly Candidate[] {
  const candidates: Candidate[] = [];
  for (const name of state.reservations.keys()) {
    const reservation = state.reservations.get(name);
    const vm = state.vms.get(name);
    if (reservation?.node !== node || vm?.desired !== "running" || isTask(vm)) continue;
    const { uuid, cpus, memoryMib } = reservation;
    candidates.push({ vm: reservation.vm, uuid, priority: priorityOf(vm.spec), cpus, memoryMib });
  }
  return candidates;
}

/**
 * Returns one VM if one is sufficient. Otherwise adds the largest ones first, then removes those that are not needed.
 * The result is deterministic, because names decide between equal VMs.
 */
function fewestVictims(may: readonly Candidate[], lacks: Need): readonly Candidate[] {
  const byCost = [...may].sort(
    (one, other) =>
      one.priority - other.priority ||
      one.memoryMib - other.memoryMib ||
      one.cpus - other.cpus ||
      (one.vm < other.vm ? -1 : 1),
  );
  const single = byCost.find((candidate) => isEnough([candidate], lacks));
  if (single !== undefined) return [single];
  const share = ({ cpus, memoryMib }: Need): number =>
    Math.min(1, cpus / Math.max(1, lacks.cpus)) + Math.min(1, memoryMib / Math.max(1, lacks.memoryMib));
  const chosen: Candidate[] = [];
  for (const candidate of [...byCost].sort((one, other) => share(other) - share(one))) {
    if (isEnough(chosen, lacks)) break;
    chosen.push(candidate);
  }
  for (const candidate of [...chosen].sort((one, other) => other.priority - one.priority)) {
    const others = chosen.filter((one) => one !== candidate);
    if (isEnough(others, lacks)) chosen.splice(chosen.indexOf(candidate), 1);
  }
  return chosen;
}

function isEnough(candidates: readonly Need[], lacks: Need): boolean {
  const { cpus, memoryMib } = sum(candidates);
  return cpus >= lacks.cpus && memoryMib >= lacks.memoryMib;
}

function sum(candidates: readonly Need[]): Need {
  return candidates.reduce(
    (all, { cpus, memoryMib }) => ({ cpus: all.cpus + cpus, memoryMib: all.memoryMib + memoryMib }),
    { cpus: 0, memoryMib: 0 },
  );
}

function isLess(one: readonly number[], other: readonly number[]): boolean {
  for (const [index, value] of one.entries()) {
    if (value !== other[index]) return value < (other[index] ?? 0);
  }
  return false;
}

/** Returns the VMs that were chosen to be preempted for `vm` and still use capacity on its worker. */
export function victimsLeft(state: ReplicatedState, vm: VmRecord): readonly VmRecord[] {
  const left: VmRecord[] = [];
  for (const victim of vm.placement.preempts ?? []) {
    const record = state.vms.get(victim.vm);
    if (record?.uuid === victim.uuid && mustMakeWay(record, vm)) left.push(record);
  }
  return left;
}

function mustMakeWay(victim: VmRecord, vm: VmRecord): boolean {
  return (
    !isTask(victim) &&
    victim.owner === vm.owner &&
    victim.desired === "running" &&
    victim.waiting === undefined &&
    priorityOf(victim.spec) < priorityOf(vm.spec)
  );
}

/**
 * Decides the preemption of a VM: it is stopped on its worker, and moves after it has ended. Only a VM of higher
 * priority can preempt it.
 */
export function decidePreempt(
  state: ReplicatedState,
  command: Extract<VmCommand, { kind: "vm-preempt" }>,
  index: number,
): Decision {
  const { name, uuid, generation, by } = command;
  const vm = state.vms.get(name);
  const other = state.vms.get(by);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid || vm.generation !== generation)
    return refuse("CONFLICT", "vm-generation-differs", name, vm.uuid, vm.generation);
  const chosen = other?.placement.preempts?.some((victim) => victim.uuid === uuid) === true;
  if (other?.waiting === undefined || !chosen) return refuse("WRONG_STATE", "not-preempting", by, name);
  if (!mustMakeWay(vm, other)) return refuse("WRONG_STATE", "not-preemptible", name, by);
  const text = phrase("preempted", by, priorityOf(other.spec), priorityOf(vm.spec));
  const record: VmRecord = {
    ...withoutGrace(vm),
    migration: { to: null, restart: true, sinceIndex: index, preemptedBy: by },
    desired: "stopped",
    forceStop: false,
    generation: generation + 1,
    failure: text,
    changedIndex: index,
  };
  const event = recordVmEvent(state, vm, "preempted", text);
  return accept(answerFor(record, true), { table: "vm", key: name, record }, event);
}
