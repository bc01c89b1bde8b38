/**
 * The dry run of a failover: what would happen to each workload if its worker were lost now (row W18). It makes the
 * decisions of a real failover, in the leader's order, on a forecast of the state.
 */

import { titleOf } from "../../../../base/workload-name.ts";
import { isPinned } from "../../model/vms/pinning.ts";
import type { Decision } from "../../model/decision.ts";
import { levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { isOver, isTask } from "../../model/vms/task-state.ts";
import { wantsReplica } from "../../model/disks/volume-record.ts";
import { Forecast } from "../../state/forecast.ts";
import { isAlive, listVms, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { standardText } from "../../texts/wording.ts";
import { inFailoverOrder, mustLeave, reassignOf } from "./failover-order.ts";
import { decideReassign } from "./lease.ts";
import { missingImage } from "./takeover.ts";
import { withVolume } from "../disks/volume-rules.ts";
import { isOnCephPool } from "../../state/ceph-volumes.ts";

/** Long work that yields the cost of each step, as the number of pairs of a VM and a worker that it has examined. */
export type Work<Result> = Generator<number, Result, undefined>;

/** Work of this cost takes at most some ten milliseconds. */
export const sliceCost = 1_000;

export interface FailoverOutcome {
  readonly vm: VmRecord;
  /**
   * `restart`: it starts on `to`. `blocked`: it should, but no worker can take it. `down`: it cannot fail over.
   * `offline`: it moves to `to`, and does not run. `stay`: it is stopped, and stays.
   */
  readonly action: "restart" | "blocked" | "down" | "offline" | "stay";
  readonly to?: NodeId;
  readonly reason: string;
}

export function* planFailover(real: ReplicatedState, node: NodeId): Work<readonly FailoverOutcome[]> {
  const forecast = new Forecast(real);
  const { state } = forecast;
  forecast.expireLease(node);
  const vms = listVms(real, node).filter((vm) => !isOver(vm));
  const outcomes = new Map(vms.map((vm) => [vm.uuid, stayOf(state, vm)]));
  let open = inFailoverOrder(vms.filter((vm) => mustLeave(state, vm)));
  yield Math.ceil(real.vms.size / 4);
  // Retry as the leader does: a VM with an affinity may fit only after the other VM has moved.
  for (let hasMoved = true; hasMoved;) {
    const left: VmRecord[] = [];
    hasMoved = false;
    for (const { spec, uuid } of open) {
      yield state.workers.size;
      // The real state may have changed meanwhile.
      const vm = state.vms.get(spec.name);
      outcomes.delete(uuid);
      if (vm?.uuid !== uuid || vm.owner !== node || isOver(vm)) continue;
      const decision = decisionFor(state, vm);
      outcomes.set(uuid, outcomeOf(state, vm, decision));
      if (decision.accepted) forecast.carryOut(decision.writes);
      else if (spec.place?.near !== undefined) left.push(vm);
      hasMoved ||= decision.accepted;
    }
    open = left;
  }
  return vms.flatMap(({ uuid, desired }) => (desired === "deleted" ? [] : (outcomes.get(uuid) ?? [])));
}

function decisionFor(state: ReplicatedState, vm: VmRecord): Decision {
  const command = reassignOf(vm);
  const index = state.lastIndex + 1;
  return withVolume(state, command, decideReassign(state, command, index), index);
}

const isStopped = (vm: VmRecord): boolean => vm.desired === "stopped" && vm.migration?.restart !== true;

/** Returns the outcome for a VM that gets no other worker. */
function stayOf(state: ReplicatedState, vm: VmRecord): FailoverOutcome {
  if (isStopped(vm)) return { vm, action: "stay", reason: "" };
  const worker = workerName(state, vm.owner);
  const disk = wantsReplica(vm.spec) ? "its replica is not in sync" : "its disk has no replica";
  const couldLeave = vm.spec.diskMib === 0 || wantsReplica(vm.spec) || isOnCephPool(state, vm);
  const why = isPinned(vm) && couldLeave ? "it is pinned to it" : disk;
  return { vm, action: "down", reason: `${titleOf(vm.spec.name)} waits for worker ${worker}, because ${why}` };
}

function outcomeOf(state: ReplicatedState, vm: VmRecord, decision: Decision): FailoverOutcome {
  const title = titleOf(vm.spec.name);
  if (!decision.accepted) {
    if (isStopped(vm)) return stayOf(state, vm);
    return {
      vm,
      action: vm.desired === "paused" ? "down" : "blocked",
      reason: standardText(decision.message, levelOf(state)),
    };
  }
  const moved = decision.writes.find((write) => write.table === "vm")?.record;
  if (moved == null || (isTask(moved) && moved.desired !== "running")) return { vm, action: "stay", reason: "" };
  if (isOver(moved)) return { vm, action: "down", reason: `${title} fails, because it has no attempt left` };
  const to = moved.owner;
  if (to === "") return { vm, action: "blocked", reason: `no worker can take ${title}` };
  if (moved.desired !== "running") {
    const reason = vm.desired === "paused" ? `${title} is paused, so it loses its memory and is not started` : "";
    return { vm, action: "offline", to, reason };
  }
  const image = missingImage(state, vm, to);
  if (image === undefined || image.holders.some((holder) => isAlive(state, holder)))
    return { vm, action: "restart", to, reason: "" };
  return { vm, action: "blocked", to, reason: `no other node has the image ${image.name} of ${title} yet` };
}
