/** Pools, and the pool of a VM, as clients see them. */

import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import {
  poolMissing,
  poolUnavailable,
  unassignedMib,
  unassignedCephMib,
} from "../../../core/state-machine/decisions/placement/pool-capacity.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import {
  addedPools,
  defaultPool,
  isFilling,
  poolOn,
  presentPoolOf,
} from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, VmRecord, WorkerRecord } from "../../../core/state-machine/model/records.ts";
import type { CephPoolRecord } from "../../../core/state-machine/model/disks/ceph-pool-record.ts";
import { hasVolume } from "../../../core/state-machine/model/disks/volume-record.ts";
import { listWorkers } from "../../../core/state-machine/state/query.ts";
import { isOnCephPool, listCephPools } from "../../../core/state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";
import type { PoolView } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";

/** Returns the pools of all workers, by pool and worker. */
export function poolViews(state: ReplicatedState): Init<PoolView>[] {
  const workers = listWorkers(state).map(({ worker }) => worker);
  const local = workers.flatMap((worker) =>
    [defaultPool, ...addedPools(worker).map(({ name }) => name)].map((name) => poolView(state, worker, name)),
  );
  const inCeph = listCephPools(state).flatMap((pool) =>
    workers.length === 0 ? [ofCluster(state, pool)] : workers.map((worker) => onWorker(state, pool, worker)),
  );
  const views = [...local, ...inCeph];
  const keyOf = ({ name, worker }: Init<PoolView>): string => `${name} ${worker}`;
  return views.sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}

export function poolView(state: ReplicatedState, worker: WorkerRecord, name: Name): Init<PoolView> {
  const pool = poolOn(worker, name);
  const { kind = "directory", path = "", totalMib = 0, freeMib = 0, problem = "" } = pool ?? {};
  const isSilent = isExpired(state, worker.node);
  const usable = pool !== undefined && isFilling(pool) ? "filling" : "available";
  return {
    name,
    kind,
    nodeId: worker.node,
    worker: worker.name,
    path,
    state: isSilent ? "unknown" : problem === "" ? usable : "unavailable",
    problem: isSilent ? "" : problem,
    sizeMib: name === defaultPool ? worker.diskMib : (pool?.sizeMib ?? 0),
    unassignedMib: Math.max(0, unassignedMib(state, worker, name)),
    totalMib,
    freeMib,
  };
}

/** Returns a Ceph pool without a worker. It is available if any worker can use it. */
export function cephPoolView(state: ReplicatedState, name: Name): Init<PoolView> | null {
  const pool = state.cephPools.get(name);
  if (pool === undefined) return null;
  const views = listWorkers(state).map(({ worker }) => onWorker(state, pool, worker));
  const best = ["available", "filling", "unavailable"].flatMap((state) => views.filter((it) => it.state === state));
  return { ...(best[0] ?? ofCluster(state, pool)), nodeId: "", worker: "" };
}

function ofCluster(state: ReplicatedState, { name, cephPool, sizeMib, isUnconfirmed }: CephPoolRecord) {
  const space = { sizeMib, unassignedMib: Math.max(0, unassignedCephMib(state, name)) };
  return { name, kind: "ceph", path: cephPool, state: isUnconfirmed === true ? "unconfirmed" : "unknown", ...space };
}

function onWorker(state: ReplicatedState, pool: CephPoolRecord, worker: WorkerRecord): Init<PoolView> {
  const reported = poolView(state, worker, pool.name);
  const hasReported = reported.kind === "ceph" && pool.isUnconfirmed !== true;
  return { ...reported, ...ofCluster(state, pool), ...(hasReported && { state: reported.state ?? "" }) };
}

/** Returns why the owner cannot reach the disks of a VM, or null. */
export function poolWait(state: ReplicatedState, vm: VmRecord): string | null {
  const pool = presentPoolOf(vm);
  if (state.cephPools.get(pool)?.isUnconfirmed === true && hasVolume(vm.spec))
    return textOf(phrase("pool-unconfirmed", pool), levelOf(state));
  const worker = pool === defaultPool || !hasVolume(vm.spec) ? undefined : state.workers.get(vm.owner);
  const lack = worker === undefined ? null : (poolMissing(worker, pool) ?? poolUnavailable(worker, pool));
  return lack === null ? null : `worker ${worker?.name} ${textOf(lack, levelOf(state))}`;
}

/** Returns why no worker can take over a VM in Ceph, if its pool is the cause; otherwise null. */
export function cephPoolOutage(state: ReplicatedState, vm: VmRecord): string | null {
  const pool = isOnCephPool(state, vm) ? cephPoolView(state, presentPoolOf(vm)) : null;
  if (pool?.state === "unconfirmed") return poolWait(state, vm);
  return pool?.state === "unavailable" ? `no worker can use its pool ${pool.name}, which ${pool.problem}` : null;
}
