/**
 * VMs that are bound to their worker (row D9): they outlive its lease, and never run twice but by a wrong assertion.
 */

import { expect, test } from "vitest";
import type { Name } from "../../src/machine/model/records.ts";
import { eventsAfter } from "../../src/machine/state/events.ts";
import { listCopies } from "../../src/machine/state/query.ts";
import type { SimulatedNode } from "../../src/sim/node/node.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../src/sim/simulate.ts";
import { leaderOf } from "../../src/sim/world/operator.ts";
import { verdictText } from "../../src/verify/report/report.ts";
import { awayMs, BondOperator, boundSeconds, boundVms, type Steps } from "./bound-vms.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";

const [name, uuid] = ["db" as Name, "uuid-of-db"];

interface Stage extends SimulationParts {
  readonly ops: BondOperator;
  readonly owner: SimulatedNode;
  readonly others: readonly SimulatedNode[];
}

/** Plays the steps with a bound VM that runs on a follower. An expectation that fails in them ends the test. */
function play(diskMib: number, steps: (stage: Stage) => Steps): SimulationResult {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const ops = new BondOperator(parts);
    const nodes = [...parts.world.nodes.values()];
    const owner = nodes.find((node) => node !== leaderOf(parts.world))!;
    function* all(): Steps {
      yield* ops.create(name, diskMib, owner);
      yield* steps({ ...parts, ops, owner, others: nodes.filter((node) => node !== owner) });
      isOver = true;
    }
    ops.run(all());
  };
  const options = { seed: 1, nodes: 3, seconds: 60, faults: [], clients: 0, leases: true };
  const result = simulate({ ...options, script, isOver: () => isOver });
  expect(isOver, result.problems.join("\n")).toBe(true);
  return result;
}

const eventsOf = ({ world }: Stage) =>
  eventsAfter(leaderOf(world)!.replica!.machine, 0, 1_000).events.map(({ what, text }) => `${what}: ${text}`);
const runners = ({ world }: Stage) => [...world.nodes.values()].filter(({ host }) => host.running().length > 0);

const outages: Record<string, (stage: Stage) => () => void> = {
  "its daemon is dead": ({ owner }) => (owner.crash("kept"), () => owner.start()),
  "its daemon stands still": ({ owner }) => (owner.pause(), () => owner.resume()),
  "its worker is cut off": ({ ops, owner }) => ops.isolate(owner),
  "there is no quorum": ({ others }) => {
    for (const node of others) node.crash("torn");
    return () => others.forEach((node) => node.start());
  },
};

test.each(Object.keys(outages))("a bound VM keeps its process while %s", async (outage) => {
  for (const diskMib of [0, 64]) {
    const result = play(diskMib, function* (stage) {
      const { ops, owner } = stage;
      const process = owner.host.processes.get(uuid);
      const end = outages[outage]!(stage);
      yield 2 * awayMs;
      expect(runners(stage)).toEqual([owner]);
      end();
      yield 4_000;
      expect(owner.parts!.leases!.mayRun()).toBe(true);
      expect(owner.host.running()).toEqual([process]);
      expect(ops.vm(name)).toMatchObject({ owner: owner.id, observed: "running", generation: 1 });
    });
    await expectValidResult(result);
  }
});

test("`lease` waits for the next process, and `never` frees the present one", async () => {
  const set = (failover: "never" | "lease") => ({ kind: "vm-set", name, settings: { failover } }) as const;
  const result = play(0, function* (stage) {
    const { ops, owner } = stage;
    function* outlives(): Steps<boolean> {
      yield 1_000;
      const home = ops.ownerOf(name)!;
      const process = home.host.processes.get(uuid)!;
      const repair = ops.isolate(home);
      yield awayMs;
      repair();
      yield 3_000;
      return process.exit === null;
    }
    ops.give(set("lease"));
    expect(yield* outlives()).toBe(true);
    ops.give({ kind: "vm-restart", name, force: false });
    expect(yield* outlives()).toBe(false);
    expect(ops.ownerOf(name)).not.toBe(owner);
    ops.give(set("never"));
    expect(yield* outlives()).toBe(true);
  });
  await expectValidResult(result);
});

