/** Options for simulated clusters whose VMs have disks and move all the time. */

import type { Chance } from "../../../src/sim/world/chance.ts";
import { swarm } from "../../../src/sim/faults/fault-kinds.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";

export const movingDisks = { leases: true, clients: 4, thinkMs: 60, vmShare: 0.85, upgrade: false } as const;

/** Returns a cluster that runs for half a minute with the faults that its seed selects, and always with crashes. */
export function movingDisksOf(chance: Chance): SimulationOptions {
  return {
    ...movingDisks,
    seed: chance.below(2 ** 31),
    nodes: 3 + chance.below(3),
    seconds: 30,
    faults: [...new Set([...swarm(chance), "crash" as const])],
    moveShare: 0.85,
    pace: chance.pick([0.3, 1, 1]),
    thinkMs: chance.pick([20, 60, 200]),
  };
}
