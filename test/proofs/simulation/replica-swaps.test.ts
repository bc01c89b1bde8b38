/** A replica that the cluster moves stays in sync until its successor is (`spec/ReplicaSwaps.tla`). */

import { expect, test } from "vitest";
import { drainObstacles } from "../../../src/core/state-machine/decisions/migrations/drain.ts";
import { copyInSync, listCopies, successorOf } from "../../../src/core/state-machine/state/query.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { endangersData } from "./copy-mistakes.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { play, stop } from "./replica-play.ts";
import { swapMistakes, swapping } from "./replica-swaps.ts";
import { copiesBySeed as bySeed, type CopyOperator, name, uuid } from "./replicas.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";

const admin = (ops: CopyOperator, { id: node }: SimulatedNode, to: "draining" | "active"): void =>
  ops.give({ kind: "worker-admin", node, admin: to });
const inSyncOn = (ops: CopyOperator): string | undefined => ops.state && copyInSync(ops.state, { uuid })?.node;
const isHeld = (owner: SimulatedNode): boolean => owner.host.volumes.fileOf(uuid)?.link?.isHeld === true;

/** Drains the worker of the replica, and returns the three workers when the successor is placed. */
function* beginDrain(ops: CopyOperator): Steps<Record<"owner" | "old" | "next", SimulatedNode>> {
  const owner = ops.ownerOf(name)!;
  const old = ops.keeper!;
  admin(ops, old, "draining");
  while (successorOf(ops.state!, uuid) === undefined) yield 1;
  return { owner, old, next: ops.world.nodes.get(successorOf(ops.state!, uuid)!.node)! };
}

/** Fails if the VM is without a copy in sync before the drain ends. */
function* endDrain(ops: CopyOperator, old: SimulatedNode): Steps {
  while (ops.state?.workers.get(old.id)?.admin !== "drained") {
    if (ops.state !== undefined) expect(inSyncOn(ops)).toBeDefined();
    yield 2;
  }
  expect(inSyncOn(ops)).not.toBeOneOf([old.id, undefined]);
}

function* lose(node: SimulatedNode): Steps {
  node.crash("lost");
  node.host.losePower();
  yield awayMs;
}

const meanwhile: Record<string, (ops: CopyOperator) => Steps> = {
  *runs() {},
  *"is paused"(ops) {
    ops.give({ kind: "vm-pause", name });
    yield 1;
  },
  stops: stop,
  *"stops and starts"(ops) {
    yield* stop(ops);
    yield 100;
    ops.give({ kind: "vm-start", name });
  },
  *"migrates live to the successor"(ops) {
    ops.give({ kind: "vm-carry", name, disk: true, to: successorOf(ops.state!, uuid)!.node });
    yield 1;
  },
};

test.each(Object.keys(meanwhile))("a VM that %s during the drain always has a copy in sync", async (what) => {
  const result = play(function* (ops) {
    const { old } = yield* beginDrain(ops);
    yield* meanwhile[what]!(ops);
    yield* endDrain(ops, old);
    const copy = copyInSync(ops.state!, { uuid });
    ops.give({ kind: what === "is paused" ? "vm-resume" : "vm-start", name });
    yield 3_000;
    expect([ops.vm(name)?.observed, copyInSync(ops.state!, { uuid })]).toEqual(["running", copy]);
    // The former replica is filled again, and its stamp raises no alarm.
    admin(ops, old, "active");
    const second = ops.keeper!;
    admin(ops, second, "draining");
    yield* endDrain(ops, second);
    expect([ops.keeper, ops.vm(name)?.damages]).toEqual([old, undefined]);
  });
  await expectValidResult(result);
});

