/** Remembers which bridges the firewall of this machine blocks, because a status must not wait for its programs. */

import type { VmSpec } from "../../machine/model/records.ts";
import { bridgeObstacle, monotonicClock } from "../host/concrete.ts";
import type { Log } from "../host/log.ts";

const validMs = 5_000;

export class BridgeChecks {
  readonly #log: Log;
  /** By bridge. */
  readonly #checks = new Map<string, { obstacle: string | null; untilMs: number }>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** Returns the latest result for the bridges of a VM, and checks again in the background if that is old. */
  obstacleOf({ nics = [] }: VmSpec): string | null {
    const obstacles = nics.map(({ bridge }) => (bridge === undefined ? null : this.#latest(bridge)));
    return obstacles.find((obstacle) => obstacle !== null) ?? null;
  }

  #latest(bridge: string): string | null {
    const check = this.#checks.get(bridge) ?? { obstacle: null, untilMs: -Infinity };
    this.#checks.set(bridge, check);
    if (monotonicClock() < check.untilMs) return check.obstacle;
    check.untilMs = Infinity;
    void bridgeObstacle(bridge).then((obstacle) => {
      if (obstacle !== null && check.obstacle === null)
        this.#log.warn("guests on a bridge reach no other machine", { bridge, reason: obstacle });
      Object.assign(check, { obstacle, untilMs: monotonicClock() + validMs });
    });
    return check.obstacle;
  }
}
