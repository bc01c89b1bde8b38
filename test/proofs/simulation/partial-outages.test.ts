/** Outages of any subset of the machines, in simulated clusters that freeze their guests (row W9). */

import { expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationOptions, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { seed as firstSeed } from "../../seeds.ts";
import { frequentRenewals, OutageWatch } from "./outage-laws.ts";
import { OutageOperator } from "./outages.ts";
import type { Steps } from "./pinned-vms.ts";
import { expectValidResult } from "./valid-result.ts";

const { failoverAfterMs } = frequentRenewals.policy;

type Script = (ops: OutageOperator, parts: SimulationParts) => Steps;

/** Each node is a worker with one guest, unless `witnesses` says that the first voters are none. */
async function play(size: Pick<SimulationOptions, "seed" | "nodes" | "learners">, witnesses: number, steps: Script) {
  let isOver = false;
  let watch!: OutageWatch;
  function* all(parts: SimulationParts): Steps {
    const ops = new OutageOperator(parts);
    for (const { id } of ops.nodes.slice(0, witnesses)) ops.give({ kind: "worker-remove", node: id });
    for (const { id, member } of ops.nodes.slice(witnesses)) {
      const name = `on-${member.name}` as Name;
      const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name } as const;
      ops.give({ kind: "vm-create", spec, uuid: `uuid-${name}`, start: true, node: id });
    }
    yield 3_000;
    watch = new OutageWatch(parts.world);
    yield 1_000;
    yield* steps(ops, parts);
    yield 4_000;
    isOver = true;
  }
  const usual = { seconds: 2_000, faults: [], clients: 0, leases: true, freezes: true, leaseTimes: frequentRenewals };
  const script = (parts: SimulationParts): void => new OutageOperator(parts).run(all(parts));
  const result = simulate({ ...usual, ...size, script, isOver: () => isOver });
  await expectValidResult(result);
  expect(isOver).toBe(true);
  const lines = result.lines.flatMap((node) => node.lines);
  const count = (event: string): number => lines.filter((line) => line.event === event).length;
  const silences = lines.flatMap((line) => (line.event === "ExpireLease" ? line.silentMs : []));
  return { ...watch.seen, silences, thaws: count("ThawVm"), ends: count("VmEnded") };
}

/** Cuts the node off during this period from now on. */
function* away(ops: OutageOperator, node: SimulatedNode, afterMs: number, forMs: number): Steps {
  yield afterMs;
  const repair = ops.isolate(node);
  yield forMs;
  repair();
}

function* flap(ops: OutageOperator, node: SimulatedNode, times: number, awayMs: number, backMs: number): Steps {
  for (let round = 0; round < times; round += 1) yield* away(ops, node, backMs, awayMs);
}

test("workers that fall silent together and return one by one keep all their guests", async () => {
  const result = await play({ seed: 1, nodes: 1, learners: 4 }, 1, function* (ops) {
    for (const [at, node] of ops.nodes.slice(1).entries()) ops.run(away(ops, node, at * 400, 12_000 + at * 1_000));
    yield 20_000;
  });
  expect(result).toMatchObject({ outages: 1, silences: [], thaws: 4, ends: 0 });
});

test("one of two workers beside a witness fails over after just the failover time", async () => {
  const { silences } = await play({ seed: 1, nodes: 3 }, 1, function* (ops, { world }) {
    const node = ops.nodes.slice(1).find((one) => one !== leaderOf(world))!;
    yield* away(ops, node, 0, 3 * failoverAfterMs);
  });
  expect(silences).toEqual([expect.toSatisfy((ms: number) => ms >= failoverAfterMs && ms <= failoverAfterMs + 100)]);
});

test("a dead worker fails over while the only other one flaps", async () => {
  const { silences, outages } = await play({ seed: 1, nodes: 1, learners: 2 }, 1, function* (ops) {
    ops.run(away(ops, ops.nodes[1]!, 0, 40_000));
    yield* flap(ops, ops.nodes[2]!, 20, 1_500, 500);
  });
  expect(outages).toBeGreaterThan(2);
  expect(silences).toEqual([expect.toSatisfy((ms: number) => ms < 3 * failoverAfterMs)]);
});

test("by seed, any machines fall silent, return and flap", { timeout: 1_800_000 }, async () => {
  const sum = { outages: 0, expiries: 0, expiriesAfterOutage: 0, thaws: 0 };
  const count = Number(process.env["BLIXARD_OUTAGE_SEEDS"] ?? 8);
  for (let at = 0; at < count; at += 1) {
    const seed = firstSeed + at;
    const size = { seed, nodes: seed % 2 === 0 ? 1 : 3, learners: 2 + (seed % 3) };
    const result = await play(size, seed % 4 < 2 ? 1 : 0, function* (ops, { world }) {
      const chance = world.chance.stream("partial outages");
      for (let round = 0; round < 4; round += 1) {
        const spreadMs = chance.pick([100, 1_000, 5_000]);
        const forMs = chance.between(500, 12_000);
        const share = chance.pick([0.3, 0.6, 0.9]);
        for (const node of ops.nodes.filter(() => chance.happens(share))) {
          if (chance.happens(0.2)) ops.run(flap(ops, node, 6, chance.between(500, 3_000), chance.between(200, 1_000)));
          else ops.run(away(ops, node, chance.between(0, spreadMs), forMs + chance.between(0, 2 * spreadMs)));
        }
        yield 28_000;
      }
    });
    for (const key of Object.keys(sum) as (keyof typeof sum)[]) sum[key] += result[key];
  }
  for (const [what, times] of Object.entries(sum)) expect(times, what).toBeGreaterThan(0);
});
