/** Dry runs of drains and of a balance, and the view of a drain. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { kindOf, shortName } from "../../../base/workload-name.ts";
import { type MemoryUse, planBalance } from "../../../core/state-machine/decisions/placement/balance.ts";
import type { Planning, WorkloadPlan } from "../../../core/state-machine/decisions/migrations/drain-plan.ts";
import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import { awayFrom, isReturning } from "../../../core/state-machine/decisions/migrations/origin.ts";
import type { Guest } from "../../../core/state-machine/decisions/migrations/planned-move.ts";
import type { NodeId, VmRecord, WorkerRecord } from "../../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { BalancePlanResponse, DrainView, MovePlanResponse } from "../../../transport/messages.generated.ts";
import { guestField } from "../vms/guest-machine.ts";

export type PlanParts = Parameters<typeof guestField>[0];

/** A move of a drain, or the outcome of a failover. */
type ShownPlan = Pick<WorkloadPlan, "vm" | "to" | "reason" | "waits"> & { readonly action: string };

const listedMoves = 1_000;
const listedStaying = 20;
const defaultMoves = 10;
/** So many workloads are planned in one turn of the event loop (row U4). */
const partLength = 50;

/** Runs a planning, and asks the owners of its VMs about their guests. */
export async function planned<Result>(parts: PlanParts, planning: Planning<Result>): Promise<Result> {
  const guests = new Map<string, Guest>();
  const silent = new Set<NodeId>();
  const guestOf = async ({ uuid, owner, spec, observed }: VmRecord): Promise<Guest> => {
    if (guests.has(uuid)) return guests.get(uuid);
    if (silent.has(owner) || isExpired(parts.groupMember.state, owner)) return null;
    const { guest } = await guestField(parts, spec.name);
    // Each further question to a worker that does not answer would take seconds.
    if (guest === null && spec.driver === "qemu" && observed === "running") silent.add(owner);
    guests.set(uuid, guest);
    return guest;
  };
  let step = planning.next();
  for (let count = 1; step.done !== true; count++) {
    if (count % partLength === 0) await nextTurn();
    step = planning.next(await guestOf(step.value));
  }
  return step.value;
}

/** Sorts the most disruptive actions first, so that a truncated list still shows them. */
export function movePlanView(state: ReplicatedState, plans: readonly ShownPlan[]): MovePlanResponse {
  const order = ["blocked", "down", "shutdown", "restart", "live", "offline", "stay"];
  const sorted = [...plans].sort((one, other) => order.indexOf(one.action) - order.indexOf(other.action));
  const moves = sorted.slice(0, listedMoves).map((plan) => moveView(state, plan));
  return { moves, omitted: plans.length - moves.length };
}

function moveView(state: ReplicatedState, { vm, action, to = "", reason, waits = "" }: ShownPlan) {
  const nameOf = (node: NodeId): string => state.workers.get(node)?.name ?? node;
  const { name, memoryMib } = vm.spec;
  const workload = { kind: kindOf(name), name: shortName(name), memoryMib };
  return { ...workload, action, from: nameOf(vm.owner), to: nameOf(to), reason: reason.slice(0, 1_000), waits };
}

export async function balanceView(parts: PlanParts, mostMoves: number): Promise<BalancePlanResponse> {
  const { state } = parts.groupMember;
  const limit = Math.min(listedMoves, mostMoves || defaultMoves);
  const { moves, before, after, isEven } = await planned(parts, planBalance(state, limit));
  const useView = ({ worker: { node, name, memoryMib }, usedMib }: MemoryUse) => {
    const usedAfterMib = after.find(({ worker }) => worker.node === node)?.usedMib ?? usedMib;
    return { name, memoryMib, usedMib, usedAfterMib };
  };
  return { moves: moves.map((move) => moveView(state, move)), workers: before.map(useView), isEven };
}

export function drainView(state: ReplicatedState, { node, drain }: WorkerRecord): DrainView | null {
  if (drain === undefined) return null;
  const away = awayFrom(state, node);
  const staying = drain.returnIndex === undefined ? [] : away.filter((vm) => !isReturning(state, vm));
  return {
    by: drain.by,
    live: drain.fallback !== undefined,
    away: away.length,
    returning: drain.returnIndex === undefined ? 0 : away.length - staying.length,
    notReturned: staying.slice(0, listedStaying).map(({ spec: { name }, origin }) => ({
      kind: kindOf(name),
      name: shortName(name),
      reason: origin?.stays?.reason ?? "",
    })),
  };
}
