/** Leases change their durations while VMs run (row W16): no VM ends for it, and none runs twice. */

import { expect, test } from "vitest";
import { apply } from "../../../src/core/state-machine/apply.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { Store } from "../../../src/core/state-machine/state/state.ts";
import { commandOf } from "../../../src/sim/planted/reservations.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf, type Operator } from "../../../src/sim/world/operator.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";
import type { Mistake } from "./replicas.ts";
import { expectValidResult } from "./valid-result.ts";

const name = "web" as Name;

function* create(ops: BondOperator, operator: Operator): Steps {
  const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name } as const;
  operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-web", start: true });
  while (ops.vm(name)?.observed !== "running") yield 50;
}

function play(seed: number, steps: (ops: BondOperator, parts: SimulationParts) => Steps, mistake: Mistake = {}) {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const ops = new BondOperator(parts);
    function* all(): Steps {
      yield* create(ops, parts.operator);
      yield* steps(ops, parts);
      isOver = true;
    }
    ops.run(all());
  };
  const planted = { name: "terms", caughtBy: [], ...mistake };
  const result = simulate({
    nodes: 3,
    clients: 0,
    leases: true,
    seed,
    seconds: 600,
    faults: [],
    planted,
    script,
    isOver: () => isOver,
  });
  return { isOver, result };
}

/** The owner is cut off at some moment of the change from a long lease to a short one, also with a new daemon. */
function* cutOffWhileShortened(ops: BondOperator, { world }: SimulationParts): Steps {
  const lots = world.chance.stream("terms");
  for (let round = 0; round < 3; round++) {
    ops.give({ kind: "failover-set", afterMs: 45_000 });
    yield lots.between(100, 4_000);
    ops.give({ kind: "failover-set", afterMs: 6_000 });
    yield lots.pick([5, 300, 3_000, 18_000, 28_000]);
    const owner = ops.ownerOf(name)!;
    if (lots.happens(0.5)) {
      owner.crash("kept");
      owner.start();
      yield lots.between(10, 2_000);
    }
    const repair = ops.isolate(owner);
    while ([owner, undefined].includes(ops.ownerOf(name)) || ops.vm(name)?.observed !== "running") yield 100;
    repair();
    yield 3_000;
  }
}

test("a VM runs on while its lease becomes longer and shorter, and then fails over in the short time", async () => {
  const { isOver, result } = play(1, function* (ops, { world }) {
    const owner = ops.ownerOf(name)!;
    const { generation } = ops.vm(name)!;
    for (const [afterMs, leaseMs] of [
      [45_000, 30_000],
      [6_000, 4_000],
    ] as const) {
      ops.give({ kind: "failover-set", afterMs });
      while (leaderOf(world)?.groupMember?.state.leases.get(owner.id)?.leaseMs !== leaseMs) yield 50;
      yield 2_000;
    }
    expect(ops.vm(name)).toMatchObject({ generation, observed: "running" });
    const repair = ops.isolate(owner);
    yield 10_000;
    expect(ops.ownerOf(name)).not.toBeOneOf([owner, undefined]);
    repair();
  });
  expect(isOver).toBe(true);
  await expectValidResult(result);
});

test("no VM runs twice if its worker is cut off while the lease is shortened", { timeout: 900_000 }, () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { isOver, result } = play(seed, cutOffWhileShortened);
    expect([isOver, result.problems], `seed ${seed}`).toEqual([true, []]);
  }
});

test("a planted mistake is found: the lease is shortened at once", { timeout: 900_000 }, () => {
  const atOnce: Mistake = {
    apply: () => (state, entry) => {
      const command = commandOf(entry);
      const { leases } = state as Store;
      if (command?.kind === "failover-set" && command.afterMs === 6_000)
        for (const node of leases.keys())
          leases.set(node, { ...leases.get(node)!, leaseMs: 4_000, killBudgetMs: 1_000 });
      return apply(state, entry);
    },
  };
  const runsTwice = (seed: number): boolean =>
    play(seed, cutOffWhileShortened, atOnce).result.problems.some((text) => /while it runs on|two owners/.test(text));
  expect([1, 2, 3, 4, 5].some(runsTwice)).toBe(true);
});