test("after a true assertion the VM starts elsewhere, and a deleted one loses its record only then", async () => {
  for (const isDeleted of [false, true]) {
    const result = play(0, function* (stage) {
      const { ops, owner } = stage;
      owner.crash("torn");
      ops.assertOff(owner); // refused: it holds its lease
      if (isDeleted) ops.give({ kind: "vm-delete", name });
      yield awayMs;
      expect([ops.vm(name)?.owner, runners(stage)]).toEqual([owner.id, []]);
      ops.assertOff(owner);
      yield 2_000;
      expect([ops.vm(name)?.observed, runners(stage).length]).toEqual(isDeleted ? [undefined, 0] : ["running", 1]);
      expect(eventsOf(stage)).toContain("asserted-off: the machine is off, says ada: powered off");
      owner.start();
    });
    await expectValidResult(result);
  }
});

test.each(["its daemon is dead", "its worker is cut off"])(
  "a wrong assertion while %s: the worker ends its copy before it asks for a lease, and keeps the disk",
  async (outage) => {
    const result = play(64, function* (stage) {
      const { ops, owner, world } = stage;
      const end = outages[outage]!(stage);
      yield awayMs;
      ops.give({ kind: "volume-give-up", name });
      yield 500;
      expect(ops.vm(name)?.disk).toBe("made");
      ops.assertOff(owner);
      ops.give({ kind: "volume-give-up", name });
      // The simulator ends a run in which two copies run, so it must not see this one.
      const survivor = owner.host.processes.get(uuid)!;
      survivor.isSuspended = true;
      world.written.delete(uuid);
      yield 2_000;
      survivor.isSuspended = false;
      expect(runners(stage)).toHaveLength(2);
      end();
      yield 3_000;
      world.written.delete(uuid);
      expect(runners(stage)).toEqual([ops.ownerOf(name)]);
      expect(owner.host.disks.has(uuid)).toBe(true);
      expect(listCopies(owner.replica!.machine)).toMatchObject([{ node: owner.id, isOnly: true }]);
      expect(eventsOf(stage).filter((text) => text.startsWith("ended-twice"))).toEqual([
        `ended-twice: ${owner.member.name} still ran db and has ended it; its machine was not off, as said by ada: powered off`,
      ]);
      const steps = owner.trace.lines.map(({ event }) => event);
      expect(
        steps.slice(steps.indexOf("EndSurvivor")).filter((event) => /Survivor|VmEnded|AskLease/.test(event)),
      ).toEqual([...["EndSurvivor", "VmEnded", "AskLease"]]);
    });
    expect(result.problems).toEqual([]);
    expect(verdictText(await verifyResult(result))).toMatch(
      /AssertionsWereTrue: n\d still ran `db`.*"ada: powered off"/,
    );
  },
);

test("a removed node ends the copy that a wrong assertion has left on it", () => {
  const result = play(0, function* ({ ops, owner, operator }) {
    const process = owner.host.processes.get(uuid)!;
    const repair = ops.isolate(owner);
    yield awayMs;
    ops.assertOff(owner);
    process.isSuspended = true;
    operator.enqueueRemoval(owner.id);
    yield 2_000;
    repair();
    yield 10_000;
    expect([owner.state, process.exit?.how]).toEqual(["removed", "host-kill"]);
  });
  expect(result.problems).toEqual([]);
});

test("bonds, moves, outages and true assertions by seed", { timeout: 900_000 }, async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 16; seed++) {
    const faults = seed % 2 === 0 ? (["loss", "crash", "pause", "isolate-leader"] as const) : [];
    const result = simulate({
      seed,
      nodes: 3,
      seconds: boundSeconds,
      faults,
      clients: 0,
      leases: true,
      script: boundVms,
    });
    await expectValidResult(result);
    for (const { lines } of result.lines) for (const { event } of lines) seen.add(event);
  }
  expect([...seen]).toEqual(expect.arrayContaining(["FreeVm", "LoseLease", "SuspendVm", "ContinueVm"]));
});
