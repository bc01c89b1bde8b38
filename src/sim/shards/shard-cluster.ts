/** A simulated cluster with shards, and what its operator does. */

import { newestLevel } from "../../core/state-machine/model/level.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { clientOfNode } from "../../core/state-machine/model/access/requester.ts";
import { getShard, layoutOf, listShards, ownsKey, wantedLayout } from "../../core/state-machine/state/shards.ts";
import { digest } from "../../core/state-machine/state/state.ts";
import { isMember, isVoter } from "../../core/raft/configuration.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { committedConfiguration } from "../../core/raft/state.ts";
import { recoveryOf } from "../../core/loops/shards/shard-recovery.ts";
import { run, tried, type Task } from "../../core/loops/task.ts";
import { goodDisk } from "../faults/faults.ts";
import { Chance } from "../world/chance.ts";
import { goodLinks, Network } from "../world/network.ts";
import { Scheduler } from "../world/scheduler.ts";
import { clusterId, describeError, noStats, recordProblem } from "../world/world.ts";
import type { KeyClient } from "./key-client.ts";
import { KeyModel } from "./key-model.ts";
import { ShardNode } from "./shard-node.ts";
import { attemptMs, leaderOfGroup, noShardStats, type ShardWorld } from "./shard-world.ts";

const metaVoters = 3;
const quietWithinMs = 90_000;

export class ShardCluster {
  readonly world: ShardWorld;
  readonly nodes: readonly ShardNode[];
  #commands = 0;
  #openCommands = 0;

  /** Forms the cluster. It has no shards yet. */
  constructor(seed: number, size: number, hasTraces: boolean) {
    const scheduler = new Scheduler();
    const chance = new Chance(seed);
    const world: ShardWorld = {
      scheduler,
      chance,
      network: new Network(scheduler, chance.stream("network")),
      disk: goodDisk,
      hasTraces,
      problems: [],
      stats: noStats(),
      shardStats: noShardStats(),
      model: new KeyModel(() => world),
      nodes: new Map(),
      faults: new Set(),
      lost: new Map(),
      slowUntilMs: 0,
      onCommit: () => {},
    };
    this.world = world;
    this.nodes = Array.from({ length: size }, (_, at) => {
      const id = `00000000-0000-4000-8000-${String(at + 1).padStart(12, "0")}`;
      return new ShardNode(world, { id, name: `n${at + 1}`, address: `10.0.0.${at + 1}:7400` });
    });
    for (const node of this.nodes) world.nodes.set(node.id, node);
    for (const [at, node] of this.nodes.entries()) {
      node.start();
      if (at === 0) this.#bootstrap(node);
      else this.#join(node, at < metaVoters);
    }
  }

  #bootstrap(node: ShardNode): void {
    node.enter(() => node.loop.handle("meta", { kind: "bootstrap", member: node.member, timeMs: node.clock.wallMs() }));
    this.submit({ kind: "cluster-init", clusterId, level: newestLevel });
    this.runUntil(() => this.#openCommands === 0, 10_000);
  }

