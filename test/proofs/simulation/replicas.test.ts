/** Disks with a replica (row D5): a copy in sync lacks nothing, and only such a copy takes over. */

import { expect, onTestFinished, test, vi } from "vitest";
import { drainObstacles } from "../../../src/core/state-machine/decisions/migrations/drain.ts";
import { PauseReasons } from "../../../src/core/state-machine/model/vms/pause-reasons.ts";
import { copyInSync } from "../../../src/core/state-machine/state/query.ts";
import { replaceAfterMs } from "../../../src/core/worker/vms/replica.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { copyMistakes, endangersData, moveMistakes } from "./copy-mistakes.ts";
import { play, stop } from "./replica-play.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";
import { copiesBySeed as bySeed, type CopyOperator, name, uuid } from "./replicas.ts";

test("deaths, cuts, moves and drains by seed lose nothing, and the copy comes back", { timeout: 900_000 }, async () => {
  let failovers = 0;
  for (let seed = 1; seed <= 24; seed++) {
    const { result, counts, faults } = bySeed(seed);
    if (seed <= 6) await expectValidResult(result);
    expect(result.problems, `seed ${seed}`).toEqual([]);
    expect(counts.endsInSync || faults.length > 0, `seed ${seed}`).toBe(true);
    failovers += counts.failovers;
  }
  expect(failovers).toBeGreaterThan(5);
});

test.each(Object.entries(copyMistakes))("a planted mistake is found: %s", { timeout: 900_000 }, async (_, mistake) => {
  // One seed in 25 shows the rarest mistake, and each change of the simulated timing draws the seeds anew.
  for (let seed = 1; seed <= 240; seed++) {
    const { result } = bySeed(seed, mistake);
    if (!endangersData(result.problems)) continue;
    if (mistake.rejectedAt !== undefined)
      expect(await verifyResult(result)).toMatchObject({ kind: "rejected", event: { event: mistake.rejectedAt } });
    return;
  }
  expect.unreachable("no seed endangers the data");
});

test("a replica whose machine reboots between the stamp of a start and its link raises no alarm", () => {
  play(function* (ops) {
    const [owner, keeper] = [ops.ownerOf(name)!, ops.keeper!];
    yield* stop(ops);
    yield 1_000;
    const records = () => keeper.host.volumes.fileOf(uuid)!.records;
    const before = records();
    ops.give({ kind: "vm-start", name });
    while (owner.host.alive().length === 0) yield 1;
    keeper.crash("kept");
    keeper.host.losePower();
    keeper.start();
    while (records() === before) yield 5;
    keeper.host.links.endServer(uuid);
    yield 500;
    expect(yield* ops.untilInSync()).toBe(true);
    expect(ops.vm(name)?.damages).toBeUndefined();
  });
});

const movingLive = { untilMs: 40_000, deathShare: 0, movesLive: true };

test(
  "live migrations with faults in each step lose nothing, and the copy comes back",
  { timeout: 900_000 },
  async () => {
    let handOvers = 0;
    for (let seed = 1; seed <= 24; seed++) {
      const { result, counts, faults } = bySeed(seed, {}, movingLive);
      expect(result.problems, `seed ${seed}`).toEqual([]);
      if (seed <= 6) await expectValidResult(result);
      expect(counts.endsInSync || faults.length > 0, `seed ${seed}`).toBe(true);
      handOvers += JSON.stringify(result.lines).split("AskHandOver").length - 1;
    }
    expect(handOvers).toBeGreaterThan(50);
  },
);

test.each(Object.entries(moveMistakes))(
  "a mistake in a live migration is found: %s",
  { timeout: 900_000 },
  (_, mistake) => {
    const isFound = (seed: number): boolean => {
      const { problems } = bySeed(seed, mistake, movingLive).result;
      return endangersData(problems) || problems.some((text) => text.includes("while it runs on"));
    };
    expect(Array.from({ length: 60 }, (_, index) => index + 1).some(isFound)).toBe(true);
  },
);

test.each(["its copy", "a third worker"])("a VM migrates live to %s, and its copy is always in sync", async (to) => {
  const result = play(function* (ops) {
    const owner = ops.ownerOf(name)!;
    const keeper = ops.keeper!;
    const third = [...ops.world.nodes.values()].find((node) => node !== owner && node !== keeper)!;
    const memory = owner.host.processes.get(uuid)?.memory;
    ops.give({ kind: "vm-carry", name, disk: true, ...(to === "its copy" ? {} : { to: third.id }) });
    for (let ms = 0; ms < 6_000; ms += 2) {
      expect(copyInSync(ops.state!, { uuid })).toBeDefined();
      yield 2;
    }
    expect([ops.ownerOf(name)?.id, ops.keeper?.id]).toEqual(
      to === "its copy" ? [keeper.id, owner.id] : [third.id, keeper.id],
    );
    expect(ops.ownerOf(name)?.host.processes.get(uuid)?.memory).toBe(memory);
  });
  await expectValidResult(result);
});

