/** Options for simulated clusters with a high load. */

import type { Chance } from "../../../src/sim/world/chance.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";

/** Time of a request without the pause after it. */
const requestMs = 15;
const leastSeconds = 5;

/** Returns the options with fewer seconds if the clients would send more than `most` requests. */
export function withFewerRequests(options: SimulationOptions, most: number): SimulationOptions {
  const { clients = 1, thinkMs = 0, seconds } = options;
  const aSecond = (clients * 1000) / (thinkMs + requestMs);
  return { ...options, seconds: Math.min(seconds, Math.max(leastSeconds, Math.ceil(most / aSecond))) };
}

/**
 * Returns a cluster that runs for some seconds with many clients. They hardly pause, and also create VMs, services,
 * tasks and networks.
 */
export function randomOptions(chance: Chance): SimulationOptions {
  const leases = chance.happens(0.7);
  return {
    seed: chance.below(2 ** 31),
    nodes: 3 + chance.below(3),
    seconds: 5 + chance.below(15),
    faults: "swarm",
    pace: chance.pick([0.5, 1, 2]),
    clients: chance.pick([4, 10, 20, 40]),
    thinkMs: chance.pick([1, 10, 50, 200]),
    vmShare: chance.pick([0, 0.1, 0.5]),
    programShare: chance.pick([0, 0.3]),
    leases,
    scarce: leases && chance.happens(0.4),
    networkShare: leases ? chance.pick([0, 0.4]) : 0,
  };
}
