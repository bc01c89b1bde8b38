/**
 * VMs that are bound to their worker (row D9): they outlive its lease, and never run twice but by a wrong assertion.
 */

import { expect, test } from "vitest";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { eventsAfter } from "../../../src/core/state-machine/state/events.ts";
import { listCopies } from "../../../src/core/state-machine/state/query.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { verifyRest, tracesOf, withoutFirst } from "../verify/removed-lines.ts";
import { awayMs, BondOperator, boundSeconds, pinnedVms, type Steps } from "./pinned-vms.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";
import { backupOf, recover, restore } from "./recovery.ts";

const name = "db" as Name;
const uuid = "uuid-of-db";

interface Stage extends SimulationParts {
  readonly ops: BondOperator;
  readonly owner: SimulatedNode;
  readonly others: readonly SimulatedNode[];
}

/** Plays the steps with a pinned VM that runs on a follower. An expectation that fails in them ends the test. */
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
  eventsAfter(leaderOf(world)!.groupMember!.state, 0, 1_000).events.map(({ what, text }) => `${what}: ${text}`);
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

test.each(Object.keys(outages))("a pinned VM keeps its process while %s", async (outage) => {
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

const set = (failover: "never" | "lease") => ({ kind: "vm-set", name, settings: { failover } }) as const;

/** Cuts off the present worker of the VM for longer than its lease. Returns whether the process has survived. */
function* outlives({ ops }: Stage): Steps<boolean> {
  yield 1_000;
  const home = ops.ownerOf(name)!;
  const process = home.host.processes.get(uuid)!;
  const repair = ops.isolate(home);
  yield awayMs;
  repair();
  yield 3_000;
  return process.exit === null;
}

test("`lease` waits for the next process, and `never` frees the present one", async () => {
  const result = play(0, function* (stage) {
    const { ops, owner } = stage;
    ops.give(set("lease"));
    expect(yield* outlives(stage)).toBe(true);
    ops.give({ kind: "vm-restart", name, force: false });
    expect(yield* outlives(stage)).toBe(false);
    expect(ops.ownerOf(name)).not.toBe(owner);
    ops.give(set("never"));
    expect(yield* outlives(stage)).toBe(true);
  });
  await expectValidResult(result);
});

test("`never` withdraws a request for `lease`, which applies at once to a VM without a process", async () => {
  const result = play(0, function* (stage) {
    const { ops } = stage;
    ops.give(set("lease"));
    ops.give(set("never"));
    ops.give({ kind: "vm-restart", name, force: false });
    expect(yield* outlives(stage)).toBe(true);
    ops.give({ kind: "vm-stop", name, force: true });
    yield 1_000;
    ops.give(set("lease"));
    yield 100;
    expect(ops.vm(name)?.spec.failover).toBe("lease");
    ops.give({ kind: "vm-start", name });
    expect(yield* outlives(stage)).toBe(false);
  });
  await expectValidResult(result);
});

const moves: Record<string, (stage: Stage) => Command> = {
  "a move": () => ({ kind: "vm-migrate", name }),
  "a live move": () => ({ kind: "vm-carry", name, disk: true }),
  "a drain": ({ owner }) => ({ kind: "worker-admin", node: owner.id, admin: "draining" }),
};

test.each(Object.keys(moves))("%s needs no assertion, and the process at the target is free", async (move) => {
  for (const diskMib of [0, 64]) {
    const result = play(diskMib, function* (stage) {
      const { ops, owner } = stage;
      const { memory } = owner.host.processes.get(uuid)!;
      ops.give(moves[move]!(stage));
      yield 3_000;
      const target = ops.ownerOf(name)!;
      expect([runners(stage), owner.host.alive()]).toEqual([[target], []]);
      expect(target.host.processes.get(uuid)!.memory === memory).toBe(move === "a live move");
      expect(yield* outlives(stage)).toBe(true);
    });
    await expectValidResult(result);
  }
});

test.each(["a move", "a drain"])("%s waits for a silent worker, which alone can confirm the end", async (move) => {
  const result = play(0, function* (stage) {
    const { ops, owner } = stage;
    const repair = ops.isolate(owner);
    ops.give(moves[move]!(stage));
    yield 2 * awayMs;
    expect([ops.ownerOf(name), ...runners(stage)]).toEqual([owner, owner]);
    repair();
    yield 5_000;
    expect([runners(stage), owner.host.alive()]).toEqual([[ops.ownerOf(name)], []]);
  });
  await expectValidResult(result);
});

test("a guest that is suspended for a live move does not continue while its worker is cut off", async () => {
  const result = play(0, function* (stage) {
    const { ops, owner } = stage;
    const process = owner.host.processes.get(uuid)!;
    ops.give(moves["a live move"]!(stage));
    while (!process.isSuspended) yield 1;
    const repair = ops.isolate(owner);
    yield awayMs;
    expect([process.exit, process.isSuspended]).toEqual([null, true]);
    repair();
    yield 4_000;
    expect(runners(stage).map(({ host }) => host.processes.get(uuid)?.memory)).toEqual([process.memory]);
  });
  await expectValidResult(result);
});

const reboots: Record<string, (owner: SimulatedNode) => void> = {
  machine: (owner) => (owner.crash("torn"), owner.start()),
  guest: (owner) => owner.host.end(uuid, "guest-reset"),
};

test.each(Object.keys(reboots))("after a reboot of the %s, a pinned VM starts only with a lease", async (reboot) => {
  for (const diskMib of [0, 64]) {
    const result = play(diskMib, function* (stage) {
      const { ops, owner } = stage;
      reboots[reboot]!(owner);
      yield 3_000;
      expect(ops.vm(name)).toMatchObject({ owner: owner.id, observed: "running", generation: 2 });
      const repair = ops.isolate(owner);
      yield awayMs;
      expect(runners(stage)).toEqual([owner]);
      reboots[reboot]!(owner);
      yield awayMs;
      expect([ops.ownerOf(name), runners(stage)]).toEqual([owner, []]);
      repair();
      yield 4_000;
      expect(ops.vm(name)).toMatchObject({ owner: owner.id, observed: "running", generation: 3 });
      expect(runners(stage)).toEqual([owner]);
    });
    await expectValidResult(result);
  }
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
      expect(owner.host.volumes.has(uuid)).toBe(true);
      expect(listCopies(owner.groupMember!.state)).toMatchObject([{ node: owner.id, isOnly: true }]);
      expect(eventsOf(stage).filter((text) => text.startsWith("ended-twice"))).toEqual([
        `ended-twice: ${owner.member.name} still ran db and has ended it; its machine was not off, as said by ada: powered off`,
      ]);
      const steps = owner.trace.lines.map(({ event }) => event);
      expect(
        steps.slice(steps.indexOf("EndSurvivor")).filter((event) => /Survivor|VmEnded|AskLease/.test(event)),
      ).toEqual(["EndSurvivor", "VmEnded", "AskLease"]);
    });
    expect(result.problems).toEqual([]);
    expect(verdictText(await verifyResult(result))).toMatch(
      /AssertionsWereTrue: n\d still ran `db`.*"ada: powered off"/,
    );
  },
);

