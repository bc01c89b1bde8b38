/**
 * Finds the workers whose loss would leave VMs down that are meant to fail over (row W18). The dry run of a failover
 * examines every worker for every VM. So it runs only for workers whose VMs do not evidently fit.
 */

import { isPinned } from "../../model/vms/pinning.ts";
import { presentPoolOf } from "../../model/disks/pool-record.ts";
import type { NodeId, VmRecord, VmSpec, WorkerRecord } from "../../model/records.ts";
import { isOver, isTask } from "../../model/vms/task-state.ts";
import type { VmSize } from "../../model/vms/vm-size.ts";
import { copyInSync, isAlive, listWorkers } from "../../state/query.ts";
import { reachesPool } from "../../state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { acceptsVms, Affinity } from "../placement/affinity.ts";
import { type FailoverOutcome, planFailover, type Work } from "./failover-plan.ts";
import { mayHaveData } from "../disks/local-volume.ts";
import { freeOn, isAble, lackBeside, needOf } from "../placement/placement.ts";
import { isToRun } from "../cluster/start-order.ts";
import { takeoverProblem } from "./takeover.ts";
import { isTestGuest } from "../../model/cluster/validation-record.ts";

export interface BlockedFailover {
  readonly worker: WorkerRecord;
  /** Full names of VMs and services, in order. */
  readonly vms: readonly string[];
}

/** Returns the first `most` such workers, by name. */
export function* surveyFailovers(state: ReplicatedState, most = Infinity): Work<readonly BlockedFailover[]> {
  const workers = listWorkers(state).map(({ worker }) => worker);
  const accepting = workers.filter((worker) => acceptsVms(state, worker));
  const blocked: BlockedFailover[] = [];
  for (const worker of workers.sort((one, other) => (one.name < other.name ? -1 : 1))) {
    const { node } = worker;
    const others = accepting.filter((other) => other.node !== node);
    // Nobody expects a failover from the only worker.
    if (!isAlive(state, node) || others.length === 0) continue;
    const vms = [...(state.active.get(node) ?? [])].flatMap((name) => state.vms.get(name) ?? []);
    const leaving = vms.filter((vm) => needsPlace(state, vm));
    const fits = evidentlyFit(state, leaving, others);
    yield workers.length + 4 * vms.length;
    if (fits) continue;
    const outcomes = yield* planFailover(state, node);
    const stranded = outcomes.filter((outcome) => isReported(state, outcome));
    if (stranded.length > 0) blocked.push({ worker, vms: stranded.map(({ vm }) => vm.spec.name) });
    if (blocked.length >= most) break;
  }
  return blocked;
}

function needsPlace(state: ReplicatedState, vm: VmRecord): boolean {
  if (isOver(vm) || isPinned(vm) || needOf(vm).memoryMib === 0) return false;
  return !mayHaveData(vm) || copyInSync(state, vm) !== undefined;
}

/**
 * Returns whether to warn about this outcome. Tasks are meant to wait for a worker. Other warnings cover a VM whose
 * target lacks its image, a replica whose worker lacks more than capacity, and a pool in Ceph that not even the owner
 * can use.
 */
function isReported(state: ReplicatedState, { vm, action, to }: FailoverOutcome): boolean {
  if (action !== "blocked" || to !== undefined) return false;
  if (vm.disk === "shared" && !reachesPool(state, vm.owner, presentPoolOf(vm))) return false;
  return isToRun(vm) && !isTask(vm) && !isTestGuest(vm) && takeoverProblem(state, vm) === null;
}

/** Returns true only if all these VMs of one worker fit on other workers, in any order and by any strategy. */
function evidentlyFit(state: ReplicatedState, vms: readonly VmRecord[], others: readonly WorkerRecord[]): boolean {
  if (!vms.every((vm) => isIndependent(state, vm))) return false;
  const free = new Map<NodeId, VmSize>(others.map((worker) => [worker.node, freeOn(state, worker, "")]));
  const diskless: VmSpec[] = [];
  for (const vm of vms) {
    const need = needOf(vm);
    const copy = copyInSync(state, vm);
    if (vm.disk !== "shared" && need.diskMib > (copy?.diskMib ?? 0)) return false;
    if (copy === undefined) {
      diskless.push(need);
      continue;
    }
    const { cpus = 0, memoryMib = 0 } = free.get(copy.node) ?? {};
    if (need.cpus > cpus || need.memoryMib > memoryMib || lackBeside(state, vm, copy) !== null) return false;
    free.set(copy.node, { cpus: cpus - need.cpus, memoryMib: memoryMib - need.memoryMib });
  }
  return diskless.length === 0 || haveAmpleCapacity(state, diskless, others, free);
}

/** Returns whether the neighbours of the VM compete with it only for processors and memory. Their ports differ. */
function isIndependent(state: ReplicatedState, vm: VmRecord): boolean {
  return vm.spec.place?.near === undefined && new Affinity(state, vm.spec).problem(vm.owner) === null;
}

/**
 * Let the weight of a VM be its share of the processors of all `needs` plus its share of their memory, so that all
 * weigh 2. A worker refuses a VM only after it has taken more than its `margin`. So if the margins add up to 2, some
 * worker always accepts.
 */
function haveAmpleCapacity(
  state: ReplicatedState,
  needs: readonly VmSpec[],
  workers: readonly WorkerRecord[],
  free: ReadonlyMap<NodeId, VmSize>,
): boolean {
  const marginBy = (resource: keyof VmSize): ((worker: WorkerRecord) => number) => {
    const largest = needs.reduce((most, need) => Math.max(most, need[resource]), 0);
    const all = needs.reduce((sum, need) => sum + need[resource], 0);
    return ({ node }) => (all === 0 ? Infinity : ((free.get(node)?.[resource] ?? 0) - largest) / all);
  };
  const byCpus = marginBy("cpus");
  const byMemory = marginBy("memoryMib");
  const margins = workers.map((worker) => ({ worker, margin: Math.min(byCpus(worker), byMemory(worker)) }));
  let sum = 0;
  for (const { worker, margin } of margins.sort((one, other) => other.margin - one.margin)) {
    if (margin <= 0) break;
    if (needs.every((need) => isAble(state, worker, need))) sum += margin;
    if (sum >= 2) return true;
  }
  return false;
}
