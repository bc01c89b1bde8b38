/**
 * A node that joins while the leader loses its majority, dies or is removed, or while the joining node itself dies.
 * Another change of members may come between the first request and its repetition. The seed selects what happens, and
 * when.
 */

import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";

/** The first request of the join. */
const askedMs = 500;

export function playInterruptedJoin(seed: number): SimulationResult {
  return simulate({ seed, nodes: 3 + 2 * (seed % 2), seconds: 12, faults: [], clients: 2, vmShare: 0, script });
}

function script(parts: SimulationParts): void {
  const { world, operator, newNode } = parts;
  const { scheduler, network } = world;
  const chance = world.chance.stream("interrupted join");
  const after = (ms: number, run: () => void): void => void scheduler.after(ms, run);
  const leader = leaderOf(world) as SimulatedNode;
  const others = [...world.nodes.values()].filter((node) => node !== leader);
  const joiner = newNode();
  joiner.start();

  const change = { kind: "add-learner", member: joiner.member } as const;
  after(askedMs, () => leader.enter(() => leader.ask({ kind: "change", change }, () => {})));
  // Before, during or after the replication of the entry that adds the node.
  after(askedMs + chance.between(-2, 8), () => {
    const links = network.separate(
      [leader.id],
      others.map(({ id }) => id),
    );
    after(chance.between(1_000, 6_000), () => network.repair(links));
  });
  if (chance.happens(0.6)) crash(leader, askedMs + chance.between(5, 1_000));
  if (chance.happens(0.4)) crash(joiner, askedMs + chance.between(0, 3_000));

  after(askedMs + chance.between(200, 1_500), () => {
    if (chance.happens(0.3)) operator.enqueueRemoval(leader.id);
    if (chance.happens(0.7)) operator.enqueueJoin(newNode(), chance.happens(0.5));
    after(chance.between(0, 3_000), () => {
      operator.enqueueJoin(joiner, chance.happens(0.5));
      if (chance.happens(0.4)) leave();
    });
  });

  function crash(node: SimulatedNode, ms: number): void {
    after(ms, () => node.crash(chance.pick(["kept", "lost"])));
    after(ms + chance.between(10, 4_000), () => node.start());
  }

  /** Removes the node, perhaps before it knows that it was a member. */
  function leave(): void {
    if (chance.happens(0.5)) {
      const rest = [...world.nodes.keys()].filter((id) => id !== joiner.id);
      const links = network.separate([joiner.id], rest);
      after(chance.between(500, 3_000), () => network.repair(links));
    }
    operator.enqueueRemoval(joiner.id);
  }
}
