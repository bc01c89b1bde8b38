/** Guests that are frozen at the end of their lease (row W6), in simulated clusters whose traces are checked. */

import { describe, expect, test } from "vitest";
import { longestFreezeMs } from "../../../src/base/time-limits.ts";
import { freezeDefaultLevel } from "../../../src/core/state-machine/model/level.ts";
import type { Name, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { copyInSync } from "../../../src/core/state-machine/state/query.ts";
import { isFrozen } from "../../../src/sim/node/guest-freezers.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationOptions, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { cephBySeed } from "./ceph-runs.ts";
import { movingDisks } from "./moving-disks.ts";
import { name, OutageOperator, outages, processOn, uuid } from "./outages.ts";
import { expectValidResult } from "./valid-result.ts";

const usual = { seed: 1, nodes: 3, seconds: 2_000, faults: [], clients: 0, leases: true, freezes: true };
const seeds = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);

type Script = (ops: OutageOperator, owner: SimulatedNode) => Steps;

/** Plays the steps with a VM on a follower, and returns the events about its process. */
async function play(steps: Script, spec: Partial<VmSpec> = {}, options: Partial<SimulationOptions> = {}) {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const ops = new OutageOperator(parts);
    const owner = ops.nodes.find((node) => node !== leaderOf(parts.world))!;
    function* all(): Steps {
      yield* ops.start(owner, spec);
      yield* steps(ops, owner);
      yield 4_000;
      isOver = true;
    }
    ops.run(all());
  };
  const result = simulate({ ...usual, ...options, script, isOver: () => isOver });
  await expectValidResult(result);
  expect(isOver).toBe(true);
  const shown = /^(LaunchVm|FreezeVm|ThawVm|VmEnded|FindOverdueVm)$/;
  return result.lines
    .flatMap(({ lines }) => lines.filter(({ event }) => shown.test(event)))
    .sort((one, other) => one.clock - other.clock)
    .map(({ event }) => event)
    .join(" ");
}

function* outage(ops: OutageOperator, forMs = awayMs): Steps {
  const repair = ops.cutAll();
  yield forMs;
  repair();
}

const continues = "LaunchVm FreezeVm ThawVm";
const reboots = /^LaunchVm (FindOverdueVm )*VmEnded LaunchVm$/;

test("after an outage of two minutes, a guest continues, and its replica is in sync again", async () => {
  function* steps(ops: OutageOperator, owner: SimulatedNode): Steps {
    const { records } = owner.host.volumes.fileOf(uuid)!;
    yield* outage(ops, 120_000);
    yield 8_000;
    expect(copyInSync(owner.groupMember!.state, { uuid })).toBeDefined();
    // A record takes 10 ms, so the guest has written after the outage, and not during it.
    owner.host.volumes.advance(uuid);
    expect(owner.host.volumes.fileOf(uuid)!.records - records).toSatisfy((more: number) => more > 100 && more < 1_200);
  }
  expect(await play(steps, { diskMib: 64, replicas: 2 })).toBe(continues);
});

test("no guest reboots in outages of any length around the deadline", async () => {
  function* steps(ops: OutageOperator): Steps {
    for (let ms = 1_000; ms < 4_000; ms += 37) {
      yield* outage(ops, ms);
      yield 5_000;
    }
  }
  expect(await play(steps)).toMatch(/^LaunchVm( FreezeVm ThawVm){20,}$/);
});

test("a guest that a user has paused stays paused after its thaw", async () => {
  const events = await play(function* (ops, owner) {
    ops.give({ kind: "vm-pause", name });
    yield 1_000;
    yield* outage(ops);
    yield 4_000;
    expect([isFrozen(processOn(owner)), processOn(owner)?.pause.isStopped]).toEqual([false, true]);
  });
  expect(events).toBe(continues);
});

test("a restarted daemon adopts a frozen guest, and thaws it", async () => {
  const events = await play(function* (ops, owner) {
    owner.crash("kept");
    yield* outage(ops);
    owner.start();
  });
  expect(events).toBe(continues);
});

test("a worker that is cut off alone loses its VM, and kills the frozen guest before it asks for a lease", async () => {
  const events = await play(function* (ops, owner) {
    const repair = ops.isolate(owner);
    yield awayMs;
    expect(isFrozen(processOn(owner))).toBe(true);
    expect(ops.vm(name)).toMatchObject({ observed: "running", generation: 2 });
    repair();
    yield 3_000;
    expect([processOn(owner), owner.parts!.leases!.mayRun()]).toEqual([undefined, true]);
  });
  expect(events.split(" ").sort()).toEqual(["FreezeVm", "LaunchVm", "LaunchVm", "VmEnded"]);
});

test("a guest is killed after 15 minutes", async () => {
  const events = await play(function* (ops, owner) {
    const repair = ops.cutAll();
    yield longestFreezeMs - 100_000;
    expect(isFrozen(processOn(owner))).toBe(true);
    yield 110_000;
    expect(processOn(owner)).toBeUndefined();
    repair();
  });
  expect(events).toBe("LaunchVm FreezeVm VmEnded LaunchVm");
}, 120_000);

test("if the daemon stands still during a thaw, the deadline kills the guest", async () => {
  await play(function* (ops, owner) {
    yield* outage(ops);
    expect(yield* ops.untilThawing(owner)).toBe(true);
    owner.pause();
    yield awayMs;
    expect(processOn(owner)).toBeUndefined();
    owner.resume();
  });
});

