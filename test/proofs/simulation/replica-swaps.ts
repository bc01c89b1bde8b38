/** Planted mistakes in the move of a replica in sync, and the runs that find them. */

import { apply } from "../../../src/core/state-machine/apply.ts";
import { copyKey } from "../../../src/core/state-machine/model/disks/volume-record.ts";
import { successorOf } from "../../../src/core/state-machine/state/query.ts";
import type { Store } from "../../../src/core/state-machine/state/state.ts";
import { commandOf } from "../../../src/sim/planted/reservations.ts";
import type { copyMistakes } from "./copy-mistakes.ts";
import { uuid, withoutCommand } from "./replicas.ts";

export const swapping = { untilMs: 40_000, deathShare: 0, swaps: true };

/** `ReplicaSwaps.tla` is checked with the same ones. */
export const swapMistakes: typeof copyMistakes = {
  "the guest is not held after the last round": { links: "not-held" },
  "the last round is left out": { links: "no-last-round" },
  "the guest goes on without a withdrawal": {
    rejectedAt: "AskDriver|OpenDisk",
    vmEffects: ({ id }, effects) =>
      effects.map((it) =>
        it.kind === "submit" && it.command.kind === "volume-withdraw" ? withoutCommand(it, id) : it,
      ),
  },
  "a late swap counts": {
    rejectedAt: "Apply",
    apply: () => (state, entry) => {
      const command = commandOf(entry);
      const next = successorOf(state, uuid);
      if (command?.kind === "volume-swap" && next !== undefined)
        (state as Store).copies.set(copyKey(uuid, next.node), { ...next, sinceIndex: command.since });
      return apply(state, entry);
    },
  },
};