test("a worker is removed only after its pinned VM has left", async () => {
  const result = play(0, function* (stage) {
    const { ops, owner, operator, world } = stage;
    function* isRemoved(): Steps<boolean> {
      ops.give({ kind: "worker-remove", node: owner.id });
      yield 500;
      return !leaderOf(world)!.groupMember!.state.workers.has(owner.id);
    }
    expect(yield* isRemoved()).toBe(false);
    owner.crash("torn");
    yield awayMs;
    expect(yield* isRemoved()).toBe(false);
    ops.assertOff(owner);
    yield 2_000;
    expect(yield* isRemoved()).toBe(true);
    operator.enqueueRemoval(owner.id);
    owner.start();
    yield 5_000;
    expect([owner.state, runners(stage)]).toEqual(["removed", [ops.ownerOf(name)]]);
  });
  await expectValidResult(result);
});

test("a removed node ends the copy that a wrong assertion has left on it", async () => {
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
  await expectValidResult(result);
});

/** Each takes the present state of a member. The returned function begins a new epoch with it, and returns its node. */
const recoveries: Record<string, (stage: Stage, member: SimulatedNode) => () => SimulatedNode> = {
  recover(_stage, member) {
    member.crash("kept");
    return () => (recover(member), member);
  },
  restore({ newNode, operator }, member) {
    const backup = backupOf(member);
    return () => {
      const node = newNode();
      giveUp(member);
      restore(node, backup);
      operator.enqueueJoin(node);
      return node;
    };
  },
};

/** Turns the machine off for good. */
function giveUp(node: SimulatedNode): void {
  node.crash("torn");
  node.host.losePower();
  node.state = "lost";
}