  #join({ id, member }: ShardNode, votes: boolean): void {
    const hasJoined = (): boolean => {
      const leader = leaderOfGroup(this.world, "meta");
      if (leader === undefined) return false;
      const { configuration } = committedConfiguration(leader.meta.groupMember.raft);
      if ((votes ? isVoter : isMember)(configuration, id)) return true;
      const change = isMember(configuration, id)
        ? ({ kind: "promote", id } as const)
        : ({ kind: "add-learner", member } as const);
      leader.enter(() => leader.meta.attempts.change(change, attemptMs, () => {}));
      return false;
    };
    if (!this.runUntil(hasJoined, 10_000)) recordProblem(this.world, `${member.name} has not joined`);
  }

  /** Lets time pass until the condition holds, or there is a problem. Returns whether it holds. */
  runUntil(isMet: () => boolean, withinMs: number): boolean {
    const { scheduler, problems } = this.world;
    for (const endMs = scheduler.nowMs + withinMs; !isMet(); scheduler.runUntil(scheduler.nowMs + 50))
      if (scheduler.nowMs >= endMs || problems.length > 0) return false;
    return true;
  }

  /** Submits a command to `meta` until it has a reply. */
  submit(command: Command): void {
    const envelope = { client: clientOfNode(`operator-${++this.#commands}`), sequence: 1, acknowledged: 1, command };
    this.#repeat((leader) => leader.meta.propose(envelope));
  }

  /** Repeats work at the leader of `meta` until it gives a result. */
  #repeat<Value>(work: (leader: ShardNode) => Task<Value | undefined>, done?: (result: Value) => void): void {
    const { world } = this;
    let isOver = false;
    const end = (result: Value | undefined): void => {
      if (isOver || result === undefined) return;
      isOver = true;
      this.#openCommands -= 1;
      done?.(result);
    };
    const attempt = (): void => {
      if (isOver) return;
      const leader = leaderOfGroup(world, "meta");
      const fail = (error: unknown): void => recordProblem(world, describeError(error));
      leader?.enter(() => run(tried(work(leader)), end, fail));
      world.scheduler.after(100, attempt);
    };
    this.#openCommands += 1;
    attempt();
  }

  /**
   * Destroys the files of an open shard on all nodes but `survivor`. The operator recovers it after `delayMs`, without
   * keys if nobody has survived.
   */
  loseShard(shard: number, survivor: ShardNode | null, delayMs: number): void {
    const { world } = this;
    const group = getShard(world.model.meta, shard)?.group ?? "";
    world.lost.set(group, survivor?.id ?? null);
    for (const node of this.nodes) if (node !== survivor) node.enter(() => node.close(group));
    function* recovery({ id, meta, duties }: ShardNode): Task<Command | undefined> {
      const record = getShard(meta.groupMember.state, shard);
      if (record?.group !== group || record.founder !== null) return undefined;
      return recoveryOf(record, yield* duties.survivors(record, attemptMs), id, survivor === null);
    }
    this.#openCommands += 1;
    world.scheduler.after(delayMs, () => {
      this.#repeat(recovery, (command) => this.submit(command));
      this.#openCommands -= 1;
    });
  }

  /** Ends all faults, waits until nothing is left to do, and checks the keys of all groups. */
  settle(clients: readonly KeyClient[] = []): void {
    const { world } = this;
    Object.assign(world, { faults: new Set(), disk: goodDisk, onCommit: () => {} });
    world.network.quality = goodLinks;
    world.network.heal();
    for (const client of clients) client.stop();
    for (const node of this.nodes) node.resume();
    for (const node of this.nodes) node.start();
    const isQuiet = this.runUntil(() => this.#unfinished(clients) === undefined, quietWithinMs);
    if (world.problems.length > 0) return;
    if (!isQuiet) return recordProblem(world, `${this.#unfinished(clients)}, long after the last fault`);
    for (const group of this.#openGroups()) world.model.checkGroup(group);
  }

  #openGroups(): readonly GroupId[] {
    return ["meta", ...listShards(this.world.model.meta).flatMap(({ group }) => group ?? [])];
  }

  #unfinished(clients: readonly KeyClient[]): string | undefined {
    const { model } = this.world;
    const { meta } = model;
    const moving = listShards(meta).find(({ founder, leaving }) => founder !== null || leaving.length > 0);
    if (moving !== undefined) return `Progress: shard-${moving.shard} is not settled`;
    if (this.#openCommands > 0 || layoutOf(meta).count < wantedLayout(meta).count)
      return "Progress: a shard is missing";
    if (meta.batches.size > 0) return `NoLockForEver: batch ${Number(meta.batches.keys()[0])} has not ended`;
    const waiting = clients.find(({ isBusy }) => isBusy);
    for (const group of this.#openGroups()) {
      const state = model.stateOf(group);
      if (state.locks.size > 0) return `NoLockForEver: ${state.locks.keys()[0]} is locked in ${group}`;
      const foreign = [...model.tree.keys].find((key) => !ownsKey(state, key) && state.kv.peek(key) !== undefined);
      if (foreign !== undefined) return `Bounded: ${group} has not deleted ${foreign}`;
      const digests = this.nodes
        .flatMap((node) => node.find(group) ?? [])
        .map(({ groupMember }) => digest(groupMember.state));
      if (new Set(digests).size !== 1) return `Progress: the members of ${group} differ`;
    }
    return waiting && `Progress: ${waiting.name} has no answer`;
  }
}
