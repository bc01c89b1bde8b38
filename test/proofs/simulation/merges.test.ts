/**
 * The lines of several nodes are merged by logical clocks. Any clocks that respect causality are valid. A correct run
 * must be accepted with all of them, also with regard to reads, because the check compares the steps of different
 * nodes.
 */

import { test } from "vitest";
import { Chance } from "../../../src/sim/world/chance.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationOptions } from "../../../src/sim/simulate.ts";
import { expectValidResult } from "./valid-result.ts";

type Script = NonNullable<SimulationOptions["script"]>;

/**
 * Makes the logical clock of a random node jump forward at times, so that its next lines come after lines of other
 * nodes that do not depend on them.
 */
function jumpingClocks(seed: number): Script {
  const chance = new Chance(seed).stream("merges");
  return ({ world }) => {
    const jump = (): void => {
      const node = chance.pick([...world.nodes.values()]);
      node.observe(node.traceClock + chance.below(400));
      world.scheduler.after(chance.between(1, 60), jump);
    };
    jump();
  };
}

test.for([1, 2, 3, 4])("seed %i", { timeout: 300_000 }, async (seed) => {
  await expectValidResult(
    simulate({
      seed,
      nodes: 3,
      seconds: 10,
      faults: "swarm",
      clients: 6,
      thinkMs: 25,
      vmShare: 0,
      script: jumpingClocks(seed),
    }),
  );
});
