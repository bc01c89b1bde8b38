/** Pools, and the pool of a VM, as clients see them. */

import { isExpired } from "../../../machine/decisions/lease.ts";
import { poolMissing, poolUnavailable, unassignedMib } from "../../../machine/decisions/pool-room.ts";
import { levelOf } from "../../../machine/model/level.ts";
import { addedPools, defaultPool, isFilling, poolOn, presentPoolOf } from "../../../machine/model/pool-record.ts";
import type { Name, VmRecord, WorkerRecord } from "../../../machine/model/records.ts";
import { hasVolume } from "../../../machine/model/volume-record.ts";
import { listWorkers } from "../../../machine/state/query.ts";
import type { MachineState } from "../../../machine/state/state.ts";
import { textOf } from "../../../machine/texts/wording.ts";
import type { PoolView } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";

/** Returns the pools of all workers, by pool and worker. */
export function poolViews(machine: MachineState): Init<PoolView>[] {
  const views = listWorkers(machine).flatMap(({ worker }) =>
    [defaultPool, ...addedPools(worker).map(({ name }) => name)].map((name) => poolView(machine, worker, name)),
  );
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

/** Returns why the owner cannot reach the disks of a VM, or null. */
export function poolWait(machine: MachineState, vm: VmRecord): string | null {
  const pool = presentPoolOf(vm);
  const worker = pool === defaultPool || !hasVolume(vm.spec) ? undefined : machine.workers.get(vm.owner);
  const lack = worker === undefined ? null : (poolMissing(worker, pool) ?? poolUnavailable(worker, pool));
  return lack === null ? null : `worker ${worker?.name} ${textOf(lack, levelOf(machine))}`;
}
