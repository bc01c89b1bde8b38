/** Planted bugs of upgrades, with nodes that run different programs or a leader that raises the level. */

import { apply, type AppliedEntry } from "../../core/state-machine/apply.ts";
import { workingLevel } from "../../core/state-machine/model/level.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { PlantedBug } from "./planted-bug.ts";

/** Returns the newest level that the program of `node` supports, and its `apply` function. */
function programOf({ id, world }: SimulatedNode): { readonly most: number; readonly applies: typeof apply } {
  return world.upgrade?.nodes.get(id) ?? { most: workingLevel, applies: apply };
}

/** Calls `run` while the state appears to be at `level`. */
function withLevel<T>({ scalars }: ReplicatedState, level: number, run: () => T): T {
  const table = scalars as { peek: typeof scalars.peek };
  const { peek } = table;
  table.peek = (key) => (key === "level" ? level : peek.call(scalars, key));
  try {
    return run();
  } finally {
    table.peek = peek;
  }
}

/** A field of a command that no level supports yet. */
const laterField = ',"uses":2';

function textOf({ payload }: AppliedEntry): string {
  return payload instanceof Uint8Array
    ? Buffer.from(payload).toString()
    : payload.run.toString("utf8", payload.start, payload.end);
}

const inUpgrades: readonly (() => PlantedBug)[] = [
  () => ({
    name: "level-read-from-program",
    caughtBy: ["Apply"],
    apply: (node) => {
      const { most, applies } = programOf(node);
      return (state, entry) =>
        most === workingLevel ? applies(state, entry) : withLevel(state, most, () => applies(state, entry));
    },
  }),
  () => ({ name: "level-raised-without-a-fence", caughtBy: ["Apply"], raisesWithoutFence: true }),
  () => ({ name: "removed-nodes-counted-before-a-raise", caughtBy: ["level"], countsRemovedNodes: true }),
  () => ({
    name: "new-command-at-the-old-level",
    caughtBy: ["Apply"],
    apply: (node) => {
      const { most, applies } = programOf(node);
      return (state, entry) => {
        const text = most === workingLevel ? "" : textOf(entry);
        return applies(
          state,
          text.includes(laterField) ? { ...entry, payload: Buffer.from(text.replace(laterField, "")) } : entry,
        );
      };
    },
  }),
];

export const plantedUpgrades = inUpgrades.map((make) => (): PlantedBug => ({ ...make(), showsInUpgrade: true }));
