/** Texts about storage pools; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

export const poolWordings = {
  // These texts follow the name of a worker.
  "without-pool": (pool: string) => `has no pool ${pool}`,
  "pool-unavailable": (pool: string, problem: string) => `cannot use its pool ${pool}, which ${problem}`,

  "free-in-pool": (free: number, needed: number, pool: string) => `${free} of ${needed} MiB in pool ${pool}`,
  "storage-without-place": (vm: string, pool: string, worker: string, why: string) =>
    `the disks of ${titleOf(vm)} cannot move to pool ${pool}: worker ${worker} ${why}`,
  "files-in-other-pool": (vm: string, worker: string, pool: string) =>
    withHints(
      `worker ${worker} has a copy of the disks of ${titleOf(vm)} in pool ${pool}, which a live migration would use`,
      withFlags`name another worker with ${flag("to")}, or leave out ${flag("live")}`,
    ),
  "disks-in-pool": (pool: string, former: string) => `its disks are in pool ${pool} instead of ${former}`,
  "pool-added": (pool: string, path: string, sizeMib: number) => `pool ${pool} in ${path}, ${sizeMib} MiB`,
  "pool-problem": (pool: string, problem: string) => `pool ${pool} ${problem}`,
  "pool-named": (pool: string) => `pool ${pool}`,
} as const satisfies Readonly<Record<string, Wording>>;
