/**
 * The scheduler: chooses a worker for a VM or a replica (rows W2 and W3 of `test/conformance.md`).
 *
 * Two concurrent requests must not get the same capacity. So placement runs inside `apply`, on the capacity that is
 * free at that entry, and every node computes the same result. The same code places VMs that are created, migrated,
 * drained or have lost their worker, each time according to their `PlacementPolicy`:
 *
 * 1. It rejects the workers that cannot take the VM (`unfitReason`), or that its labels or affinity exclude.
 * 2. It ranks the others by the strategy of the VM, its preferences, and the risk for a later failover.
 * 3. It returns the best worker, with the reasons against the others. A refusal has these reasons, too.
 *
 * A worker that the user names skips the ranking. These functions change nothing: the caller writes the placement in
 * the entry that changes the VM, so a crash cannot leave a placement half done.
 */

import { firewallMissing } from "../../model/networks/firewall.ts";
import { Affinity } from "./affinity.ts";
import { isRefusal, refuse, type Refused, type Write } from "../../model/decision.ts";
import { FailoverRisk } from "../failover/failover-risk.ts";
import { failoverRiskLevel, levelOf, memberPlacementLevel, takeoverLevel } from "../../model/level.ts";
import { portsKept, portsTaken } from "../../state/ports.ts";
import { listCopies, copyInSync } from "../../state/query.ts";
import type { NodeId, Placement, Rejection, VmRecord, VmSpec, WorkerRecord } from "../../model/records.ts";
import { isStartBlocked } from "../../state/former-disks.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { firmwareMissing, machineMissing, replicaSupportMissing } from "../vms/processor.ts";
import { compareAble, labelMissing, Ranking, roundRobinCursorAfter, type Able } from "./strategy.ts";
import { bridgeMissing } from "../../model/networks/vm-network.ts";
import { noUsage, type Usage } from "../../state/views.ts";
import { neededSize, withNextSettings } from "../../model/vms/vm-size.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { usedMib } from "../../model/disks/volume-layout.ts";
import { phrase } from "../../texts/wording.ts";
import { copyKey, type CopyRecord } from "../../model/disks/volume-record.ts";
import { overlayMissing } from "../networks/network-addresses.ts";
import { presentPoolOf, storageOf } from "../../model/disks/pool-record.ts";
import { poolLack, poolUnavailable, unassignedMib } from "./pool-capacity.ts";
import { wantsCephPool } from "../../state/ceph-volumes.ts";
import { awaitsPowerCut, runningValidation } from "../../state/validation.ts";
import { isEmptied } from "../../model/placement/drain-record.ts";

/** Maximum number of workers that a refusal or a placement lists. A refusal gives the number of the others. */
const explainedLimit = 64;

/**
 * A placement for a VM, or a refusal. `writes` are further rows to write if the placement is used. `waits` is the
 * reason why a task must wait for a worker. `waiting` is the same for a VM.
 */
export type Placed =
  | {
      readonly placement: Placement;
      readonly writes: readonly Write[];
      readonly waits?: Phrase;
      readonly waiting?: VmRecord["waiting"];
    }
  | Refused;

/** All workers: those that could take the VM, the best first, then the others by id with the reason. */
export interface EvaluatedWorkers {
  readonly able: readonly Able[];
  readonly unfit: readonly Rejection[];
}

/** Returns why a worker is rejected although it could start the VM, or null. */
export type Objection = (worker: WorkerRecord) => Phrase | null;

/** Evaluates all workers. Worker `not`, the present owner, is rejected. */
export function evaluateWorkers(
  state: ReplicatedState,
  spec: VmSpec,
  not?: NodeId,
  objection?: Objection,
): EvaluatedWorkers {
  return rankWorkers(state, spec, not, objection, (nodes) => {
    const risk = failoverRisk(state, spec);
    return nodes.map((node) => risk?.ofVm(node) ?? 0);
  });
}

/** Returns null if placement ignores failovers: below level 7, and for a VM that takes no processors and memory. */
export function failoverRisk(state: ReplicatedState, spec: VmSpec): FailoverRisk | null {
  if (levelOf(state) < failoverRiskLevel || spec.memoryMib === 0) return null;
  return new FailoverRisk(state, spec, (worker) => freeOn(state, worker, spec.name));
}

