/** The dry run of a failover, and the failovers that would leave VMs down. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { mostBlockedNames } from "../../../base/blocked-failover-text.ts";
import { planFailover, sliceCost, type Work } from "../../../machine/decisions/failover-plan.ts";
import { surveyFailovers } from "../../../machine/decisions/failover-survey.ts";
import type { NodeId } from "../../../machine/model/records.ts";
import { isAlive, workerName } from "../../../machine/state/query.ts";
import type { MachineState } from "../../../machine/state/state.ts";
import { type Configuration, hasQuorum } from "../../../raft/configuration.ts";
import type { BlockedFailovers, FailoverPlan } from "../../../transport/messages.generated.ts";
import { movePlanView } from "./move-plans.ts";

const listedWorkers = 10;
/** A survey that takes longer is reused for ten times as long, because every open overview asks for it. */
const cheapSurveyMs = 200;

const dearSurveys = new WeakMap<MachineState, { readonly view: BlockedFailovers; readonly untilMs: number }>();

/** Between the slices, the daemon answers heartbeats and other calls (row U4). */
async function inSlices<Result>(work: Work<Result>): Promise<Result> {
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
  machine: MachineState,
  configuration: Configuration,
  node: NodeId,
): Promise<FailoverPlan> {
  const outcomes = await inSlices(planFailover(machine, node));
  return {
    worker: workerName(machine, node),
    moves: movePlanView(machine, outcomes),
    losesQuorum: !hasQuorum(configuration, (id) => id !== node && isAlive(machine, id)),
    secondCopies: [...machine.secondCopies.values()].filter((holder) => holder === node).length,
  };
}

export async function blockedFailovers(machine: MachineState): Promise<BlockedFailovers> {
  const beganMs = performance.now();
  const former = dearSurveys.get(machine);
  if (former !== undefined && beganMs < former.untilMs) return former.view;
  const blocked = await inSlices(surveyFailovers(machine, listedWorkers + 1));
  const first = blocked
    .slice(0, listedWorkers)
    .map(({ worker, vms }) => ({ worker: worker.name, count: vms.length, vms: vms.slice(0, mostBlockedNames) }));
  const view = { first, hasMore: blocked.length > first.length };
  const tookMs = performance.now() - beganMs;
  if (tookMs > cheapSurveyMs) dearSurveys.set(machine, { view, untilMs: performance.now() + 10 * tookMs });
  return view;
}
