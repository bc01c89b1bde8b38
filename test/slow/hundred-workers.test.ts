/** The largest cluster that blixard is made for, in the simulator. */

import { expect, test } from "vitest";
import { fleetRun } from "../proofs/simulation/fleet.ts";
import { expectValidRun } from "../proofs/simulation/valid-run.ts";

const workers = Number(process.env["BLIXARD_FLEET_WORKERS"] ?? 100);
const vmsEach = 50;
const vms = workers * vmsEach;
const dead = Math.floor(workers / 4);

test(`${dead} of ${workers} workers die, and all ${vms} VMs run again`, async () => {
  const run = fleetRun({ seed: 1, workers, vms }, function* (fleet) {
    fleet.loseRack();
    // The leader waits for 30 s, and then fails over 120 VMs a minute.
    yield* fleet.allRunWithin(60_000 * Math.ceil((dead * vmsEach) / 120));
  });
  const { stats } = (await expectValidRun(run)).result;
  // A living worker that lost its lease would start its own VMs again.
  expect(stats).toMatchObject({ failovers: dead, vmLaunches: vms + dead * vmsEach });
}, 7_200_000);
