/** A batch over several shards has one outcome, whenever the leader of `meta` dies and whatever else fails (row G3). */

import { describe, expect, test } from "vitest";
import { getBatch } from "../../../src/core/state-machine/batch-steps.ts";
import type { KvOperation, Reply } from "../../../src/core/state-machine/model/commands.ts";
import { shardOf } from "../../../src/core/state-machine/model/kv/shard-layout.ts";
import { getShard, layoutOf, listShards } from "../../../src/core/state-machine/state/shards.ts";
import { voteWithinMs } from "../../../src/core/loops/batch-driver.ts";
import { spawn, type Task } from "../../../src/core/loops/task.ts";
import { KeyClient } from "../../../src/sim/shards/key-client.ts";
import { ShardCluster } from "../../../src/sim/shards/shard-cluster.ts";
import type { ShardNode } from "../../../src/sim/shards/shard-node.ts";
import { leaderOfGroup, type CommittedCommand } from "../../../src/sim/shards/shard-world.ts";

/** Returns a key that is in these shards when there are 2 and 3 of them. */
const keyIn = (ofTwo: number, ofThree: number, name = "k"): string =>
  Array.from({ length: 99 }, (_, at) => `/d${at}/${name}`).find(
    (key) => shardOf(key, { count: 2, depth: 1 }) === ofTwo && shardOf(key, { count: 3, depth: 1 }) === ofThree,
  )!;

const a = keyIn(1, 3);
const b = keyIn(2, 2);
const put = (key: string, value = "new"): KvOperation => ({ kind: "kv-put", key, value });

/** Nine nodes, so that `meta` and each of the two shards have voters of their own. */
class Scene {
  readonly cluster = new ShardCluster(1, 9, false);
  readonly world = this.cluster.world;
  readonly client = new KeyClient(this.world, "program");
  readonly #other = new KeyClient(this.world, "other");
  readonly entries: string[] = [];

  constructor() {
    this.cluster.submit({ kind: "shards-set", count: 2, voters: 3 });
    this.cluster.settle();
    for (const key of [a, b]) this.await(this.write(put(key, "old")));
  }

  start<Value>(task: Task<Value>): { value?: Value } {
    const result: { value?: Value } = {};
    spawn(
      (function* () {
        result.value = yield* task;
      })(),
    );
    return result;
  }

  waitFor(isMet: () => boolean): void {
    const hasHappened = this.cluster.runUntil(isMet, 30_000);
    expect(this.world.problems).toEqual([]);
    expect(hasHappened).toBe(true);
  }

  pass(ms: number): void {
    this.cluster.runUntil(() => false, ms);
  }

  await<Value>(task: Task<Value>): Value {
    const result = this.start(task);
    this.waitFor(() => "value" in result);
    return result.value!;
  }

  write = (operation: KvOperation) => this.#other.send(this.#other.newRequest([operation]));
  read = (key: string) => this.#other.read(key);

  /** Acts when the entry of this kind is committed for the `count`th time, before anything follows from it. */
  after(kind: string, count: number, act: (committed: CommittedCommand) => void): void {
    this.world.onCommit = (committed) => {
      if (!committed.reply.ok) return;
      this.entries.push(committed.command.kind);
      if (committed.command.kind === kind && this.count(kind) === count) act(committed);
    };
  }

  count = (kind: string): number => this.entries.filter((one) => one === kind).length;

  votersOf(shard: number): readonly ShardNode[] {
    const { nodes } = this.cluster;
    return shard === 0
      ? nodes.slice(0, 3)
      : nodes.filter(({ id }) => getShard(this.world.model.meta, shard)!.voters.includes(id));
  }

  /** Sends the batch. `finish` expects one outcome: in the reply, in a repeated request, and in both keys. */
  begin(operations = [put(a), put(b)]) {
    const request = this.client.newRequest(operations);
    const first = this.start(this.client.send(request));
    const finish = (isWritten: boolean): Reply => {
      this.waitFor(() => "value" in first);
      this.cluster.settle();
      expect(first.value).toMatchObject({ ok: isWritten });
      expect(this.await(this.client.send(request))).toEqual(first.value);
      const state = isWritten ? { value: "new", version: 2 } : { value: "old", version: 1 };
      expect([a, b].map((key) => this.await(this.read(key)))).toEqual([state, state]);
      expect([this.count("batch-begin"), this.count("batch-decide")]).toEqual([1, 1]);
      return first.value!;
    };
    return { first, finish };
  }
}

const points = [
  ["batch-begin", 1],
  ["batch-lock", 1],
  ["batch-lock", 2],
  ["batch-decide", 1],
  ["batch-finish", 1],
  ["batch-finish", 2],
  ["batch-end", 1],
] as const;

describe.each([true, false])("a batch whose conditions hold: %s", (isWritten) => {
  test.each(points)("the leader of meta dies after %s number %i", (kind, count) => {
    const scene = new Scene();
    const leader = leaderOfGroup(scene.world, "meta")!;
    scene.after(kind, count, () => leader.crash(true));
    const { first, finish } = scene.begin([
      put(a),
      { kind: "kv-cas", key: b, value: "new", ifVersion: isWritten ? 1 : 7 },
    ]);
    scene.waitFor(() => "value" in first && scene.count("batch-end") === 1);
    expect(leader.state).toBe("down");
    expect(finish(isWritten)).toMatchObject(isWritten ? {} : { code: "CONFLICT" });
  });
});

