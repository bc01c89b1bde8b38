/**
 * The next step after a refusal with `NO_CAPACITY`. Rows of the state store refusals, and those of frozen levels must
 * not change. So the daemon derives the advice from the phrase when it answers.
 */

import { says } from "../../core/state-machine/texts/phrase-match.ts";
import type { Text } from "../../core/state-machine/texts/phrase.ts";
import type { WordingName } from "../../core/state-machine/texts/wording.ts";

const advice: readonly (readonly [readonly WordingName[], string])[] = [
  // A daemon checks its drivers when it starts, and the cluster learns of them when the worker registers.
  [
    ["without-driver"],
    "`blixard node status` at that worker says what the driver needs. When it is installed, restart the daemon and repeat `blixard worker register` with its flags.",
  ],
  [
    ["without-pool", "pool-unavailable", "free-in-pool"],
    "`blixard pool list` shows the pools of each worker with their state and their capacity. `blixard pool add` adds one, or changes its size.",
  ],
  [
    ["no-room-for-copy"],
    "A replica needs another worker that could run the VM and has enough free disk. `blixard worker list` shows each worker. Give one what the reason names, add a worker, or keep only one copy of the disk.",
  ],
  [
    ["lacks-room", "disk-without-room"],
    "`blixard worker list` shows what is free. Ask for less, stop or move other VMs, add a worker, or let one offer more with `blixard worker register`.",
  ],
  [
    ["no-room", "no-room-there"],
    "`blixard worker list` shows the state of each worker. Change the setting or the worker that the reason names, or add a worker.",
  ],
];

/** Returns undefined for refusals that have their advice in the text, such as those of quotas. */
export function capacityAdvice(refusal: Text): string | undefined {
  return advice.find(([names]) => says(refusal, ...names))?.[1];
}