function rankWorkers(
  state: ReplicatedState,
  spec: VmSpec,
  not: NodeId | undefined,
  objection: Objection | undefined,
  risksOf: (nodes: readonly NodeId[]) => readonly number[] = () => [],
): EvaluatedWorkers {
  const rejected: Rejection[] = [];
  const fit: WorkerRecord[] = [];
  const affinity = new Affinity(state, spec);
  const ranking = new Ranking(state, spec, affinity);
  for (const node of state.workers.keys()) {
    const worker = state.workers.get(node) as WorkerRecord;
    const reason =
      node === not
        ? phrase("is-owner")
        : (unfitReason(state, worker, spec) ??
          affinity.problem(node) ??
          ranking.problem(worker) ??
          objection?.(worker) ??
          null);
    if (reason === null) fit.push(worker);
    else rejected.push({ node, reason });
  }
  const risks = fit.length > 1 ? risksOf(fit.map(({ node }) => node)) : [];
  const leastRisk = Math.min(...risks);
  const able = fit.map((worker, at): Able => {
    const { node, name } = worker;
    const usage = state.usage.get(node) ?? noUsage;
    const capacity = { score: scoreOf(worker, usage, spec), vms: usage.vms };
    const risk = risks[at] === undefined ? 0 : risks[at] - leastRisk;
    return { node, name, ...capacity, ...ranking.rank(worker, capacity, risk) };
  });
  return { able: able.sort(compareAble), unfit: rejected };
}

/** Places a VM on the best worker according to its strategy. */
function placeBest(state: ReplicatedState, spec: VmSpec, not?: NodeId, objection?: Objection): Placed {
  const { able, unfit: rejected } = evaluateWorkers(state, spec, not, objection);
  const best = able[0];
  if (best === undefined) return noCapacity(state, spec, rejected);
  const others = able.slice(1).map((other) => ({ node: other.node, reason: other.words, score: other.score }));
  const strategy = spec.place?.strategy ?? "most-available";
  const placement: Placement = {
    strategy,
    node: best.node,
    score: best.score,
    rejected: [...rejected, ...others].slice(0, explainedLimit),
    rank: best.words,
  };
  return {
    placement,
    writes:
      strategy === "round-robin"
        ? [{ table: "mark", key: "turn", record: roundRobinCursorAfter(state, best.name) }]
        : [],
  };
}

/** Places a VM on the worker that the user named. Required affinity to other VMs applies there as well. */
function placeManually(state: ReplicatedState, spec: VmSpec, node: NodeId): Placed {
  const worker = state.workers.get(node);
  if (worker === undefined) return refuse("NOT_FOUND", "worker-missing", node);
  const usage = state.usage.get(node) ?? noUsage;
  const reason = unfitReason(state, worker, spec) ?? new Affinity(state, spec).problem(node);
  if (reason !== null) return refuse("NO_CAPACITY", "no-room-there", spec.name, worker.name, node, reason);
  return { placement: { strategy: "manual", node, score: scoreOf(worker, usage, spec), rejected: [] }, writes: [] };
}

/** Places a new VM on the named worker, or on the best one. */
export function placeNew(state: ReplicatedState, spec: VmSpec, node?: NodeId): Placed {
  return node === undefined ? placeBest(state, spec) : placeManually(state, spec, node);
}

/** Places a VM on another worker: the named one, or that of its copy in sync, or the best one. */
export function placeElsewhere(state: ReplicatedState, vm: VmRecord, to?: NodeId): Placed {
  // A VM that leaves the recovered node for the disk of a rejoined worker needs no further disk space there.
  const brought = isStartBlocked(state, vm) ? state.copies.get(copyKey(vm.uuid, vm.source ?? "")) : undefined;
  const copy = brought ?? copyInSync(state, vm);
  if (copy !== undefined && (to ?? copy.node) === copy.node) {
    const beside = placeBeside(state, vm, copy);
    if (to !== undefined || !isRefusal(beside)) return beside;
  }
  return to === undefined ? placeBest(state, needOf(vm), vm.owner) : placeManually(state, needOf(vm), to);
}

/** Places a VM on the best other worker to which there is no objection. */
export function placeUnopposed(state: ReplicatedState, vm: VmRecord, objection: Objection): Placed {
  return placeBest(state, needOf(vm), vm.owner, objection);
}

/** Places a VM that has lost its worker. That worker has no lease, so it is not chosen. */
export function placeAgain(state: ReplicatedState, vm: VmRecord): Placed {
  return placeBest(state, needOf(vm));
}

