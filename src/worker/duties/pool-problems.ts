/** The problems of the pools of workers that open incidents. */

import { incidentKey, type Problem } from "../../machine/model/cluster/incident-record.ts";
import { fillingShares, isFilling, type WorkerPool } from "../../machine/model/disks/pool-record.ts";
import type { MachineState } from "../../machine/state/state.ts";

export function poolProblems(machine: MachineState): readonly Problem[] {
  return machine.workers.keys().flatMap((node) => {
    const { name: worker = node, pools = [] } = machine.workers.get(node) ?? {};
    return pools.flatMap((pool): readonly Problem[] => {
      if (pool.kind !== "directory") return [];
      const named = { about: `${node}/${pool.name}`, subject: `${pool.name} of worker ${worker}` };
      const filling = fillingProblem(machine, named, pool);
      if (pool.problem === undefined) return filling;
      return [...filling, { kind: "pool-unavailable", ...named, detail: `it ${pool.problem}` }];
    });
  });
}

export function fillingProblem(
  { incidents }: MachineState,
  named: Pick<Problem, "about" | "subject">,
  pool: WorkerPool,
): readonly Problem[] {
  const filling = {
    kind: "pool-filling",
    ...named,
    detail: `${pool.freeMib} of ${pool.totalMib} MiB are free`,
  } as const;
  const share = incidents.has(incidentKey(filling)) ? fillingShares.end : fillingShares.begin;
  return isFilling(pool, share) ? [filling] : [];
}
