/**
 * Presents the troubles of pools as problems. A directory is a pool of one worker. A pool in Ceph is one incident,
 * however many workers notice that it is down or full.
 */

import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import { incidentKey, type Problem } from "../../state-machine/model/cluster/incident-record.ts";
import type { CephPoolRecord } from "../../state-machine/model/disks/ceph-pool-record.ts";
import { fillingShares, isFilling, poolOn } from "../../state-machine/model/disks/pool-record.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { nodeTroubleTable } from "../../state-machine/model/troubles/node-troubles.ts";
import { listCephPools } from "../../state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { type Surveyed, type TimedProblem, usualAfterMs } from "./trouble-problems.ts";

interface PoolProblem extends TimedProblem {
  readonly pool: string;
  readonly isInCeph: boolean;
}

export function poolProblems(state: ReplicatedState, nodes: readonly Surveyed[]): readonly TimedProblem[] {
  const all = nodes.flatMap(({ id, name, findings }) =>
    findings.flatMap(({ kind: trouble, part: pool, detail = "" }): readonly PoolProblem[] => {
      const { kind, afterMs = usualAfterMs } = nodeTroubleTable[trouble]?.incident ?? {};
      if (pool === undefined || kind === undefined) return [];
      const problem = { kind, about: `${id}/${pool}`, subject: `${pool} of worker ${name}`, detail };
      return [{ problem, afterMs, pool, isInCeph: poolOn(state.workers.get(id), pool)?.kind === "ceph" }];
    }),
  );
  const ofCeph = listCephPools(state).flatMap((row) => {
    const ofWorkers = all.filter(({ pool, isInCeph }) => isInCeph && pool === row.name);
    return cephProblems(state, row, ofWorkers);
  });
  return [...all.filter(({ isInCeph }) => !isInCeph), ...ofCeph];
}

function cephProblems(state: ReplicatedState, row: CephPoolRecord, found: readonly TimedProblem[]) {
  const { name, isUnconfirmed } = row;
  const whole = (problem: Pick<Problem, "kind" | "detail">): TimedProblem => ({
    problem: { ...problem, about: `ceph/${name}`, subject: name },
    afterMs: 0,
  });
  const problems = found.map(({ problem }) => problem);
  const filling = problems.filter(({ kind }) => kind === "pool-filling").slice(0, 1);
  const cutOff = problems.filter(({ kind }) => kind === "pool-unavailable");
  const unconfirmed = `it is unconfirmed after a recovery; see \`blixard pool confirm ${name} --help\``;
  const outage = cutOff.length === usersOf(state, name).length ? cutOff[0]?.detail : undefined;
  const detail = isUnconfirmed === true ? unconfirmed : outage;
  // An outage begins as the problem of single workers, so these wait.
  const single = cutOff
    .filter((problem) => detail === undefined || state.incidents.has(incidentKey(problem)))
    .map((problem) => ({ problem, afterMs: usualAfterMs }));
  return [
    ...filling.map(whole),
    ...(detail === undefined ? [] : [whole({ kind: "pool-unavailable", detail })]),
    ...single,
  ];
}

/** The last report of a failed worker says nothing about the present. */
function usersOf(state: ReplicatedState, pool: string): readonly NodeId[] {
  const { workers } = state;
  return workers.keys().filter((node) => poolOn(workers.get(node), pool)?.kind === "ceph" && !isExpired(state, node));
}

/** An incident ends at a larger share than it begins. `holder` is a worker, or `ceph`. */
export function isStillFilling(state: ReplicatedState, holder: string, name: string): boolean {
  const nodes = holder === "ceph" ? usersOf(state, name) : [holder];
  const pools = nodes.flatMap((node) => poolOn(state.workers.get(node), name) ?? []);
  return pools.some((pool) => isFilling(pool, fillingShares.end));
}