/**
 * Places a VM that has no volume on a worker with an older copy. Returns null if there is none. The order is only a
 * guess, so from level 7 on `chooseSource` decides for a volume that was given up.
 */
export function placeAtCopy(state: ReplicatedState, vm: VmRecord): Placed | null {
  const copies = listCopies(state, vm.uuid).filter((copy) => copy.isForgotten !== true && copy.state !== "empty");
  // The replica counts as the newest copy, regardless of when it was excluded.
  const age = (copy: CopyRecord): number => (copy.state === undefined ? copy.sinceIndex : Infinity);
  for (const copy of [...copies].sort((one, other) => age(other) - age(one))) {
    const placed = placeBeside(state, vm, copy);
    if (!isRefusal(placed)) return placed;
  }
  return null;
}

/** Places a VM on the worker that has this copy of its volume. */
export function placeBeside(state: ReplicatedState, vm: VmRecord, { node, diskMib }: CopyRecord): Placed {
  const need = needOf(vm);
  return placeManually(state, { ...need, diskMib: need.diskMib - diskMib }, node);
}

/** Returns why `placeBeside` refuses, or null. The text follows the name of the worker. */
export function lackBeside(state: ReplicatedState, vm: VmRecord, { node, diskMib }: CopyRecord): Phrase | null {
  const worker = state.workers.get(node);
  const need = needOf(vm);
  if (worker === undefined) return phrase("not-registered");
  const spec = { ...need, diskMib: need.diskMib - diskMib };
  return unfitReason(state, worker, spec) ?? new Affinity(state, spec).problem(node);
}

/**
 * Chooses a worker for a new replica: one on which the VM could start now, or else one that is large enough, or else
 * one with disk space for the copy. Among these it prefers one that could also start the other VMs of the owner whose
 * copies it has, and then another zone. It overwrites no copy that may have data of its own.
 */
export function placeReplica(state: ReplicatedState, vm: VmRecord): NodeId | Refused {
  const objection: Objection = ({ node }) => {
    if (node === vm.owner) return phrase("has-volume");
    if ((vm.spec.validation?.replica ?? node) !== node) return phrase("not-under-test");
    const { isOnly, isForgotten, state: second } = state.copies.get(copyKey(vm.uuid, node)) ?? {};
    return state.former.has(node) || (isOnly ?? isForgotten ?? second) !== undefined ? phrase("has-other-copy") : null;
  };
  const zoneOf = (node: NodeId): unknown => state.workers.get(node)?.labels?.find((label) => label.startsWith("zone="));
  const need = { ...needOf(vm), ...neededSize(vm) };
  const ready = rankWorkers(state, need, undefined, objection);
  const { able, unfit } =
    ready.able.length > 0 ? ready : rankWorkers(state, { ...need, cpus: 0, memoryMib: 0 }, undefined, objection);
  const isLarge = ({ node }: Able): boolean => tooSmall(state.workers.get(node) as WorkerRecord, need) === null;
  const fit = levelOf(state) >= takeoverLevel && able.some(isLarge) ? able.filter(isLarge) : able;
  const risk = fit.length > 1 ? failoverRisk(state, need) : null;
  const risks = fit.map(({ node }) => risk?.ofCopy(vm.owner, node) ?? 0);
  const leastRisk = Math.min(...risks);
  const safest = fit.filter((_, at) => risks[at] === leastRisk);
  const best = safest.find(({ node }) => zoneOf(node) !== zoneOf(vm.owner)) ?? safest[0];
  return best?.node ?? refuse("NO_CAPACITY", "no-room-for-copy", vm.spec.name, ...reasonsOf(state, unfit));
}

/** Returns whether `evaluateWorkers` would accept this worker, without evaluating the others. */
export function isAble(state: ReplicatedState, worker: WorkerRecord, spec: VmSpec): boolean {
  const problem = unfitReason(state, worker, spec) ?? labelMissing(spec.place, worker);
  return (problem ?? new Affinity(state, spec).problem(worker.node)) === null;
}

/** Returns what a VM needs on a worker. A VM that is not to run needs only its volume. */
export function needOf(vm: VmRecord): VmSpec {
  const runs = vm.desired === "running" || vm.desired === "paused" || vm.migration?.restart === true;
  // The VM gets a new process on another worker, so its pending settings apply.
  return {
    ...withNextSettings(vm).spec,
    diskMib: usedMib(vm.spec),
    ...(runs ? neededSize(vm) : { cpus: 0, memoryMib: 0 }),
  };
}

