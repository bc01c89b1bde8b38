/** Large clusters: what an idle member records, the loss of a rack, and the end of an overload. */

import { expect, test } from "vitest";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import { fleetRun, voters } from "./fleet.ts";
import { expectValidResult } from "./valid-result.ts";
import { expectValidRun } from "./valid-run.ts";

/** Returns the lines that all voters and all learners write in 20 idle seconds. */
function idleLines(workers: number): { voters: number; learners: number } {
  const lines = { voters: NaN, learners: NaN };
  const written = (nodes: readonly SimulatedNode[]): number => nodes.reduce((sum, { trace }) => sum + trace.written, 0);
  const run = fleetRun({ seed: 1, workers, vms: 0 }, function* ({ nodes }) {
    yield 5_000;
    const before = { voters: written(nodes.slice(0, voters)), learners: written(nodes.slice(voters)) };
    yield 20_000;
    lines.voters = written(nodes.slice(0, voters)) - before.voters;
    lines.learners = written(nodes.slice(voters)) - before.learners;
  });
  expect(simulate(run).problems).toEqual([]);
  return lines;
}

test("idle learners write no lines, and voters write no more for 40 workers than for 6", () => {
  const [few, ...larger] = [6, 18, 40].map(idleLines);
  expect([few, ...larger].map((lines) => lines?.learners)).toEqual([0, 0, 0]);
  expect(few?.voters).toBeGreaterThan(0);
  for (const lines of larger) expect(lines.voters).toBeLessThanOrEqual(few!.voters);
});

test.each([1, 2, 3])("renewals that share their rounds are safe under random faults, seed %i", async (seed) => {
  await expectValidRun({
    seed,
    nodes: 3,
    learners: 6,
    seconds: 20,
    faults: "swarm",
    leases: true,
    upgrade: seed === 3,
  });
});

test.each([1, 2, 3])(
  "all VMs return after a rack is lost during an overload, seed %i",
  async (seed) => {
    const vms = 60;
    let fewest = vms;
    const run = fleetRun({ seed, workers: 12, vms }, function* (fleet) {
      const { scheduler, chance } = fleet.world;
      const stalls = chance.stream("stalls");
      const endMs = scheduler.nowMs + 180_000;
      const living = fleet.loseRack();
      // Each daemon runs only for moments, so that elections fail, leases end, and starts are interrupted.
      const stall = (node: SimulatedNode): void => {
        if (scheduler.nowMs >= endMs) return;
        const forMs = Math.min(stalls.exponential(3_000 * seed), endMs - scheduler.nowMs);
        node.pause();
        scheduler.after(forMs, () => node.resume());
        scheduler.after(forMs + stalls.exponential(3_000), () => stall(node));
      };
      for (const node of living) stall(node);
      for (; scheduler.nowMs < endMs; yield 1_000) fewest = Math.min(fewest, fleet.guests.length);
      yield* fleet.allRunWithin(60_000);
    });
    await expectValidResult(simulate({ ...run, slowVmsMs: 2_000 }));
    expect(fewest, "living workers have lost VMs, too").toBeLessThan(0.75 * vms);
  },
  900_000,
);
