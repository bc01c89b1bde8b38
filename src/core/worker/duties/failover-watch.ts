/** Finds, for the leader, the workers whose loss would leave VMs down. Each call does a limited part of the work. */

import { blockedNames } from "../../state-machine/texts/blocked-failover-text.ts";
import { acceptsVms } from "../../state-machine/decisions/placement/affinity.ts";
import { sliceCost, type Work } from "../../state-machine/decisions/failover/failover-plan.ts";
import { type BlockedFailover, surveyFailovers } from "../../state-machine/decisions/failover/failover-survey.ts";
import type { Problem } from "../../state-machine/model/cluster/incident-record.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { runningRound } from "../../state-machine/model/cluster/round-record.ts";
import { isAlive, listWorkers } from "../../state-machine/state/query.ts";
import { shutdownOf } from "../../state-machine/state/shutdown.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";

/** Shorter changes open or close no incident: a migration reserves capacity twice, and a restart hides a shortage. */
const graceMs = 60_000;

interface Finding extends BlockedFailover {
  readonly firstMs: number;
  readonly lastMs: number;
}

export class FailoverWatch {
  #survey: Work<readonly BlockedFailover[]> | null = null;
  /** Null until the first survey is complete. */
  #findings: ReadonlyMap<NodeId, Finding> | null = null;

  /** Continues the survey, and returns the problems that have lasted long enough. */
  problems(state: ReplicatedState, nowMs: number): readonly Problem[] {
    this.#survey ??= surveyFailovers(state);
    for (let cost = 0; this.#survey !== null && cost < 2 * sliceCost;) {
      const step = this.#survey.next();
      if (step.done === true) this.#complete(step.value, nowMs);
      else cost += step.value;
    }
    if (isPlannedOutage(state)) return [];
    const lasting = [...(this.#findings?.values() ?? [])].filter(({ firstMs, lastMs }) => lastMs - firstMs >= graceMs);
    return lasting.flatMap(({ worker: { node, name }, vms }) =>
      state.workers.has(node)
        ? [{ kind: "failover-blocked", about: node, subject: name, detail: blockedNames(vms, vms.length) } as const]
        : [],
    );
  }

  /** Returns whether this worker's incident stays open. It also does if the worker, or every other one, has failed. */
  lasts(state: ReplicatedState, node: NodeId): boolean {
    if (!state.workers.has(node)) return false;
    const others = listWorkers(state).filter(({ worker }) => worker.node !== node);
    const isAlone = others.length > 0 && !others.some(({ worker }) => acceptsVms(state, worker));
    return !isAlive(state, node) || isAlone || (this.#findings?.has(node) ?? true);
  }

  #complete(blocked: readonly BlockedFailover[], nowMs: number): void {
    const recent = [...(this.#findings ?? [])].filter(([, { lastMs }]) => nowMs - lastMs < graceMs);
    const present = blocked.map((one): [NodeId, Finding] => {
      const { node } = one.worker;
      return [node, { ...one, firstMs: this.#findings?.get(node)?.firstMs ?? nowMs, lastMs: nowMs }];
    });
    this.#findings = new Map([...recent, ...present]);
    this.#survey = null;
  }
}

/** Machines are away on purpose, so a lack of capacity is neither an incident nor an alert. */
export function isPlannedOutage(state: ReplicatedState): boolean {
  return runningRound(state) !== undefined || shutdownOf(state) !== undefined;
}
