/** Remembers what keeps guests on the bridges of this machine from their network. A status must not wait for long. */

import { within } from "../../../base/time-limits.ts";
import { nicsOf } from "../../../core/state-machine/model/networks/nic.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import { bridgeObstacle } from "../../../drivers/network/bridge-firewall.ts";
import {
  type Bridges,
  bridgeWarnings,
  lastingWarnings,
  readBridges,
} from "../../../drivers/network/bridge-warnings.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { Log } from "../../host/log.ts";

const validMs = 5_000;
/** The settings of the bridges are read at most once in this time, and a status waits so long for them. */
const readingMs = 1_000;

export class BridgeChecks {
  readonly #log: Log;
  /** By bridge. */
  readonly #checks = new Map<string, { obstacle: string | null; untilMs: number }>();
  #bridges: Bridges = { links: [], ports: [] };
  #reading: Promise<void> = Promise.resolve();
  #readAtMs = -Infinity;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Returns the latest result for the bridges of a VM, and checks again in the background if that is old. */
  obstacleOf({ nics = [] }: VmSpec): string | null {
    const obstacles = nics.map(({ bridge }) => (bridge === undefined ? null : this.#latest(bridge)));
    return obstacles.find((obstacle) => obstacle !== null) ?? null;
  }

  /** Returns what keeps the guest from its network for good. */
  async cutOffOf(spec: VmSpec): Promise<string | undefined> {
    return this.obstacleOf(spec) ?? (await this.warningsOf(spec, lastingWarnings))[0];
  }

  /** Returns the warnings about VLANs and STP. If reading the bridges is slow, it uses the previous settings. */
  async warningsOf(spec: VmSpec, find = bridgeWarnings): Promise<readonly string[]> {
    const nics = nicsOf(spec).filter(({ bridge }) => bridge !== undefined);
    if (nics.length === 0) return [];
    if (monotonicClock() >= this.#readAtMs) this.#reading = this.#read();
    await within(readingMs, this.#reading, undefined);
    return [...new Set(nics.flatMap((nic) => find(this.#bridges, nic)))];
  }

  async #read(): Promise<void> {
    this.#readAtMs = Infinity;
    this.#bridges = await readBridges().catch((error: unknown) => {
      this.#log.debug("the bridges could not be read", { error: String(error) });
      return { links: [], ports: [] };
    });
    this.#readAtMs = monotonicClock() + readingMs;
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