/** Returns why a VM cannot be started on its worker, or null. A stopped VM has no reservation. */
export function startProblem(state: ReplicatedState, vm: VmRecord): Refused | null {
  const worker = state.workers.get(vm.owner);
  if (state.reservations.has(vm.spec.name) || worker === undefined) return null;
  const lacks = lacking(freeOn(state, worker, vm.spec.name), { ...vm.spec, diskMib: 0 });
  if (lacks === null) return null;
  return refuse("NO_CAPACITY", "no-room-to-start", vm.spec.name, worker.name, worker.node, lacks);
}

/** Returns the workers that could take the VM if they had enough processors and memory, or only the named one. */
export function weighForPreemption(
  state: ReplicatedState,
  spec: VmSpec,
  only?: NodeId,
): { readonly open: readonly WorkerRecord[]; readonly rejected: readonly Rejection[] } {
  const { able, unfit: rejected } = evaluateWorkers(state, { ...spec, cpus: 0, memoryMib: 0 });
  const open = able
    .filter(({ node }) => only === undefined || node === only)
    .map(({ node }) => state.workers.get(node) as WorkerRecord);
  return { open, rejected: rejected.slice(0, explainedLimit) };
}

/**
 * Returns the resources of a worker that are free for the VM `name`. If another VM waits there for preempted VMs to
 * end, the resources that it needs are not free, so no other VM can take them. The disk is that of `pool`.
 */
export function freeOn(
  state: ReplicatedState,
  worker: WorkerRecord,
  name: string,
  pool = storageOf(state.vms.get(name)?.spec ?? {}),
): Pick<Usage, "cpus" | "memoryMib" | "diskMib"> {
  const usage = state.usage.get(worker.node) ?? noUsage;
  let cpus = worker.cpus - usage.cpus;
  let memoryMib = worker.memoryMib - usage.memoryMib;
  for (const waiting of state.queued) {
    const vm = state.vms.get(waiting);
    if (waiting === name || vm?.owner !== worker.node || vm.placement.preempts === undefined) continue;
    cpus -= vm.spec.cpus;
    memoryMib -= vm.spec.memoryMib;
  }
  const diskMib = unassignedMib(state, worker, pool);
  // A negative value would also block the start and the failover of a VM whose disk is there already.
  return { cpus, memoryMib, diskMib: levelOf(state) < takeoverLevel ? diskMib : Math.max(0, diskMib) };
}

/**
 * Returns why a worker cannot take a VM, or null. The text follows the name of the worker. No resource is assigned
 * twice, not even processors.
 */
function unfitReason(state: ReplicatedState, worker: WorkerRecord, wanted: VmSpec): Phrase | null {
  const spec = withNeededPool(state, wanted);
  if (worker.admin !== "active" && !admitsTestGuest(state, worker, spec)) return phrase("not-active", worker.admin);
  if (spec.validation === undefined && awaitsPowerCut(state, worker.node)) return phrase("awaits-power-cut");
  if (state.leases.get(worker.node)?.held === false) return phrase("without-lease");
  if (levelOf(state) >= memberPlacementLevel && state.former.has(worker.node)) return phrase("no-member");
  return (
    equipmentMissing(state, worker, spec) ??
    (levelOf(state) < takeoverLevel ? null : firmwareMissing(state, worker, spec)) ??
    (hasCopyOn(state, spec, worker.node) ? null : portsKept(state, worker.node, spec)) ??
    (hasDisksOn(state, spec, worker.node) ? null : replicaSupportMissing(worker, spec)) ??
    poolUnavailable(worker, storageOf(spec)) ??
    lacking(freeOn(state, worker, spec.name, storageOf(spec)), spec) ??
    keptForFailover(state, worker, spec)
  );
}

/** Returns why a worker cannot run a VM with these settings, whatever its size, or null. */
export function unfitForSettings(state: ReplicatedState, worker: WorkerRecord, spec: VmSpec): Phrase | null {
  return unfitReason(state, worker, { ...spec, cpus: 0, memoryMib: 0, diskMib: 0 });
}

/** A test guest may enter a worker that an operator has emptied, and has named for the validation. */
function admitsTestGuest(state: ReplicatedState, worker: WorkerRecord, { validation }: VmSpec): boolean {
  if (validation === undefined || runningValidation(state)?.worker !== worker.node) return false;
  return worker.admin === "drained" && isEmptied(worker);
}