test.each(["runs", "is stopped"])("a copy whose machine stays away is placed anew while the VM %s", (how) => {
  function* steps(ops: CopyOperator): Steps {
    if (how !== "runs") yield* stop(ops);
    const owner = ops.ownerOf(name)!;
    const first = ops.keeper!;
    first.crash("lost");
    first.host.losePower();
    yield replaceAfterMs - 60_000;
    expect(ops.keeper).toBe(first);
    yield 120_000;
    const second = ops.keeper;
    expect([owner, first]).not.toContain(second);
    first.start();
    owner.crash("lost");
    owner.host.losePower();
    yield awayMs;
    ops.give({ kind: "vm-start", name });
    yield awayMs;
    expect([ops.ownerOf(name), ops.vm(name)?.observed]).toEqual([second, "running"]);
    owner.start();
  }
  play(steps, 3, 800);
});

test.each(["runs", "is stopped"])("a drain ends when the copy of a VM that %s is in sync elsewhere", async (how) => {
  function* steps(ops: CopyOperator): Steps {
    if (how !== "runs") yield* stop(ops);
    const { id: node } = ops.keeper!;
    const reasons = new Set<string>();
    ops.give({ kind: "worker-admin", node, admin: "draining" });
    while (ops.state!.workers.get(node)?.admin !== "drained") {
      for (const { reason } of drainObstacles(ops.state!, node, 1)) reasons.add(reason);
      yield 2;
    }
    expect(copyInSync(ops.state!, { uuid })?.node).not.toBeOneOf([node, undefined]);
    expect([...reasons].at(-1)).toMatch(/the replica of VM db is not in sync on n. yet/);
  }
  await expectValidResult(play(steps));
});

test("a copy that has no other place does not hold up a drain", () => {
  play(function* (ops) {
    const { id: node } = ops.keeper!;
    ops.give({ kind: "worker-admin", node, admin: "draining" });
    while (ops.state!.workers.get(node)?.admin !== "drained") yield 20;
    expect(copyInSync(ops.state!, { uuid })?.node).toBe(node);
  }, 2);
});

test("a copy stays in sync through a stop and a start, and then takes over", async () => {
  const result = play(function* (ops) {
    const owner = ops.ownerOf(name)!;
    const before = copyInSync(ops.state!, { uuid })!;
    yield* stop(ops);
    ops.give({ kind: "vm-start", name });
    yield 3_000;
    expect([ops.vm(name)?.observed, copyInSync(ops.state!, { uuid })]).toEqual(["running", before]);
    owner.crash("lost");
    owner.host.losePower();
    yield awayMs;
    expect([ops.ownerOf(name)?.id, ops.vm(name)?.observed]).toEqual([before.node, "running"]);
    owner.start();
  });
  await expectValidResult(result);
});

test("a VM moves to its copy in sync, and nothing is copied", async () => {
  const result = play(function* (ops) {
    const owner = ops.ownerOf(name);
    const keeper = ops.keeper;
    ops.give({ kind: "vm-migrate", name });
    while (ops.ownerOf(name) === owner) yield 20;
    expect(yield* ops.untilInSync()).toBe(true);
    expect([ops.ownerOf(name), ops.keeper, ops.world.stats.diskCopies]).toEqual([keeper, owner, 0]);
  });
  await expectValidResult(result);
});

test.for([false, true])("a resume loses data only if it ignores that the copy has failed: %s", (ignoresReasons) => {
  if (ignoresReasons) vi.spyOn(PauseReasons.prototype, "mayResume", "get").mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  function* steps(ops: CopyOperator): Steps {
    const owner = ops.ownerOf(name)!;
    ops.keeper!.host.links.endServer(uuid);
    owner.crash("kept");
    owner.host.pause(uuid);
    owner.host.resume(uuid);
    yield 200;
    expect(owner.host.pauseOf(uuid)?.isStopped).toBe(true);
    owner.start();
    yield 5_000;
    expect(owner.host.pauseOf(uuid)?.isStopped).toBe(false);
  }
  play(steps, 3, 60, ignoresReasons ? [expect.stringContaining("the copy in sync has lost data")] : []);
});
