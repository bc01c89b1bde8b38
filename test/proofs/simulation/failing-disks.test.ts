/** A VM whose own disk fails moves to its replica (row D5), and loses nothing that its guest has flushed. */

import { expect, test } from "vitest";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { Steps } from "./pinned-vms.ts";
import { CopyOperator, name, uuid } from "./replicas.ts";
import { expectValidResult } from "./valid-result.ts";

type Trouble = (owner: SimulatedNode, keeper: SimulatedNode) => SimulatedNode | null;

/** Each returns the node whose daemon dies during the move. */
const troubles: Readonly<Record<string, Trouble>> = {
  nothing: () => null,
  "its own daemon": (owner) => owner,
  "the daemon of its copy": (_, keeper) => keeper,
};

test.each(Object.entries(troubles))("a VM leaves each disk that fails while %s dies", async (_, dying) => {
  let moves = 0;
  const delaysMs = [0, 25, 40, 60, 100];
  function* steps(ops: CopyOperator): Steps {
    yield* ops.createWithCopy();
    for (const delayMs of delaysMs) {
      const owner = ops.ownerOf(name)!;
      const keeper = ops.keeper!;
      yield 250;
      owner.host.volumes.fail(uuid, delayMs % 2 === 0 ? "failed" : "full");
      yield delayMs;
      const node = dying(owner, keeper);
      node?.crash("kept");
      yield 50;
      node?.start();
      while (ops.ownerOf(name) !== keeper) yield 20;
      if (yield* ops.untilInSync()) moves += 1;
    }
  }
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    ops.run(steps(ops));
  };
  const isOver = (): boolean => moves === delaysMs.length;
  const result = simulate({ nodes: 3, clients: 0, leases: true, seed: 1, seconds: 60, faults: [], script, isOver });
  expect([moves, result.problems]).toEqual([delaysMs.length, []]);
  await expectValidResult(result);
});
