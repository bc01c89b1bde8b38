/** The problems of Ceph pools that open incidents. An outage is one incident, however many workers notice it. */

import { isExpired } from "../../machine/decisions/failover/lease.ts";
import { incidentKey, type Problem } from "../../machine/model/cluster/incident-record.ts";
import { poolOn, type WorkerPool } from "../../machine/model/disks/pool-record.ts";
import type { WorkerRecord } from "../../machine/model/records.ts";
import type { CephPoolRecord } from "../../machine/model/disks/ceph-pool-record.ts";
import { listWorkers } from "../../machine/state/query.ts";
import { listCephPools } from "../../machine/state/ceph-volumes.ts";
import type { MachineState } from "../../machine/state/state.ts";
import { fillingProblem } from "./pool-problems.ts";

interface Report {
  readonly worker: WorkerRecord;
  readonly pool: WorkerPool;
}

/** Returns the problems of whole pools, and those of single workers that have an incident already. */
export function cephProblems(machine: MachineState): readonly Problem[] {
  return listCephPools(machine).flatMap((row) => {
    const reports = reportsOn(machine, row);
    const named = { about: `ceph/${row.name}`, subject: row.name };
    const [fullest] = reports.filter(({ pool }) => pool.totalMib > 0).sort((a, b) => a.pool.freeMib - b.pool.freeMib);
    const detail = outageOf(row, reports);
    return [
      ...(fullest === undefined ? [] : fillingProblem(machine, named, fullest.pool)),
      ...(detail === null ? [] : [{ kind: "pool-unavailable", ...named, detail } as const]),
      ...ofWorkers(reports).filter((problem) => machine.incidents.has(incidentKey(problem))),
    ];
  });
}

/** Returns the workers that cannot use a pool which others can. An outage looks the same in its first seconds. */
export function cutOffWorkers(machine: MachineState): readonly Problem[] {
  return listCephPools(machine).flatMap((row) => {
    const reports = reportsOn(machine, row);
    if (outageOf(row, reports) !== null) return [];
    return ofWorkers(reports).filter((problem) => !machine.incidents.has(incidentKey(problem)));
  });
}

/** The last report of a failed worker says nothing about the present. */
function reportsOn(machine: MachineState, { name }: CephPoolRecord): readonly Report[] {
  return listWorkers(machine).flatMap(({ worker }) => {
    const pool = poolOn(worker, name);
    return pool?.kind !== "ceph" || isExpired(machine, worker.node) ? [] : [{ worker, pool }];
  });
}

function outageOf({ name, isUnconfirmed }: CephPoolRecord, reports: readonly Report[]): string | null {
  if (isUnconfirmed === true) return `it is unconfirmed after a recovery; see \`blixard pool confirm ${name} --help\``;
  const [first] = reports;
  const isDown = first !== undefined && reports.every(({ pool }) => pool.problem !== undefined);
  return isDown ? `it ${first.pool.problem}` : null;
}

function ofWorkers(reports: readonly Report[]): readonly Problem[] {
  return reports.flatMap(({ worker, pool: { name, problem } }) => {
    const named = { about: `${worker.node}/${name}`, subject: `${name} of worker ${worker.name}` };
    return problem === undefined ? [] : [{ kind: "pool-unavailable", ...named, detail: `it ${problem}` } as const];
  });
}
