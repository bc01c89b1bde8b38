/**
 * Decides when the firewall rules of one guest are read back, and which readings get a trace line.
 *
 * Rules are read when the wanted ones change, every few seconds while they differ, and otherwise once a minute. A
 * reading gets a line if it is not the same as the last one, and once more when a difference has lasted for
 * `mostDifferentMs`. So an idle node writes nothing, even if its rules stay wrong.
 */

import type { TracedFirewall, TracedRules } from "../../trace/lines/traced-observation.ts";

/** From this time on, `verify` warns of a difference. */
export const mostDifferentMs = 60_000;
const readEveryMs = { different: 5_000, equal: 60_000 };
/** A longer time between two readings does not count: the daemon has stood still, and could not set the rules. */
const longestStepMs = 3 * readEveryMs.different;

export class FirewallLines {
  /** The settings for which the rules were last read. */
  #settings: string | undefined;
  #readMs = 0;
  #traced: string | undefined;
  /** Undefined if the last reading had the wanted rules. */
  #differentMs: number | undefined;

  /** `settings` is a text that changes with the wanted rules. */
  isDue(settings: string, nowMs: number): boolean {
    const everyMs = readEveryMs[this.#differentMs === undefined ? "equal" : "different"];
    return settings !== this.#settings || nowMs >= this.#readMs + everyMs;
  }

  /** Returns undefined if the reading needs no line. */
  lineFor(settings: string, networks: readonly TracedRules[], nowMs: number): TracedFirewall | undefined {
    const beforeMs = settings === this.#settings ? this.#differentMs : undefined;
    const differentMs = beforeMs === undefined ? 0 : beforeMs + Math.min(nowMs - this.#readMs, longestStepMs);
    const isDifferent = networks.some(({ wanted, found }) => wanted.join(" ") !== found.join(" "));
    const isOverdue = isDifferent && differentMs >= mostDifferentMs;
    const traced = JSON.stringify([networks, isOverdue]);
    const isNew = traced !== this.#traced;
    this.#settings = settings;
    this.#readMs = nowMs;
    this.#traced = traced;
    this.#differentMs = isDifferent ? differentMs : undefined;
    if (!isNew || networks.length === 0) return undefined;
    return { event: "ObserveFirewall", networks, differentMs: isDifferent ? Math.floor(differentMs) : 0 };
  }
}
