/**
 * Plans the live migrations that even out the share of memory that is reserved on the workers (row W13). Each step
 * takes the move that helps most, from the fullest worker that has one, so a few moves are enough.
 */

import type { NodeId, VmRecord, WorkerRecord } from "../../model/records.ts";
import { neededSize } from "../../model/vms/vm-size.ts";
import { Forecast } from "../../state/forecast.ts";
import { listVms } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { Affinity, acceptsVms } from "./affinity.ts";
import type { Planning, WorkloadPlan } from "../migrations/drain-plan.ts";
import { failoverRisk, needOf } from "./placement.ts";
import { planLive } from "../migrations/planned-move.ts";
import { Ranking } from "./strategy.ts";

export interface MemoryUse {
  readonly worker: WorkerRecord;
  readonly usedMib: number;
}

export interface BalancePlan {
  readonly moves: readonly WorkloadPlan[];
  readonly before: readonly MemoryUse[];
  readonly after: readonly MemoryUse[];
  readonly isEven: boolean;
}

/** Workers whose shares differ by no more than this count as even. */
const tolerance = 0.1;

const shareOf = ({ worker, usedMib }: MemoryUse): number => usedMib / worker.memoryMib;

export function* planBalance(real: ReplicatedState, mostMoves: number): Planning<BalancePlan> {
  const forecast = new Forecast(real);
  const { state } = forecast;
  const before = memoryUse(state);
  const running = [...real.active.values()].flatMap((names) => [...names].flatMap((name) => real.vms.get(name) ?? []));
  // Skip VMs with the strategy `bin-pack`, because balancing would undo their packing.
  const movable = new Set(running.filter((vm) => vm.spec.place?.strategy !== "bin-pack" && canMoveNow(state, vm)));
  const wishing = listVms(real).flatMap(({ spec }) => (spec.place === undefined ? [] : [spec.name]));
  const moves: WorkloadPlan[] = [];
  while (moves.length < mostMoves) {
    const move = yield* bestMove(state, movable, wishing);
    if (move?.to === undefined) break;
    forecast.move(move.vm, move.to);
    movable.delete(move.vm);
    moves.push(move);
  }
  const after = memoryUse(state);
  const shares = after.map(shareOf);
  return { moves, before, after, isEven: Math.max(0, ...shares) - Math.min(1, ...shares) <= tolerance };
}

function memoryUse(state: ReplicatedState): readonly MemoryUse[] {
  const workers = state.workers.keys().flatMap((node) => state.workers.get(node) ?? []);
  return workers
    .filter((worker) => acceptsVms(state, worker) && !state.former.has(worker.node))
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map((worker) => ({ worker, usedMib: state.usage.get(worker.node)?.memoryMib ?? 0 }));
}

/** Plans a migration to the VM's own worker, which runs all checks that do not depend on the target. */
function canMoveNow(state: ReplicatedState, vm: VmRecord): boolean {
  return planLive(state, vm, vm.owner, {}).command !== undefined;
}

function* bestMove(
  state: ReplicatedState,
  movable: ReadonlySet<VmRecord>,
  wishing: readonly string[],
): Planning<WorkloadPlan | undefined> {
  const uses = [...memoryUse(state)].sort((one, other) => shareOf(other) - shareOf(one));
  for (const source of uses) {
    const own = [...movable].filter(({ owner }) => owner === source.worker.node);
    const targets = uses.filter((target) => shareOf(source) - shareOf(target) > tolerance);
    const options = own
      .flatMap((vm) => targets.map((target) => ({ vm, to: target.worker, gain: gainOf(vm, source, target) })))
      .filter(({ gain }) => gain > 0)
      .sort((a, b) => b.gain - a.gain || diskToSend(state, a) - diskToSend(state, b) || byName(a.vm, b.vm));
    for (const { vm, to } of options) {
      const guest = yield vm;
      if (!keepsWishes(state, vm, source.worker, to) || disturbsOthers(state, vm, to.node, wishing)) continue;
      if (endangersFailover(state, vm, to.node)) continue;
      const plan = planLive(state, vm, to.node, { guest });
      if (plan.command !== undefined) return { ...plan, vm };
    }
  }
  return undefined;
}

const byName = (one: VmRecord, other: VmRecord): number => (one.spec.name < other.spec.name ? -1 : 1);

/**
 * Returns by how much the move lowers the sum of the squared shares, weighted by the sizes of the workers; 0 if the
 * target would become as full as the source is. So no later plan moves the VM back.
 */
function gainOf(vm: VmRecord, source: MemoryUse, target: MemoryUse): number {
  const { memoryMib } = neededSize(vm);
  const filled = { ...target, usedMib: target.usedMib + memoryMib };
  if (shareOf(filled) >= shareOf(source)) return 0;
  const cost = (use: MemoryUse): number => use.usedMib * shareOf(use);
  return cost(source) + cost(target) - cost({ ...source, usedMib: source.usedMib - memoryMib }) - cost(filled);
}

function diskToSend(state: ReplicatedState, { vm, to }: { readonly vm: VmRecord; readonly to: WorkerRecord }): number {
  return vm.disk === "shared" || state.replicaHolders.get(vm.uuid) === to.node ? 0 : vm.spec.diskMib;
}

/** Returns whether the VM's preferences and strategy rank `to` no worse than `from`, ignoring free capacity. */
function keepsWishes(state: ReplicatedState, { spec }: VmRecord, from: WorkerRecord, to: WorkerRecord): boolean {
  const ranking = new Ranking(state, spec, new Affinity(state, spec));
  const rankOf = (worker: WorkerRecord) => ranking.rank(worker, { score: 0, vms: 0 }).rank.slice(0, 2);
  const present = rankOf(from);
  return ranking.problem(to) === null && rankOf(to).every((value, at) => value <= (present[at] ?? 0));
}

function endangersFailover(state: ReplicatedState, vm: VmRecord, to: NodeId): boolean {
  const risk = failoverRisk(state, needOf(vm));
  return risk !== null && risk.ofVm(to) > risk.ofVm(vm.owner);
}

/** Returns whether a VM would lose the neighbour that it wants, or get one that it prefers to avoid. */
function disturbsOthers(state: ReplicatedState, vm: VmRecord, to: NodeId, wishing: readonly string[]): boolean {
  const { labels = [], name } = vm.spec;
  if (labels.length === 0) return false;
  return wishing.some((wisher) => {
    const other = wisher === name ? undefined : state.vms.get(wisher);
    const { near = [], preferNear = [], preferApart = [] } = other?.spec.place ?? {};
    if (other?.owner === to) return preferApart.some((label) => labels.includes(label));
    if (other?.owner !== vm.owner) return false;
    const isLast = (label: string): boolean => new Affinity(state, other.spec).count(vm.owner, label) === 1;
    return [...near, ...preferNear].some((label) => labels.includes(label) && isLast(label));
  });
}
