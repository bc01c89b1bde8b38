/** A worker is drained live and gets its VMs back, while one daemon after the other dies (row W12). */

import { expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { Steps } from "./pinned-vms.ts";
import { CopyOperator } from "./replicas.ts";
import { expectValidResult } from "./valid-result.ts";

const names = ["a", "b", "c"] as Name[];
const spec = { driver: "qemu", cpus: 1, memoryMib: 64, image: "default" as Name } as const;

function* drainAndReturn(parts: SimulationParts, ops: CopyOperator, seed: number): Steps {
  const nodes = [...parts.world.nodes.values()];
  const { id: node } = nodes[0]!;
  const lots = parts.world.chance.stream("drains");
  for (const [at, name] of names.entries()) {
    const vm = { ...spec, name, diskMib: at * 32 };
    parts.operator.enqueueCommand({ kind: "vm-create", spec: vm, uuid: `uuid-of-${name}`, start: true, node });
  }
  function* until(isHere: boolean): Steps {
    const isThere = (name: Name) => ops.vm(name)?.observed === "running" && (ops.vm(name)?.owner === node) === isHere;
    while (!names.every(isThere)) yield 20;
  }
  yield* until(true);
  for (const isBack of [false, true]) {
    const how = isBack ? ({ admin: "active", returns: true } as const) : ({ admin: "draining", live: true } as const);
    parts.operator.enqueueCommand({ kind: "worker-admin", node, ...how });
    yield lots.between(200, 1_200);
    const victim = nodes[seed % nodes.length]!;
    victim.crash("kept");
    yield 50;
    victim.start();
    yield* until(isBack);
  }
  // Each hand-over counts one generation, and so would each stop and each start.
  expect(names.map((name) => ops.vm(name))).toMatchObject(names.map(() => ({ generation: 3, carriedTo: 3 })));
}

test.each([1, 2, 3, 4, 5, 6])("no VM restarts, and the traces are accepted: seed %i", async (seed) => {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    function* all(): Steps {
      yield* drainAndReturn(parts, ops, seed);
      isOver = true;
    }
    ops.run(all());
  };
  const options = { nodes: 3, clients: 0, leases: true, seconds: 90, faults: [] };
  const result = simulate({ ...options, seed, script, isOver: () => isOver });
  expect([isOver, result.problems]).toEqual([true, []]);
  await expectValidResult(result);
});
