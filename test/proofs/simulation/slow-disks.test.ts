/** With the default settings of a daemon, slow disks cost no VM, also if the leader dies meanwhile. */

import { expect, test } from "vitest";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { leaseTimes } from "../../../src/daemon/host/lease-times.ts";
import { goodDisk } from "../../../src/sim/faults/faults.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";
import { expectValidResult } from "./valid-result.ts";
import { expectValidRun } from "./valid-run.ts";

const { lease: terms, failover: policy } = leaseTimes({ name: "n1", listen: "", dataDir: "" });
const seeds = Number(process.env["BLIXARD_SLOW_DISK_SEEDS"] ?? 2);

/** Returns the VMs that have ended on living machines, and the number of writes that the slow disks have committed. */
function play(seed: number, nodes: number, minWriteMs: number, maxWriteMs: number, killsLeader: boolean) {
  const outcome = { ended: ["the script did not end"], writes: 0 };
  function* steps({ world, operator }: SimulationParts, ops: BondOperator): Steps {
    for (const { id, member } of world.nodes.values()) {
      const spec = {
        name: member.name,
        driver: "qemu",
        cpus: 1,
        memoryMib: 64,
        diskMib: 0,
        image: "default",
      } as VmSpec;
      operator.enqueueCommand({ kind: "vm-create", spec, uuid: `uuid-of-${member.name}`, start: true, node: id });
    }
    while ([...world.nodes.values()].some(({ host }) => host.running().length === 0)) yield 100;
    const guests = new Map([...world.nodes.values()].map((node) => [node, node.host.running()[0]!]));
    const before = leaderOf(world)!.groupMember!.appliedIndex;
    world.disk = { ...goodDisk, minWriteMs, maxWriteMs };
    const killAtStep = killsLeader ? 20 + world.chance.stream("kill").below(40) : Infinity;
    for (let step = 0, isKilled = false; step < 160; step++) {
      ops.give({ kind: "kv-put", key: "/step", value: String(step) });
      const leader = leaderOf(world);
      if (step >= killAtStep && !isKilled && leader !== undefined) {
        guests.delete(leader);
        leader.crash("torn");
        isKilled = true;
      }
      yield 500;
    }
    outcome.writes = (leaderOf(world)?.groupMember?.appliedIndex ?? 0) - before;
    outcome.ended = [...guests]
      .filter(([{ host }, guest]) => !host.running().includes(guest))
      .map(([, { name }]) => name);
  }
  const script = (parts: SimulationParts): void => {
    const ops = new BondOperator(parts);
    ops.run(steps(parts, ops));
  };
  const result = simulate({
    seed,
    nodes,
    clients: 0,
    seconds: 90,
    faults: [],
    leases: true,
    leaseTimes: { terms, policy },
    script,
  });
  return { outcome, result };
}

const disks = [
  [400, 400],
  [2_000, 2_000],
  [5, 2_000],
  [1_000, 2_000],
];

for (const killsLeader of [false, true]) {
  const title = `writes of %i to %i ms end no VM${killsLeader ? " but those of a leader that dies" : ""}`;
  test.each(disks)(title, async (minWriteMs, maxWriteMs) => {
    for (let seed = 1; seed <= seeds; seed++) {
      const { outcome, result } = play(seed, seed % 2 === 0 ? 3 : 5, minWriteMs, maxWriteMs, killsLeader);
      expect([...outcome.ended, ...result.problems], `seed ${seed}`).toEqual([]);
      expect(outcome.writes, `seed ${seed}`).toBeGreaterThan(50);
      if (seed === 2 && minWriteMs === 5) await expectValidResult(result);
    }
  });
}

test.each([1, 2, 3, 4])("overloaded disks together with other faults, seed %i", async (seed) => {
  const faults = ["overloaded-disk", "crash", "partition", "loss", "duplicate", "transfer", "snapshot"] as const;
  await expectValidRun({ seed, nodes: 3 + (seed % 3), seconds: 40, faults, pace: 3, thinkMs: 400, leases: true });
});
