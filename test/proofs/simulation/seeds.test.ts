import { afterAll, describe, expect, test } from "vitest";
import { RunsCount, summaryText } from "../../../src/cli/checks/simulated-report.ts";
import { Chance } from "../../../src/sim/world/chance.ts";
import type { StorageMode } from "../../../src/sim/scenario.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";
import { simulateWithSql } from "../../../src/sim/sql-disks.ts";
import { searchSeed as seed } from "../../seeds.ts";
import { randomOptions, withFewerRequests } from "./crowd.ts";
import { expectValidRun } from "./valid-run.ts";

const count = new RunsCount();
/**
 * With more requests, a few clusters would take most of the time. `npm run simulate:ci -- --crowds` runs them longer.
 */
const mostRequests = 5_000;

async function expectValid(options: SimulationOptions, storage?: StorageMode): Promise<void> {
  count.add(await expectValidRun(options, storage));
}

/** The number of runs is fixed, and the seed selects all of them, so that a failure can be repeated. */
describe(`new seeds (BLIXARD_SEED=${seed})`, () => {
  const draw = (label: string): Chance => new Chance(seed).stream(label);

  test.for([1, 2, 3, 4])("busy clusters, part %i", { timeout: 900_000 }, async (part) => {
    const chance = draw(`busy ${part}`);
    for (let at = 0; at < 4; at += 1) {
      await expectValid({
        seed: chance.below(2 ** 31),
        nodes: 3 + chance.below(5),
        seconds: 20 + chance.below(30),
        faults: "swarm",
        thinkMs: 250,
      });
    }
  });

  test.for([1, 2, 3])("crowds of clients, part %i", { timeout: 900_000 }, async (part) => {
    const chance = draw(`crowd ${part}`);
    for (let at = 0; at < 6; at += 1) await expectValid(withFewerRequests(randomOptions(chance), mostRequests));
  });

  test("clusters that are idle for longer", { timeout: 900_000 }, async () => {
    const chance = draw("rest");
    for (let at = 0; at < 2; at += 1) {
      await expectValid({
        seed: chance.below(2 ** 31),
        nodes: 5,
        seconds: 900,
        faults: "swarm",
        pace: 8,
        thinkMs: 10_000,
      });
    }
  });

  test("on the real storage", { timeout: 900_000 }, async () => {
    const chance = draw("sqlite");
    for (let at = 0; at < 4; at += 1) {
      await expectValid(
        { seed: chance.below(2 ** 31), nodes: 3 + chance.below(3), seconds: 15, faults: "swarm", thinkMs: 250 },
        "sqlite",
      );
    }
  });

  afterAll(() => process.stdout.write(`${summaryText(count.summary())}\n`));
});

describe("the same seed gives the same trace", () => {
  /**
   * Flipped bits are left out, because they affect files differently than the simulated disk: an unused part of a file
   * may change.
   */
  test("over the model of a disk and over the real storage", { timeout: 900_000 }, async () => {
    const faults = [
      "crash",
      "crash-at-write",
      "crash-at-point",
      "pause",
      "fsync-error",
      "full-disk",
      "lose-disk",
      "churn",
      "snapshot",
      "partition",
    ] as const;
    for (const at of [1, 2, 3]) {
      const run: SimulationOptions = { seed: seed + at, nodes: 5, seconds: 12, faults, thinkMs: 250 };
      expect((await simulateWithSql(run)).traceHash, `seed ${run.seed}`).toBe(simulate(run).traceHash);
    }
  });
});

test("a preempted VM may wait for its only disk on a removed worker", async () => {
  const load = { clients: 40, thinkMs: 50, vmShare: 0.1, programShare: 0.3, networkShare: 0.4, scarce: true };
  await expectValidRun({ seed: 879371877, nodes: 4, seconds: 6, faults: "swarm", pace: 0.5, leases: true, ...load });
});