test.each(["its fill", "its last round"])("the drained worker has all if the owner dies during %s", async (step) => {
  const result = play(function* (ops) {
    const { owner, old } = yield* beginDrain(ops);
    yield 15;
    if (step === "its last round") while (!isHeld(owner)) yield 1;
    yield* lose(owner);
    expect(inSyncOn(ops)).toBe(old.id);
    expect(drainObstacles(ops.state!, old.id, 9).at(-1)?.reason).toMatch(/has its newest data here.*worker undrain/);
    admin(ops, old, "active");
    yield awayMs;
    expect([ops.ownerOf(name), ops.vm(name)?.observed]).toEqual([old, "running"]);
    owner.start();
  });
  await expectValidResult(result);
});

test.each(["its fill", "its last round"])("a successor that dies during %s costs nothing", async (step) => {
  const result = play(function* (ops) {
    const { owner, old, next } = yield* beginDrain(ops);
    const before = copyInSync(ops.state!, { uuid });
    if (step === "its last round") while (!isHeld(owner)) yield 1;
    yield* lose(next);
    expect([copyInSync(ops.state!, { uuid }), owner.host.pauseOf(uuid)?.isStopped]).toEqual([before, false]);
    expect(drainObstacles(ops.state!, old.id, 9)).toMatchObject([
      { reason: expect.stringMatching(/on n., which has failed, and stays in sync here until then$/) },
    ]);
    next.start();
    yield* endDrain(ops, old);
  });
  await expectValidResult(result);
});

test("a fourth worker takes the place of a successor that has failed", async () => {
  const result = play(function* (ops) {
    const { old, next } = yield* beginDrain(ops);
    next.crash("lost");
    yield* endDrain(ops, old);
    expect(ops.keeper).not.toBe(next);
    next.start();
  }, 4);
  await expectValidResult(result);
});

test("the successor becomes the replica at once if the drained worker dies", async () => {
  const result = play(function* (ops) {
    const { old, next } = yield* beginDrain(ops);
    yield* lose(old);
    expect([yield* ops.untilInSync(), ops.keeper]).toEqual([true, next]);
    old.start();
  });
  await expectValidResult(result);
});

test("a drain of the successor's worker gives up the successor, and the replica stays in sync", async () => {
  const result = play(function* (ops) {
    const before = copyInSync(ops.state!, { uuid });
    const { next } = yield* beginDrain(ops);
    admin(ops, next, "draining");
    while (ops.state!.workers.get(next.id)?.admin !== "drained") yield 20;
    yield 1_000;
    expect(listCopies(ops.state!, uuid)).toEqual([before]);
  });
  await expectValidResult(result);
});

test("an undrain gives up the successor, and leaves the replica as it is", async () => {
  const result = play(function* (ops) {
    const before = copyInSync(ops.state!, { uuid });
    const { old } = yield* beginDrain(ops);
    admin(ops, old, "active");
    yield 3_000;
    expect(listCopies(ops.state!, uuid)).toEqual([before]);
  });
  await expectValidResult(result);
});

test("drains with faults in each step lose nothing, and the copy comes back", { timeout: 900_000 }, async () => {
  let swaps = 0;
  for (let seed = 1; seed <= 24; seed++) {
    const { result, counts, faults } = bySeed(seed, {}, swapping);
    expect(result.problems, `seed ${seed}`).toEqual([]);
    if (seed <= 6) await expectValidResult(result);
    expect(counts.endsInSync || faults.length > 0, `seed ${seed}`).toBe(true);
    swaps += JSON.stringify(result.lines).split('"swap-link"').length - 1;
  }
  expect(swaps).toBeGreaterThan(20);
});

test.each(Object.entries(swapMistakes))("a planted mistake is found: %s", { timeout: 900_000 }, async (_, mistake) => {
  for (let seed = 1; seed <= 120; seed++) {
    const { result } = bySeed(seed, mistake, swapping);
    if (!endangersData(result.problems)) continue;
    const event = { event: expect.stringMatching(mistake.rejectedAt ?? "") };
    if (mistake.rejectedAt !== undefined) expect(await verifyResult(result)).toMatchObject({ kind: "rejected", event });
    return;
  }
  expect.unreachable("no seed endangers the data");
});