test.each(Object.keys(recoveries))("after `%s`, each former machine needs an assertion", async (recovery) => {
  const result = play(0, function* (stage) {
    const { ops, owner, others } = stage;
    const [member, second] = others as [SimulatedNode, SimulatedNode];
    yield* ops.create("web", 0, second);
    yield 500;
    const beginEpoch = recoveries[recovery]!(stage, member);
    second.crash("kept");
    const node = beginEpoch();
    const places = () => [ops.ownerOf(name), ops.ownerOf("web")];
    yield 2 * awayMs;
    expect([places(), new Set(runners(stage))]).toEqual([[owner, second], new Set([owner, second])]);
    giveUp(owner);
    ops.assertOff(owner);
    yield 2_000;
    expect(places()).toEqual([node, second]);
    giveUp(second);
    ops.assertOff(second);
    yield 2_000;
    expect([places(), node.host.running().length]).toEqual([[node, node], 2]);
  });
  await expectValidResult(result);
});

test.each(Object.keys(recoveries))("`%s` drops an assertion, because the machine may be back", async (recovery) => {
  const result = play(64, function* (stage) {
    const { ops, owner, others } = stage;
    const third = leaderOf(stage.world)!;
    const member = others.find((node) => node !== third)!;
    function* startWithoutData(): Steps<SimulatedNode | undefined> {
      ops.give({ kind: "volume-give-up", name });
      yield 2_000;
      return ops.ownerOf(name);
    }
    owner.crash("torn");
    yield awayMs;
    ops.assertOff(owner);
    yield 500;
    expect(member.groupMember!.state.leases.get(owner.id)?.off).toBeDefined();
    const beginEpoch = recoveries[recovery]!(stage, member);
    owner.start();
    yield 4_000;
    giveUp(third);
    const node = beginEpoch();
    yield awayMs;
    expect([yield* startWithoutData(), ...runners(stage)]).toEqual([owner, owner]);
    giveUp(owner);
    stage.world.written.delete(uuid);
    ops.assertOff(owner);
    expect([yield* startWithoutData(), ...runners(stage)]).toEqual([node, node]);
  });
  await expectValidResult(result);

  const withAssertion = (line: TraceLine): TraceLine =>
    line.event === "Recover"
      ? { ...line, leases: line.leases!.map((one) => (one.held ? one : { ...one, off: true })) }
      : line;
  const lines = result.lines.map((node) => ({ ...node, lines: node.lines.map(withAssertion) }));
  expect(await verifyResult({ ...result, lines })).toMatchObject({ kind: "rejected", event: { event: "Recover" } });
});

test("the node that `recover` continues with adopts its pinned VM, which stays free", async () => {
  const result = play(64, function* ({ ops, owner, others }) {
    const process = owner.host.processes.get(uuid);
    others.forEach(giveUp);
    yield awayMs;
    recover(owner);
    yield 2_000;
    owner.pause();
    yield awayMs;
    owner.resume();
    yield 2_000;
    expect([owner.parts!.leases!.mayRun(), owner.host.running()]).toEqual([true, [process]]);
    expect(ops.vm(name)).toMatchObject({ observed: "running", generation: 1 });
  });
  await expectValidResult(result);
});

test("a check that begins after the start of a pinned VM takes from its record that the process is free", async () => {
  const isResume = (line: TraceLine): boolean => line.event === "Resume" && line.vms[0]?.observed === "running";
  const result = play(0, function* ({ ops, owner, world }) {
    while (![...world.nodes.values()].every(({ trace }) => trace.lines.some(isResume))) {
      ops.give({ kind: "kv-put", key: "/lines", value: "more" });
      yield 50;
    }
    owner.crash("kept");
    yield awayMs;
    owner.start();
    yield 3_000;
    expect(owner.parts!.leases!.mayRun()).toBe(true);
  });
  await expectValidResult(result);
  const rest = tracesOf(result).map((lines) => withoutFirst(lines, lines.findIndex(isResume)));
  expect(verdictText(await verifyRest(rest))).toContain("after them are accepted");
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
      script: pinnedVms,
    });
    await expectValidResult(result);
    for (const { lines } of result.lines) for (const { event } of lines) seen.add(event);
  }
  expect([...seen]).toEqual(expect.arrayContaining(["FreeVm", "LoseLease", "SuspendVm", "ContinueVm"]));
});
