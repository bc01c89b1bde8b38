/** The dry run of a failover (row W18) is compared with what a simulated cluster does when the machine is lost. */

import { expect, test } from "vitest";
import {
  type FailoverOutcome,
  planFailover,
} from "../../../src/core/state-machine/decisions/failover/failover-plan.ts";
import type { Name, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { copyInSync, listVms } from "../../../src/core/state-machine/state/query.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { Chance } from "../../../src/sim/world/chance.ts";
import { finish } from "../../unit/core/state-machine/decisions/failover-cluster.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { CopyOperator } from "./replicas.ts";

const kinds: readonly Partial<VmSpec>[] = [
  {},
  {},
  { diskMib: 64, replicas: 2 },
  { diskMib: 64, replicas: 2 },
  { diskMib: 64 },
  { failover: "never" },
  { place: { strategy: "bin-pack" } },
  { place: { strategy: "round-robin" } },
  { labels: ["app=a"], place: { strategy: "most-available", apart: ["app=a"] } },
  { labels: ["app=b"], place: { strategy: "most-available", near: ["app=b"] } },
];

/** A simulated worker has 16 CPUs and 4 GiB, so these VMs fill it to some two thirds. */
function* populate(ops: CopyOperator, chance: Chance): Steps {
  const count = ops.world.nodes.size * (3 + chance.below(3));
  for (let at = 0; at < count; at++) {
    const size = { cpus: 1 + chance.below(4), memoryMib: chance.pick([256, 512, 1_024, 1_536]), diskMib: 0 };
    const spec = { name: `vm${at}` as Name, driver: "qemu", image: "default" as Name, ...size } as const;
    const start = !chance.happens(0.1);
    ops.give({ kind: "vm-create", spec: { ...spec, ...chance.pick(kinds) }, uuid: `uuid-${at}`, start });
    yield 50;
  }
  const isSettled = (): boolean =>
    listVms(ops.state!).every(
      (vm) =>
        vm.desired !== "running" ||
        (vm.observed === "running" && (vm.spec.replicas !== 2 || copyInSync(ops.state!, vm) !== undefined)),
    );
  while (!isSettled()) yield 100;
}

const expected = ({ vm, action, to = vm.owner }: FailoverOutcome): string =>
  `${vm.spec.name} is on ${to}, and runs on ${action === "restart" ? to : ""}`;

function actual(ops: CopyOperator, { vm: { spec, uuid } }: FailoverOutcome): string {
  const hosts = [...ops.world.nodes.values()].filter(({ host }) => host.alive().some((one) => one.uuid === uuid));
  return `${spec.name} is on ${ops.vm(spec.name)?.owner}, and runs on ${hosts.map(({ id }) => id).join()}`;
}

function compare(seed: number): readonly FailoverOutcome[] {
  let plan: readonly FailoverOutcome[] = [];
  let happened: readonly string[] | undefined;
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    const chance = ops.world.chance.stream("failover");
    function* story(): Steps {
      yield* populate(ops, chance);
      const lost = chance.pick([...ops.world.nodes.values()]);
      plan = finish(planFailover(ops.state!, lost.id)).result;
      lost.crash("lost");
      lost.host.losePower();
      yield 2 * awayMs;
      happened = plan.map((outcome) => actual(ops, outcome));
      lost.start();
    }
    ops.run(story());
  };
  const isOver = (): boolean => happened !== undefined;
  const nodes = 3 + (seed % 2);
  const { problems } = simulate({ seed, nodes, clients: 0, leases: true, seconds: 90, faults: [], script, isOver });
  expect(happened, `seed ${seed}`).toEqual(plan.map(expected));
  expect(problems, `seed ${seed}`).toEqual([]);
  return plan;
}

const seeds = Number(process.env["BLIXARD_SEEDS"] ?? 12);

test("each VM of a lost machine runs where the dry run said, or stays down as it said", { timeout: 900_000 }, () => {
  const outcomes = Array.from({ length: seeds }, (_, at) => compare(at + 1)).flat();
  const seen = outcomes.map(({ vm, action }) => `${action}${vm.spec.replicas === 2 ? " with a copy" : ""}`);
  expect(seen).toEqual(expect.arrayContaining(["restart", "restart with a copy", "blocked", "down", "offline"]));
});
