/** A machine hangs, and an admin frees the image of its VM with `rbd lock rm`, which blocks its QEMU briefly. */

import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import { recordProblem } from "../../../src/sim/world/world.ts";
import type { Steps } from "./pinned-vms.ts";
import { CephOperator, pool } from "./ceph-operator.ts";

const entryMs = 20_000;

function* story(operator: CephOperator, mayUnblock: boolean): Steps {
  const { world } = operator;
  world.ceph.mayUnblock = mayUnblock;
  operator.createVm({ storage: pool });
  yield* operator.untilWriting();
  const former = operator.owner!;
  const thaw = operator.freeze(former);
  operator.breakLock(former, entryMs);
  const endMs = world.scheduler.nowMs + entryMs;
  yield* operator.until(() => ![former, undefined].includes(operator.owner));
  const writes = yield* operator.untilWriting(2 * entryMs);
  const isEarly = world.scheduler.nowMs < endMs;
  yield Math.max(1, endMs - world.scheduler.nowMs);
  thaw();
  yield 4_000;
  if (!writes || isEarly !== mayUnblock) recordProblem(world, `the guest writes: ${writes}; early: ${isEarly}`);
}

/** With an even seed, the key of the pool may remove entries. */
export function shortEntryBySeed(seed: number): { result: SimulationResult } {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const operator = new CephOperator(parts);
    function* steps(): Steps {
      yield* story(operator, seed % 2 === 0);
      isOver = true;
    }
    operator.run(steps());
  };
  const options = { nodes: 3, clients: 0, leases: true, seed, faults: [], script, seconds: 200 };
  return { result: simulate({ ...options, isOver: () => isOver }) };
}
