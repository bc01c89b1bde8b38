/** A leader ends a lease, and is cut off before the entry is stored. Its successor renews the lease. */

import { expect, test } from "vitest";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";

const [name, image] = ["web", "default"] as [Name, Name];
const spec = { name, image, driver: "process", cpus: 1, memoryMib: 64, diskMib: 0 } as const;

/** With `repeats`, the script submits the lost command again. */
function* lateExpiry({ world, operator }: SimulationParts, ops: BondOperator, repeats: boolean): Steps {
  yield 2_000;
  const leader = leaderOf(world)!;
  const worker = [...world.nodes.values()].find((node) => node !== leader)!;
  operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-web", start: true, node: worker.id });
  while (ops.vm(name)?.observed !== "running") yield 50;

  const reconnectWorker = ops.isolate(worker);
  let expiry: Command | undefined;
  const record = leader.record.bind(leader);
  leader.record = (step) => {
    record(step);
    if (step.event !== "ExpireLease" || expiry !== undefined) return;
    expiry = { kind: "lease-expire", node: worker.id, epoch: step.epoch };
    reconnectWorker();
    ops.isolate(leader);
  };
  const runsAgain = () => expiry !== undefined && worker.host.running().length > 0;
  while (!runsAgain()) yield 50;

  world.network.heal();
  ops.isolate(worker);
  yield 1_000;
  if (repeats) ops.give(expiry!);
  while (ops.ownerOf(name) === worker || ops.vm(name)?.observed !== "running") yield 50;
  world.network.heal();
}

function play(seed: number, repeats: boolean) {
  const script = (parts: SimulationParts): void => {
    const ops = new BondOperator(parts);
    ops.run(lateExpiry(parts, ops, repeats));
  };
  return simulate({ seed, nodes: 5, clients: 0, leases: true, seconds: 25, faults: [], script });
}

test.each([1, 2, 3])("the VM fails over only after a second expiry, with seed %i", async (seed) => {
  const result = play(seed, false);
  await expectValidResult(result);
  expect(result.stats).toMatchObject({ failovers: 2, vmLaunches: 3 });
});

test("if the command is repeated in a later term, the VM runs twice, and the traces are rejected", async () => {
  const result = play(1, true);
  expect(result.problems.join("\n")).toMatch(/is started on n\d while it runs on n\d/);
  const verdict = await verifyResult(result);
  expect(verdict).toMatchObject({ kind: "rejected", event: { event: "ClientRequest" } });
  expect(verdictText(verdict)).toMatch(/decided\s+in\s+another\s+term/);
});
