/** Scripted runs with one VM that has a replica. */

import { expect } from "vitest";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { Steps } from "./pinned-vms.ts";
import { CopyOperator, name } from "./replicas.ts";

/** Runs these steps to their end or to the expected problems, beginning with a VM whose copy is in sync. */
export function play(steps: (ops: CopyOperator) => Steps, nodes = 3, seconds = 60, problems: readonly unknown[] = []) {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    function* all(): Steps {
      yield* ops.createWithCopy();
      yield* steps(ops);
      isOver = true;
    }
    ops.run(all());
  };
  const result = simulate({
    nodes,
    clients: 0,
    leases: true,
    seed: 1,
    seconds,
    faults: [],
    script,
    isOver: () => isOver,
  });
  expect([isOver, result.problems]).toEqual([problems.length === 0, problems]);
  return result;
}

export function* stop(ops: CopyOperator): Steps {
  ops.give({ kind: "vm-stop", name, force: false });
  while (ops.vm(name)?.observed !== "stopped") yield 20;
}
