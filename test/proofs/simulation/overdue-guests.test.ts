/** Guests that outlive their deadline (row W6): how a worker comes to find them, and what the verdict says. */

import { describe, expect, test } from "vitest";
import { killTraceLevel } from "../../../src/core/state-machine/model/level.ts";
import type { Name, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { PlantedBug } from "../../../src/sim/planted/planted-bug.ts";
import { simulate, type SimulationOptions, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import type { Verdict } from "../../../src/checker/verify/verdict.ts";
import { awayMs, BondOperator, type Steps } from "./pinned-vms.ts";
import { verifyResult } from "./valid-result.ts";

const uuid = "uuid-of-it";
const killBudgetMs = 500;
/** The longest time after its deadline for which a guest lives in these tests. */
const latestMs = 20_000;

type Settings = Partial<VmSpec> & Pick<VmSpec, "name">;
const vm: Settings = { name: "web" as Name };
const run = { argv: ["work"] };
const service: Settings = { name: "service/api" as Name, driver: "process", run };

interface Stage {
  readonly ops: BondOperator;
  readonly owner: SimulatedNode;
}

/** Plays the steps with a workload that runs on a follower. Returns the verdict, and the lines about its deadline. */
async function play(steps: (stage: Stage) => Steps, settings = vm, options: Partial<SimulationOptions> = {}) {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    // The simulator would stop when it sees the VM run twice. Here the traces must show that.
    const { problems } = parts.world;
    const record = problems.push.bind(problems);
    if (options.planted !== undefined)
      problems.push = (...texts) => record(...texts.filter((text) => !text.includes("while it runs on")));
    const ops = new BondOperator(parts);
    const owner = [...parts.world.nodes.values()].find((node) => node !== leaderOf(parts.world))!;
    const spec = { driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name, ...settings } as const;
    function* all(): Steps {
      ops.give({ kind: "vm-create", spec, uuid, start: true, node: owner.id });
      // The watchdog gets a renewal.
      yield 2_000;
      expect(ops.vm(spec.name)).toMatchObject({ owner: owner.id, observed: "running" });
      yield* steps({ ops, owner });
      yield 3_000;
      expect(owner.parts!.leases!.mayRun()).toBe(true);
      isOver = true;
    }
    ops.run(all());
  };
  const usual = { seed: 1, nodes: 3, seconds: 60, faults: [], clients: 0, leases: true };
  const result = simulate({ ...usual, ...options, script, isOver: () => isOver });
  expect(isOver, result.problems.join("\n")).toBe(true);
  const lines = result.lines.flatMap((node) => node.lines).filter((line) => line.event === "FindOverdueVm");
  return { verdict: await verifyResult(result), lines };
}

/** Watchdogs get their deadline in the wrong unit. */
const wrongUnit: { readonly planted: PlantedBug } = {
  planted: {
    name: "deadline-in-the-wrong-unit",
    caughtBy: [],
    // The bug is in the driver. In the worker, the line about the deadline would show it at once.
    changeNode({ host }) {
      const perform = host.perform.bind(host);
      host.perform = (request, waiting) =>
        perform(request.kind === "renew" ? { ...request, untilMs: request.untilMs * 1_000 } : request, waiting);
    },
  },
};

/** Neither the watchdogs nor the daemon end a guest with its lease. */
const noKill: { readonly planted: PlantedBug } = { planted: { name: "no-kill", caughtBy: [], outlivesLease: true } };

function expectReservation(verdict: Verdict, name: string = vm.name): void {
  expect(verdict, verdictText(verdict)).toMatchObject({ kind: "accepted", overdue: [{ vm: name, killBudgetMs }] });
  expect(verdict.overdue![0]!.overdueMs).toBeGreaterThanOrEqual(awayMs - 3_500);
  expect(verdict.overdue![0]!.overdueMs).toBeLessThan(latestMs);
}

function expectViolation(verdict: Verdict): void {
  const explanation = { law: "AtMostOneOwnerRunning", sentence: expect.stringContaining("after another worker had") };
  expect(verdict, verdictText(verdict)).toMatchObject({ kind: "rejected", explanation });
}

function expectHeld(verdict: Verdict): void {
  expect(verdictText(verdict)).toContain("no VM runs on two nodes: held in");
}

function* suspendMachine({ owner }: Stage): Steps {
  owner.pause();
  owner.host.isFrozen = true;
  yield awayMs;
  owner.host.isFrozen = false;
  owner.resume();
}

function* restartLate({ owner }: Stage): Steps {
  owner.crash("kept");
  yield awayMs;
  owner.start();
}

describe.each([vm, service])("$name", (settings) => {
  test("on a machine that was suspended, is a reservation", async () => {
    for (const seed of [1, 2, 3])
      expectReservation((await play(suspendMachine, settings, { seed })).verdict, settings.name);
  });

  test("that still runs when its daemon returns after a failover, is a violation", async () => {
    expectViolation((await play(restartLate, settings, wrongUnit)).verdict);
  });
});

describe("a process that hangs in the kernel", () => {
  function* hang({ ops, owner }: Stage, meanwhile: () => Steps): Steps {
    owner.host.hangsInKernel = true;
    const repair = ops.isolate(owner);
    yield awayMs;
    repair();
    yield 2_000;
    expect(owner.groupMember!.state.vms.get(vm.name)).toMatchObject({ observed: "running", generation: 2 });
    yield* meanwhile();
    owner.host.hangsInKernel = false;
  }

  test("is a reservation below level 10", async () => {
    const { verdict, lines } = await play(
      (stage) =>
        hang(stage, function* () {
          yield 100;
        }),
      vm,
      { level: killTraceLevel - 1 },
    );
    expectReservation(verdict);
    expect(lines.filter((line) => "mayRunMs" in line)).toEqual([]);
  });

  test("was killed in time, and gets lines before it ends, at growing intervals", async () => {
    const { verdict, lines } = await play((stage) =>
      hang(stage, function* () {
        expect(stage.owner.trace.lines.some((line) => "overdueMs" in line && line.overdueMs > killBudgetMs)).toBe(true);
        yield 5_000;
      }),
    );
    expectHeld(verdict);
    expect(lines.length).toBeLessThan(15);
  });

  test("is adopted by a daemon that knows the expiry, which gets a lease when the process has ended", async () => {
    const { verdict } = await play((stage) =>
      hang(stage, function* () {
        stage.owner.groupMember!.writeRowsNow();
        yield 100;
        stage.owner.crash("kept");
        stage.owner.start();
        yield 2_000;
      }),
    );
    expectHeld(verdict);
    expect(verdict.events["AdoptVm"]).toBe(1);
  });
});

test("a watchdog that has killed late while no daemon ran is a reservation, which is written once", async () => {
  const { verdict, lines } = await play(function* ({ owner }) {
    owner.crash("kept");
    owner.host.isFrozen = true;
    yield awayMs;
    owner.host.isFrozen = false;
    yield 1_000;
    owner.start();
    yield 1_000;
    owner.crash("kept");
    owner.start();
  });
  expectReservation(verdict);
  expect(lines).toHaveLength(1);
});

describe("with a wrong deadline in the watchdog", () => {
  test("a daemon that was frozen never gets the verdict that the law held", async () => {
    function* freeze({ owner }: Stage): Steps {
      owner.pause();
      yield awayMs;
      owner.resume();
    }
    const { verdict } = await play(freeze, vm, wrongUnit);
    if (verdict.kind === "accepted") expectReservation(verdict);
    else expectViolation(verdict);
  });

  test("a guest that has ended by itself, but late, is a reservation", async () => {
    function* endLate({ owner }: Stage): Steps {
      owner.crash("kept");
      yield awayMs;
      owner.host.end(uuid, "guest-shutdown");
      owner.start();
    }
    expectReservation((await play(endLate, vm, wrongUnit)).verdict);
  });

  test("a guest whose VM could not move is a reservation", async () => {
    expectReservation((await play(restartLate, { ...vm, diskMib: 64, failover: "lease" }, wrongUnit)).verdict);
  });

  test("a paused guest is a reservation", async () => {
    function* pauseUnseen(stage: Stage): Steps {
      stage.owner.host.pause(uuid);
      yield* restartLate(stage);
    }
    expectReservation((await play(pauseUnseen, vm, wrongUnit)).verdict);
  });

  test.each(["vm-stop", "vm-delete"] as const)("a %s on the other worker does not hide the violation", async (kind) => {
    function* endElsewhere({ ops, owner }: Stage): Steps {
      owner.crash("kept");
      yield awayMs;
      ops.give({ kind, name: vm.name, force: true });
      yield 1_000;
      owner.start();
    }
    expectViolation((await play(endElsewhere, vm, wrongUnit)).verdict);
  });
});

test("a running daemon that leaves its guest alive after a failover violates the law", async () => {
  function* cutOff({ ops, owner }: Stage): Steps {
    const repair = ops.isolate(owner);
    yield awayMs;
    repair();
    yield 2_000;
    owner.host.end(uuid, "guest-shutdown");
  }
  expectViolation((await play(cutOff, vm, noKill)).verdict);
});

describe("the law holds", () => {
  test("if a worker that is cut off ends its guest within the kill budget", async () => {
    const { verdict } = await play(function* ({ ops, owner }) {
      const repair = ops.isolate(owner);
      yield awayMs;
      repair();
    });
    expectHeld(verdict);
  });

  test("if the watchdog was in time, however late the daemon returns", async () => {
    expectHeld((await play(restartLate)).verdict);
  });

  test.each([suspendMachine, restartLate])("for a pinned VM, which has no deadline (%#)", async (steps) => {
    const { verdict, lines } = await play(steps, { ...vm, failover: "never" });
    expectHeld(verdict);
    expect(lines).toEqual([]);
  });
});
