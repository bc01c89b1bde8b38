/** The dry run of a failover, as an answer. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { planFailover, sliceCost, type Work } from "../../../core/state-machine/decisions/failover/failover-plan.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { isAlive, workerName } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { type Configuration, hasQuorum } from "../../../core/raft/configuration.ts";
import type { FailoverPlan } from "../../../transport/messages.generated.ts";
import { movePlanView } from "./move-plans.ts";

/** Between the slices, the daemon answers heartbeats and other calls (row U4). */
export async function inSlices<Result>(work: Work<Result>): Promise<Result> {
  for (let cost = 0; ;) {
    const step = work.next();
    if (step.done === true) return step.value;
    cost += step.value;
    if (cost < sliceCost) continue;
    cost = 0;
    await nextTurn();
  }
}

export async function failoverPlanView(
  state: ReplicatedState,
  configuration: Configuration,
  node: NodeId,
): Promise<FailoverPlan> {
  const outcomes = await inSlices(planFailover(state, node));
  return {
    worker: workerName(state, node),
    moves: movePlanView(state, outcomes),
    losesQuorum: !hasQuorum(configuration, (id) => id !== node && isAlive(state, id)),
    secondCopies: [...state.replicaHolders.values()].filter((holder) => holder === node).length,
  };
}