test.each(["vm-stop", "vm-delete", "vm-restart", "vm-migrate", "vm-carry"] as const)(
  "%s kills a frozen guest without a thaw",
  async (kind) => {
    const events = await play(function* (ops, owner) {
      const repair = ops.isolate(owner);
      yield* ops.until(() => isFrozen(processOn(owner)));
      ops.give(kind === "vm-stop" || kind === "vm-restart" ? { kind, name, force: false } : { kind, name });
      yield 100;
      repair();
      yield 3_000;
      expect(owner.trace.lines.filter(({ event }) => event === "AskLease")).toHaveLength(1);
    });
    expect(events).toMatch(/^LaunchVm FreezeVm VmEnded( VmEnded| LaunchVm)*$/);
  },
);

describe("is killed at the end of its lease", () => {
  test("a guest whose freeze the kernel does not confirm", async () => {
    function* steps(ops: OutageOperator, owner: SimulatedNode): Steps {
      owner.host.freezers.isStuck = true;
      yield* outage(ops);
    }
    expect(await play(steps)).toMatch(reboots);
  });

  test("a guest in a live migration", async () => {
    await play(function* (ops, owner) {
      owner.host.trouble.send = "hangs";
      ops.give({ kind: "vm-carry", name });
      yield 500;
      yield* outage(ops);
      expect(processOn(owner)).toBeUndefined();
    });
  });

  test("a service", async () => {
    const service = { name: "service/api" as Name, driver: "process", run: { argv: ["work"] } } as const;
    expect(await play((ops) => outage(ops), service)).toMatch(reboots);
  });

  test("a guest after the setting has become kill", async () => {
    function* steps(ops: OutageOperator): Steps {
      ops.give({ kind: "freeze-set", action: "kill" });
      yield 500;
      yield* outage(ops);
    }
    expect(await play(steps)).toMatch(reboots);
  });

  test("a guest that was started before the setting became freeze, but not its next process", async () => {
    function* steps(ops: OutageOperator): Steps {
      ops.give({ kind: "freeze-set", action: "freeze" });
      yield 500;
      yield* outage(ops);
      yield 5_000;
      yield* outage(ops);
    }
    expect(await play(steps, {}, { freezes: false })).toMatch(
      /^LaunchVm (FindOverdueVm )*VmEnded LaunchVm FreezeVm ThawVm$/,
    );
  });
});

test("after the raise to level 10, the next process of a guest is frozen", async () => {
  function* steps(ops: OutageOperator): Steps {
    ops.give({ kind: "cluster-level", level: freezeDefaultLevel });
    yield 500;
    yield* outage(ops);
    yield 5_000;
    yield* outage(ops);
  }
  expect(await play(steps, {}, { freezes: false, level: freezeDefaultLevel - 1 })).toMatch(
    /^LaunchVm (FindOverdueVm )*VmEnded LaunchVm FreezeVm ThawVm$/,
  );
});

test("a validation freezes and thaws its test guest, also in a cluster that kills", async () => {
  const run = "run-1";
  function* steps(ops: OutageOperator, owner: SimulatedNode): Steps {
    ops.give({ kind: "validation-begin", run });
    yield 200;
    const spec = { ...ops.vm(name)!.spec, name: "guest" as Name, validation: { run } };
    ops.give({ kind: "vm-create", spec, uuid: "uuid-of-guest", start: true, node: owner.id });
    yield 2_000;
    ops.give({ kind: "validation-fence", run, uuid: "uuid-of-guest", freezes: true });
    yield 6_000;
    ops.give({ kind: "validation-fence", run, uuid: "uuid-of-guest" });
    yield 6_000;
    expect(ops.vm("guest")?.trial).toMatchObject({ freeze: "thawed", fence: { outcome: "killed" } });
  }
  expect(await play(steps, {}, { freezes: false })).toBe("LaunchVm LaunchVm FreezeVm ThawVm VmEnded");
});

describe("by seed", { timeout: 300_000 }, () => {
  const count = Number(process.env["BLIXARD_FREEZE_SEEDS"] ?? 6);
  const thaws = ({ lines }: ReturnType<typeof simulate>): number =>
    lines.flatMap((node) => node.lines).filter(({ event }) => event === "ThawVm").length;

  test("outages, and daemons that die or stand still during a thaw", async () => {
    let all = 0;
    for (const seed of seeds(count)) {
      const result = simulate({ ...usual, seed, seconds: 160, script: (parts) => outages(parts, 120_000) });
      await expectValidResult(result);
      all += thaws(result);
    }
    expect(all).toBeGreaterThan(count);
  });

  test("random commands and faults", async () => {
    let all = 0;
    for (const seed of seeds(count)) {
      const options = { ...movingDisks, clients: 2, thinkMs: 600, seed, seconds: 60, faults: "swarm" } as const;
      const script = (parts: SimulationParts): void => outages(parts, 30_000);
      const result = simulate({ ...usual, ...options, ...(seed % 2 === 0 && { script }) });
      await expectValidResult(result);
      all += thaws(result);
    }
    expect(all).toBeGreaterThan(0);
  });

  test("a VM in Ceph", async () => {
    for (const seed of seeds(count)) await expectValidResult(cephBySeed(seed, 40_000, true).result);
  });
});
