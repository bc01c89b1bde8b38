/** As many real daemons as this machine carries, with default settings: at rest, and when a quarter of them dies. */

import { availableParallelism, freemem } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { Fleet, traceOf } from "../support/fleet.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";

const run = useRunWithClusterPerTest();

const vmsEach = 4;
const daemonsPerCpu = 12;
/** With its guests. */
const bytesPerDaemon = 300e6;
const fitting = Math.min(daemonsPerCpu * availableParallelism(), Math.floor(freemem() / bytesPerDaemon));
const daemons = Number(process.env["BLIXARD_FLEET_DAEMONS"] ?? Math.max(8, Math.min(50, fitting)));

test(`all VMs fail over when a quarter of ${daemons} workers dies, and no other worker loses its lease`, async () => {
  const fleet = new Fleet(await run.cluster(0));
  await fleet.form(daemons, 2 * vmsEach);
  await fleet.startVms(daemons * vmsEach);

  const { learner, voter } = await fleet.byRole();
  await fleet.loseRack();
  expect((await fleet.down()).length).toBeGreaterThanOrEqual(Math.floor(daemons / 4));
  await fleet.allRun();
  expect(fleet.lostLeases()).toEqual([]);

  // Only a change of the members lets a learner acknowledge a round, and the last one has seen none but its own.
  const rounds = [learner, voter].map((nodes) => traceOf(nodes.at(-1)!).split('"AcknowledgeRound"').length - 1);
  expect(rounds[0]).toBeLessThanOrEqual(1);
  expect(rounds[1]).toBeGreaterThan(20);
  await fleet.cluster.verifyTraces();
});

test("all VMs return by themselves after an overload has ended all leases during a failover", async () => {
  const fleet = new Fleet(await run.cluster(0));
  await fleet.form(8, 4);
  await fleet.startVms(16);
  await fleet.loseRack();
  const { live } = fleet.cluster;
  // The first stall outlasts the lease. The short ones interrupt elections, handshakes and the starts of VMs.
  for (const stallMs of [22_000, 3_000, 3_000, 22_000, 3_000]) {
    for (const node of live) node.pause();
    await delay(stallMs);
    for (const node of live) node.resume();
    await delay(1_500);
  }
  await eventually(() => fleet.lostLeases().length === live.length, 60_000, "all workers have lost their leases");
  await fleet.allRun();
  expect(fleet.cluster.live).toHaveLength(live.length);
  for (let at = 1; at <= 16; at++) await fleet.cluster.vmWithPid(`vm-${at}`);
});