test("a shard has no quorum before its lock: the batch is aborted after 10 s", () => {
  const scene = new Scene();
  scene.after("batch-begin", 1, () =>
    scene
      .votersOf(2)
      .slice(1)
      .forEach((node) => node.crash(true)),
  );
  const { first, finish } = scene.begin();
  scene.pass(voteWithinMs - 1_000);
  expect(first).toEqual({});
  scene.waitFor(() => "value" in first);
  expect(scene.await(scene.read(a))).toMatchObject({ value: "old" });
  expect(finish(false)).toMatchObject({ code: "NO_QUORUM", message: expect.stringContaining("shard-2") });
});

test("a shard has no quorum after its lock: the batch is committed, and only its keys wait", () => {
  const scene = new Scene();
  scene.after("batch-lock", 2, ({ group }) => {
    const followers = scene
      .votersOf(2)
      .filter((node) => node !== leaderOfGroup(scene.world, getShard(scene.world.model.meta, 2)!.group!));
    expect(group).toMatch(/^shard-/);
    for (const node of followers) node.crash(true);
  });
  const { first, finish } = scene.begin();
  scene.waitFor(() => "value" in first);
  const waiting = scene.start(scene.read(b));
  expect(scene.await(scene.read(a))).toMatchObject({ value: "new" });
  scene.pass(12_000);
  expect(waiting).toEqual({});
  finish(true);
  scene.waitFor(() => "value" in waiting);
  expect(waiting.value).toMatchObject({ value: "new" });
});

test("meta has no quorum: locked keys wait, and all others work", () => {
  const scene = new Scene();
  scene.after("batch-lock", 2, () => scene.votersOf(0).forEach((node) => node.crash(true)));
  const { finish } = scene.begin();
  scene.waitFor(() => scene.count("batch-lock") === 2);
  const waiting = [a, b].map((key) => scene.start(scene.read(key)));
  for (const key of [`${a}2`, `${b}2`]) expect(scene.await(scene.write(put(key)))).toMatchObject({ ok: true });
  scene.pass(3_000);
  expect(waiting).toEqual([{}, {}]);
  scene.votersOf(0).forEach((node) => node.start());
  finish(true);
});

test.each(["batch-begin", "batch-decide"])("a shard is recovered from a node that has nothing since %s", (kind) => {
  const scene = new Scene();
  const { world, cluster } = scene;
  const leader = leaderOfGroup(world, getShard(world.model.meta, 2)!.group!);
  const survivor = scene.votersOf(2).find((node) => node !== leader)!;
  scene.pass(500);
  scene.after(kind, 1, () => survivor.crash(true));
  const { finish } = scene.begin();
  scene.waitFor(() => scene.count("batch-end") === 1);
  cluster.loseShard(2, survivor, 0);
  finish(true);
  expect(world.shardStats).toMatchObject({ recoveries: 1, replayed: 1 });
});

test("keys that are locked do not leave until the batch is finished", () => {
  const scene = new Scene();
  const { world, cluster } = scene;
  const stopped = scene.votersOf(2);
  let id = 0;
  scene.after("batch-begin", 1, ({ reply }) => {
    id = reply.index;
    stopped.forEach((node) => node.pause());
  });
  const { finish } = scene.begin();
  scene.waitFor(() => scene.count("batch-lock") === 1);
  cluster.submit({ kind: "shards-set", count: 3 });
  scene.waitFor(() => scene.count("shard-found") === 1);
  scene.pass(2_000);
  expect([scene.count("shard-part"), getBatch(world.model.meta, id)?.outcome]).toEqual([0, undefined]);
  stopped.forEach((node) => node.resume());
  finish(true);
  expect([layoutOf(world.model.meta).count, listShards(world.model.meta).length]).toEqual([3, 3]);
});

test("a batch that was written before a split keeps its reply, also if no shard votes when it is repeated", () => {
  const scene = new Scene();
  const { cluster, client } = scene;
  const request = client.newRequest([put(a), put(keyIn(1, 1))]);
  const reply = scene.await(client.send(request));
  cluster.submit({ kind: "shards-set", count: 3 });
  cluster.settle();
  for (const { group } of listShards(scene.world.model.meta)) {
    scene.world.lost.set(group!, null);
    for (const node of cluster.nodes) node.close(group!);
  }
  const again = scene.start(client.send(request));
  scene.waitFor(() => scene.world.shardStats.late === 1);
  scene.pass(2_000);
  scene.world.lost.clear();
  cluster.settle();
  scene.waitFor(() => "value" in again);
  expect(again.value).toEqual(reply);
});

test.each(["the survivor", "a node without the keys"])(
  "the plan of a shard arrives after the recovery of its parent has begun, and names %s as founder",
  (who) => {
    const scene = new Scene();
    const { world, cluster } = scene;
    const [survivor] = scene.votersOf(1);
    const { id: founder } = who === "the survivor" ? survivor! : scene.votersOf(2)[0]!;
    const voters = scene.votersOf(2).map(({ id }) => id);
    scene.pass(500);
    let atFirstPlan: unknown;
    world.onCommit = ({ command }) => {
      if (command.kind === "shard-plan") atFirstPlan ??= listShards(world.model.meta);
      if (command.kind !== "shard-recover") return;
      world.scheduler.after(0, () => {
        cluster.submit({ kind: "shards-set", count: 3 });
        cluster.submit({ kind: "shard-plan", shard: 3, since: 0, founder, voters, learners: [], preferred: null });
      });
    };
    cluster.loseShard(1, survivor!, 0);
    scene.waitFor(() => layoutOf(world.model.meta).count === 3);
    expect(atFirstPlan).toMatchObject([{ voters: [] }, {}, { founder }]);
    expect(scene.await(scene.read(a))).toMatchObject({ value: "old" });
  },
);
