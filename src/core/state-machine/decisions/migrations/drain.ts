/** Explains why a drain is stuck, by running the decisions that the leader's commands would get. */

import { titleOf } from "../../../../base/workload-name.ts";
import { type Drain, drainOf } from "../../model/placement/drain-record.ts";
import { levelOf } from "../../model/level.ts";
import type { Name, NodeId, VmRecord } from "../../model/records.ts";
import { isOver, isTask } from "../../model/vms/task-state.ts";
import { copyInSync, listVms, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { standardText } from "../../texts/wording.ts";
import { pinningProblem } from "../failover/pinning.ts";
import { isExpired } from "../failover/lease.ts";
import { volumeWait, mayHaveData } from "../disks/local-volume.ts";
import { decideMigrate, drainPartLength } from "./migration.ts";
import { copiesInDrain, strandedCopies } from "./copy-drain.ts";
import { isUp, planDeparture } from "./planned-move.ts";
import { snapshotsInDrain } from "./snapshot-drain.ts";

export interface DrainObstacle {
  readonly name: Name;
  /** A sentence that names the workload. */
  readonly reason: string;
}

/**
 * Returns the first `limit` workloads that cannot leave a worker now, by name. Only the first `drainPartLength`
 * workloads are examined; later ones move up as these leave.
 */
export function drainObstacles(state: ReplicatedState, node: NodeId, limit: number): readonly DrainObstacle[] {
  const obstacles: DrainObstacle[] = [];
  for (const vm of listVms(state, node).slice(0, drainPartLength)) {
    const reason = isOver(vm) ? null : obstacleOf(state, vm);
    if (reason !== null && obstacles.push({ name: vm.spec.name, reason }) === limit) return obstacles;
  }
  for (const { vm, copy } of copiesInDrain(state, node)) {
    const { name } = vm.spec;
    const there = workerName(state, copy.node);
    const filling = isExpired(state, copy.node) ? `${there}, which has failed` : `${there} yet`;
    const what = copy.node === node ? "has not left yet" : `is not in sync on ${filling}`;
    const stays =
      copy.node !== node && copyInSync(state, vm)?.node === node ? ", and stays in sync here until then" : "";
    if (obstacles.push({ name, reason: `the replica of ${titleOf(name)} ${what}${stays}` }) === limit) return obstacles;
  }
  for (const { vm } of strandedCopies(state, node)) {
    const { name } = vm.spec;
    const undrain = `\`blixard worker undrain ${workerName(state, node)}\` lets the VM start here`;
    const reason = `${titleOf(name)} has its newest data here, because ${workerName(state, vm.owner)} has failed; ${undrain}`;
    if (obstacles.push({ name, reason }) === limit) return obstacles;
  }
  for (const { vm, name: snapshot } of snapshotsInDrain(state, node)) {
    const { name } = vm.spec;
    const there = state.workers.get(vm.owner)?.name ?? vm.owner;
    const reason = `snapshot ${snapshot} of ${titleOf(name)} has not moved to ${there} yet; the log of ${there} names any error`;
    if (obstacles.push({ name, reason }) === limit) break;
  }
  return obstacles;
}

/**
 * Returns whether a drain can end only after a further command: a workload cannot leave, and nothing is under way in
 * the cluster that could give it a place.
 */
export function isDrainStuck(state: ReplicatedState, node: NodeId): boolean {
  const drain = drainOf(state.workers.get(node)) ?? { by: "operator" };
  const own = listVms(state, node).slice(0, drainPartLength);
  const isBlocked = (vm: VmRecord): boolean =>
    isStranded(state, vm) || (!isExpired(state, node) && planDeparture(state, vm, drain).action === "blocked");
  const mayFreeCapacity = (vm: VmRecord): boolean =>
    vm.owner !== "" &&
    !isExpired(state, vm.owner) &&
    (vm.migration !== undefined || vm.observedGeneration !== vm.generation || (isTask(vm) && !isOver(vm)));
  const mayReturn = (other: NodeId): boolean =>
    other !== node && state.workers.get(other)?.admin === "active" && isExpired(state, other);
  return own.some(isBlocked) && !listVms(state).some(mayFreeCapacity) && !state.workers.keys().some(mayReturn);
}

function obstacleOf(state: ReplicatedState, vm: VmRecord): string | null {
  const { name } = vm.spec;
  const title = titleOf(name);
  const level = levelOf(state);
  const problem = pinningProblem(state, vm);
  if (problem !== null) return standardText(problem.message, level);
  if (isStranded(state, vm))
    return `${title} cannot move, because its disk is on a worker that was removed from the cluster. \`blixard vm start ${name} --accept-data-loss\` starts it elsewhere, from the newest copy that can be reached, or else with an empty disk`;
  const wait = volumeWait(state, vm);
  if (wait !== null) return `${title} waits for ${wait}`;
  if (isExpired(state, vm.owner) && (vm.desired === "deleted" || mayHaveData(vm)))
    return `${title} waits for its worker, which has its files and does not answer`;
  if (isTask(vm)) return `${title} is not moved; the drain waits until it ends or is cancelled`;
  if (vm.desired === "deleted") return null;
  const drain = drainOf(state.workers.get(vm.owner));
  if (drain?.fallback !== undefined && (isUp(vm) || drain.by !== "operator")) return liveObstacleOf(state, vm, drain);
  if (vm.waiting !== undefined) return `${title} ${standardText(vm.waiting.reason, level)}`;
  // The leader tries again and again to move a VM whose volume did not arrive.
  if (vm.failure?.[0] === "disk-not-moved") return `${title}: ${standardText(vm.failure, level)}`;
  if (vm.migration !== undefined) return null;
  const decision = decideMigrate(state, { kind: "vm-migrate", name }, vm.changedIndex);
  if (!decision.accepted) return standardText(decision.message, level);
  return mayHaveData(vm) && vm.disk !== "made" ? `${title} has a disk, which cannot move at level ${level}` : null;
}

function liveObstacleOf(state: ReplicatedState, vm: VmRecord, drain: Drain): string | null {
  const { action, reason, waits } = planDeparture(state, vm, drain);
  if (action === "blocked") return reason;
  if (action === "stay" || action === "shutdown") return null;
  const failure = `${titleOf(vm.spec.name)}: ${standardText(vm.failure ?? "", levelOf(state))}`;
  if (vm.failure?.[0] === "live-move-failed") return `${failure}; its worker tries again`;
  if (vm.failure?.[0] === "disk-not-moved") return failure;
  return vm.migration === undefined ? (waits ?? null) : null;
}

/** Returns whether only an operator can give the VM another worker, by giving up its volume. */
function isStranded(state: ReplicatedState, vm: VmRecord): boolean {
  const isGone = state.former.has(vm.owner) && isExpired(state, vm.owner);
  return isGone && vm.disk === "made" && vm.desired !== "deleted" && copyInSync(state, vm) === undefined;
}
