/** The largest cluster that blixard is made for, in the simulator. */

import { expect, test } from "vitest";
import { streamLines } from "../../src/sim/line-stream.ts";
import { verdictText } from "../../src/verify/report/report.ts";
import { checkRun } from "../../src/verify/run-check.ts";
import { fleetRun } from "../proofs/simulation/fleet.ts";
import { specDirectory } from "../proofs/simulation/specification.ts";

const workers = Number(process.env["BLIXARD_FLEET_WORKERS"] ?? 100);
const vmsEach = 50;
const vms = workers * vmsEach;
const dead = Math.floor(workers / 4);
const nodes = Array.from({ length: workers }, (_, at) => ({
  node: `00000000-0000-4000-8000-${String(at + 1).padStart(12, "0")}`,
  name: `n${at + 1}`,
}));

test(`${dead} of ${workers} workers die, and all ${vms} VMs run again`, async () => {
  let running = (): number | string => "not all";
  let minutes = 0;
  const onProgress = ({ lines, seconds }: { lines: number; seconds: number }): void => {
    if (seconds < 60 * (minutes + 1)) return;
    minutes = Math.floor(seconds / 60);
    process.stderr.write(`after ${minutes} min: ${lines} lines are checked, and ${running()} VMs run\n`);
  };
  const run = fleetRun({ seed: 1, workers, vms }, function* (fleet) {
    running = () => fleet.guests.length;
    fleet.loseRack();
    // The leader waits for 30 s, and then fails over 120 VMs a minute.
    yield* fleet.allRunWithin(60_000 * Math.ceil((dead * vmsEach) / 120));
  });
  // The lines are checked while they are written, because they would not fit in memory.
  const { lines, result } = streamLines({ ...run, windowMs: 100 });
  const verdict = await checkRun(() => ({ nodes, lines }), { specDirectory, onProgress });
  expect(verdict.kind, verdictText(verdict)).toBe("accepted");
  const { problems, stats } = result()!;
  expect(problems).toEqual([]);
  // A living worker that lost its lease would start its own VMs again.
  expect(stats).toMatchObject({ failovers: dead, vmLaunches: vms + dead * vmsEach });
}, 7_200_000);