/** Other VMs only prefer to leave capacity for a failover. A test guest must leave it. */
function keptForFailover(state: ReplicatedState, { node }: WorkerRecord, spec: VmSpec): Phrase | null {
  if (spec.validation === undefined) return null;
  return (failoverRisk(state, spec)?.ofVm(node) ?? 0) > 0 ? phrase("kept-for-failover") : null;
}

/**
 * A volume moves into or out of Ceph only on its owner, so another worker needs the pool that has it now. A volume in
 * Ceph needs no additional space when its VM gets another worker.
 */
function withNeededPool(state: ReplicatedState, spec: VmSpec): VmSpec {
  const vm = state.cephPools.size === 0 ? undefined : state.vms.get(spec.name);
  if (vm === undefined || (vm.disk !== "shared" && !wantsCephPool(state, spec))) return spec;
  const storage = presentPoolOf(vm);
  return { ...spec, storage, ...(state.cephPools.has(storage) && { diskMib: 0 }) };
}

/**
 * Whether `node` has the replica of this VM. If two VMs with replicas there publish the same port, the first one that
 * fails over gets it.
 */
function hasCopyOn(state: ReplicatedState, { name }: VmSpec, node: NodeId): boolean {
  return state.replicaHolders.get(state.vms.get(name)?.uuid ?? "") === node;
}

/** Whether `node` has the primary copy or the replica. The VM may start there even if `node` cannot write a replica. */
function hasDisksOn(state: ReplicatedState, spec: VmSpec, node: NodeId): boolean {
  return state.vms.get(spec.name)?.owner === node || hasCopyOn(state, spec, node);
}

/** Returns which driver, machine type, pool, network, filter or port of the VM the worker cannot provide, or null. */
export function equipmentMissing(state: ReplicatedState, worker: WorkerRecord, spec: VmSpec): Phrase | null {
  if (!worker.drivers.includes(spec.driver)) return phrase("without-driver", spec.driver);
  return (
    machineMissing(state, worker, spec) ??
    poolLack(state, worker, storageOf(withNeededPool(state, spec))) ??
    bridgeMissing(worker, spec) ??
    overlayMissing(state, worker, spec) ??
    firewallMissing(worker, spec) ??
    portsTaken(state, worker.node, spec)
  );
}

/** Returns why the worker could not run the VM even without other VMs, or null. */
export function tooSmall({ cpus, memoryMib }: WorkerRecord, spec: VmSpec): Phrase | null {
  return spec.cpus > cpus || spec.memoryMib > memoryMib
    ? phrase("too-small", cpus, memoryMib, spec.cpus, spec.memoryMib)
    : null;
}

export function lacking(
  { cpus, memoryMib, diskMib }: ReturnType<typeof freeOn>,
  spec: Pick<VmSpec, "cpus" | "memoryMib" | "diskMib" | "storage">,
): Phrase | null {
  const lacks: Phrase[] = [];
  if (spec.cpus > cpus) lacks.push(phrase("free-cpus", Math.max(0, cpus), spec.cpus));
  if (spec.memoryMib > memoryMib) lacks.push(phrase("free-memory", Math.max(0, memoryMib), spec.memoryMib));
  const capacity = [Math.max(0, diskMib), spec.diskMib] as const;
  if (spec.diskMib > diskMib)
    lacks.push(
      spec.storage === undefined ? phrase("free-disk", ...capacity) : phrase("free-in-pool", ...capacity, spec.storage),
    );
  return lacks.length === 0 ? null : phrase("lacks-room", ...lacks);
}

function scoreOf(worker: WorkerRecord, usage: Usage, spec: VmSpec): number {
  return worker.memoryMib - usage.memoryMib - spec.memoryMib;
}

function noCapacity(state: ReplicatedState, spec: VmSpec, rejected: readonly Rejection[]): Refused {
  if (rejected.length === 0) return refuse("NO_CAPACITY", "no-worker", spec.name);
  const reasons = reasonsOf(state, rejected);
  return refuse("NO_CAPACITY", "no-room", spec.name, rejected.length - reasons.length, ...reasons);
}

function reasonsOf(state: ReplicatedState, rejected: readonly Rejection[]): readonly Phrase[] {
  return rejected
    .slice(0, explainedLimit)
    .map(({ node, reason }) => phrase("worker-unfit", state.workers.get(node)?.name ?? node, node, reason));
}
