/**
 * Finds firewall rules that have stayed different from those of the log. Like an ignored request (`open-requests.ts`),
 * that is a warning: the specification cannot demand that a worker ever sets them.
 */

import { titleOf } from "../../base/workload-name.ts";
import type { TraceLine } from "../../trace/event.ts";

const mostDifferentMs = 60_000;

/** Takes an accepted line, whose node has this `name`. Returns the warnings that it gives. */
export function differentRules(line: TraceLine, name: string): readonly string[] {
  if (line.event !== "ObserveFirewall" || line.differentMs < mostDifferentMs) return [];
  const different = line.networks.filter(({ wanted, found }) => wanted.join(" ") !== found.join(" "));
  return different.map(({ network, wanted, found }) => {
    const rules = `the firewall rules of ${titleOf(line.vm)} (${network})`;
    const inForce = found.length === 0 ? "unreadable or missing" : found.join(" ");
    const seconds = Math.floor(line.differentMs / 1000);
    const difference = `wanted ${wanted.join(" ")}, in force ${inForce}`;
    return `${name} has found ${rules} different from the log for ${seconds} s: ${difference}`;
  });
}
