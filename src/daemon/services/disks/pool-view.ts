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
import type { MachineState } from "../../../core/state-machine/state/state.ts";
import { phrase, textOf } from "../../../core/state-machine/texts/wording.ts";
import type { PoolView } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";

/** Returns the pools of all workers, by pool and worker. */
export function poolViews(machine: MachineState): Init<PoolView>[] {
  const workers = listWorkers(machine).map(({ worker }) => worker);
  const local = workers.flatMap((worker) =>
    [defaultPool, ...addedPools(worker).map(({ name }) => name)].map((name) => poolView(machine, worker, name)),
  );
  const inCeph = listCephPools(machine).flatMap((pool) =>
    workers.length === 0 ? [ofCluster(machine, pool)] : workers.map((worker) => onWorker(machine, pool, worker)),
  );
  const views = [...local, ...inCeph];
  const keyOf = ({ name, worker }: Init<PoolView>): string => `${name} ${worker}`;
  return views.sort((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}

export function poolView(machine: MachineState, worker: WorkerRecord, name: Name): Init<PoolView> {
  const pool = poolOn(worker, name);
  const { kind = "directory", path = "", totalMib = 0, freeMib = 0, problem = "" } = pool ?? {};
  const isSilent = isExpired(machine, worker.node);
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
    unassignedMib: Math.max(0, unassignedMib(machine, worker, name)),
    totalMib,
    freeMib,
  };
}

/** Returns a Ceph pool without a worker. It is available if any worker can use it. */
export function cephPoolView(machine: MachineState, name: Name): Init<PoolView> | null {
  const pool = machine.cephPools.get(name);
  if (pool === undefined) return null;
  const views = listWorkers(machine).map(({ worker }) => onWorker(machine, pool, worker));
  const best = ["available", "filling", "unavailable"].flatMap((state) => views.filter((it) => it.state === state));
  return { ...(best[0] ?? ofCluster(machine, pool)), nodeId: "", worker: "" };
}

function ofCluster(machine: MachineState, { name, cephPool, sizeMib, isUnconfirmed }: CephPoolRecord) {
  const space = { sizeMib, unassignedMib: Math.max(0, unassignedCephMib(machine, name)) };
  return { name, kind: "ceph", path: cephPool, state: isUnconfirmed === true ? "unconfirmed" : "unknown", ...space };
}

function onWorker(machine: MachineState, pool: CephPoolRecord, worker: WorkerRecord): Init<PoolView> {
  const reported = poolView(machine, worker, pool.name);
  const hasReported = reported.kind === "ceph" && pool.isUnconfirmed !== true;
  return { ...reported, ...ofCluster(machine, pool), ...(hasReported && { state: reported.state ?? "" }) };
}

/** Returns why the owner cannot reach the disks of a VM, or null. */
export function poolWait(machine: MachineState, vm: VmRecord): string | null {
  const pool = presentPoolOf(vm);
  if (machine.cephPools.get(pool)?.isUnconfirmed === true && hasVolume(vm.spec))
    return textOf(phrase("pool-unconfirmed", pool), levelOf(machine));
  const worker = pool === defaultPool || !hasVolume(vm.spec) ? undefined : machine.workers.get(vm.owner);
  const lack = worker === undefined ? null : (poolMissing(worker, pool) ?? poolUnavailable(worker, pool));
  return lack === null ? null : `worker ${worker?.name} ${textOf(lack, levelOf(machine))}`;
}

/** Returns why no worker can take over a VM in Ceph, if its pool is the cause; otherwise null. */
export function cephPoolOutage(machine: MachineState, vm: VmRecord): string | null {
  const pool = isOnCephPool(machine, vm) ? cephPoolView(machine, presentPoolOf(vm)) : null;
  if (pool?.state === "unconfirmed") return poolWait(machine, vm);
  return pool?.state === "unavailable" ? `no worker can use its pool ${pool.name}, which ${pool.problem}` : null;
}
