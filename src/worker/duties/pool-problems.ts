/** The problems of pools that open incidents. */

import { incidentKey, type Problem } from "../../machine/model/incident-record.ts";
import { fillingShares, isFilling } from "../../machine/model/pool-record.ts";
import type { MachineState } from "../../machine/state/state.ts";

export function poolProblems({ workers, incidents }: MachineState): readonly Problem[] {
  return workers.keys().flatMap((node) => {
    const { name: worker = node, pools = [] } = workers.get(node) ?? {};
    return pools.flatMap((pool): readonly Problem[] => {
      const named = { about: `${node}/${pool.name}`, subject: `${pool.name} of worker ${worker}` };
      const detail = `${pool.freeMib} of ${pool.totalMib} MiB are free`;
      const filling = { kind: "pool-filling", ...named, detail } as const;
      const share = incidents.has(incidentKey(filling)) ? fillingShares.end : fillingShares.begin;
      const problems: Problem[] = isFilling(pool, share) ? [filling] : [];
      if (pool.problem !== undefined)
        problems.push({ kind: "pool-unavailable", ...named, detail: `it ${pool.problem}` });
      return problems;
    });
  });
}
