/** The dry run of a drain: what would happen to each workload of a worker (row W12). */

import { titleOf } from "../../../../base/workload-name.ts";
import type { Drain } from "../../model/placement/drain-record.ts";
import { levelOf, maintenanceLevel } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { isOver } from "../../model/vms/task-state.ts";
import { Forecast } from "../../state/forecast.ts";
import { listVms } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { type Guest, type MoveOptions, type PlannedMove, planDeparture } from "./planned-move.ts";

/** A generator that yields each VM before planning its migration, and receives the owner's report on the guest. */
export type Planning<Result> = Generator<VmRecord, Result, Guest>;

export interface WorkloadPlan extends PlannedMove {
  readonly vm: VmRecord;
}

/** Returns the plans by workload name. Each planned migration reduces the capacity for the later ones. */
export function* planDrain(
  real: ReplicatedState,
  node: NodeId,
  drain: Pick<Drain, "by" | "fallback">,
  options: MoveOptions = {},
): Planning<readonly WorkloadPlan[]> {
  const forecast = new Forecast(real);
  const worker = real.workers.get(node);
  if (worker !== undefined) forecast.setWorker({ ...worker, admin: "draining" });
  const level = levelOf(real);
  const how = level < maintenanceLevel ? { by: drain.by } : drain;
  const former = level < maintenanceLevel ? `a drain at level ${level} moves nothing live` : "--restart was given";
  const plans = new Map<string, WorkloadPlan>();
  let open = listVms(real, node).filter((vm) => !isOver(vm) && vm.desired !== "deleted");
  // A VM that must be near another one cannot be placed until that one has moved.
  for (let hasMoved = true; hasMoved;) {
    const left: VmRecord[] = [];
    hasMoved = false;
    for (const vm of open) {
      const plan = planDeparture(forecast.state, vm, how, { ...options, guest: yield vm });
      const isPlain = plan.action === "restart" && how.fallback === undefined;
      plans.set(vm.spec.name, { ...plan, vm, ...(isPlain && { reason: `${titleOf(vm.spec.name)}: ${former}` }) });
      if (plan.to !== undefined && vm.migration === undefined) forecast.move(vm, plan.to);
      hasMoved ||= plan.to !== undefined;
      if (plan.to === undefined && vm.spec.place?.near !== undefined) left.push(vm);
    }
    open = left;
  }
  return [...plans.values()];
}
