/** A cluster whose VMs run, for tests of the capacity for a failover. */

import {
  inFailoverOrder,
  mustLeave,
  reassignOf,
} from "../../../../../src/core/state-machine/decisions/failover/failover-order.ts";
import { planFailover, type Work } from "../../../../../src/core/state-machine/decisions/failover/failover-plan.ts";
import { surveyFailovers } from "../../../../../src/core/state-machine/decisions/failover/failover-survey.ts";
import { getVm, listVms, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../state-log.ts";

export type Options = NonNullable<Parameters<typeof create>[1]>;

export const replicated: Options = { driver: "qemu", diskMib: 10, replicas: 2 };

export function finish<Result>(work: Work<Result>): { readonly result: Result; readonly cost: number } {
  for (let cost = 0; ;) {
    const step = work.next();
    if (step.done === true) return { result: step.value, cost };
    cost += step.value;
  }
}

export class FailoverCluster {
  readonly log: StateLog;

  /** The workers n1, n2 and so on have this memory. */
  constructor(memoriesMib: readonly number[], level = 7, cpus = 64) {
    this.log = StateLog.started(level);
    memoriesMib.forEach((memoryMib, at) => this.offer(`n${at + 1}`, memoryMib, cpus));
  }

  offer(node: string, memoryMib: number, cpus = 64): void {
    this.log.accept(worker(node, { memoryMib, cpus, drivers: ["qemu", "process"] }));
  }

  /** Creates a VM that runs, with its replica in sync. Returns its worker, or null if it was refused. */
  run(vm: string, memoryMib: number, options: Options = {}): string | null {
    if (!this.log.run(create(vm, { memoryMib, ...options })).ok) return null;
    const { owner: node, spec, desired } = getVm(this.log.state, vm)!;
    if (desired !== "running") return node;
    const own = { name: name(vm), uuid: uuidFor(vm), node };
    if (spec.diskMib > 0) this.log.accept({ kind: "volume-made", ...own, made: true });
    this.log.accept(report(vm, "running", 1, { node }));
    const copy = replicaOf(this.log.state, own.uuid);
    if (copy !== undefined) this.log.accept({ kind: "volume-in-sync", ...own, since: copy.sinceIndex });
    return node;
  }

  copyOf(vm: string): string | undefined {
    return this.log.state.replicaHolders.get(uuidFor(vm));
  }

  plan(node: string) {
    return finish(planFailover(this.log.state, node)).result;
  }

  /** Returns lines such as `n1: db web`. */
  get blocked(): readonly string[] {
    return finish(surveyFailovers(this.log.state)).result.map(({ worker, vms }) => `${worker.name}: ${vms.join(" ")}`);
  }

  expire(node: string): void {
    this.log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 1, killBudgetMs: 1 });
    this.log.accept({ kind: "lease-expire", node, epoch: this.log.index });
  }

  /** Lets the worker fail, and makes the failovers that are possible. */
  lose(node: string): void {
    const { state } = this.log;
    this.expire(node);
    for (let hasMoved = true; hasMoved;) {
      const leaving = inFailoverOrder(listVms(state, node).filter((vm) => mustLeave(state, vm)));
      hasMoved = leaving.filter((vm) => this.log.run(reassignOf(vm)).ok).length > 0;
    }
  }
}
