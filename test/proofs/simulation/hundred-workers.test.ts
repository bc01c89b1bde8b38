/** The largest cluster that blixard is made for, in the simulator. */

import { expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import { fleetRun } from "./fleet.ts";
import { expectValidResult } from "./valid-result.ts";

const workers = Number(process.env["BLIXARD_FLEET_WORKERS"] ?? 100);
const vms = 50 * workers;

test(`a quarter of ${workers} workers dies, and all ${vms} VMs run again`, async () => {
  const living = new Set<string>();
  const result = simulate(
    fleetRun({ seed: 1, workers, vms }, function* (fleet) {
      for (const { id } of fleet.loseRack()) living.add(id);
      // The leader waits for 30 s, and then fails over 120 VMs a minute.
      yield* fleet.allRunWithin(60_000 * Math.ceil(vms / 4 / 120));
    }),
  );
  expect(result.problems).toEqual([]);
  expect(result.stats).toMatchObject({ failovers: workers / 4, vmLaunches: vms + vms / 4 });
  const losers = result.lines.filter(
    ({ node, lines }) => living.has(node) && lines.some(({ event }) => event === "LoseLease"),
  );
  expect(losers.map(({ name }) => name)).toEqual([]);
  await expectValidResult(result);
}, 7_200_000);
