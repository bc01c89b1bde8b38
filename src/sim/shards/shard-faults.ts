/** Random faults for a cluster with shards. They have the names of those for other clusters. */

import { listShards, wantedLayout } from "../../core/state-machine/state/shards.ts";
import { isVoter } from "../../core/raft/configuration.ts";
import { configurationInForce } from "../../core/raft/state.ts";
import { voteWithinMs } from "../../core/loops/batch-driver.ts";
import { waitsForNodeMs } from "../../core/loops/shard-plan.ts";
import type { FaultKind } from "../faults/fault-kinds.ts";
import type { Chance } from "../world/chance.ts";
import { goodLinks } from "../world/network.ts";
import { countFault } from "../world/world.ts";
import type { ShardCluster } from "./shard-cluster.ts";
import type { ShardNode } from "./shard-node.ts";
import { attemptMs, leaderOfGroup, type CommittedCommand, type ShardWorld } from "./shard-world.ts";

/** Mean time between two faults of a kind, in milliseconds. */
const moments = {
  crash: 5_000,
  pause: 10_000,
  partition: 10_000,
  "one-way": 10_000,
  "isolate-leader": 8_000,
  transfer: 4_000,
  /** The voters of shards move. */
  churn: 6_000,
  /** A shard loses its quorum for good, and is recovered. */
  "lose-disk": 5_000,
} as const;

type Moment = keyof typeof moments;

export const shardFaultKinds: readonly FaultKind[] = [
  ...(Object.keys(moments) as Moment[]),
  "crash-at-point",
  "loss",
  "duplicate",
  "reorder",
  "late",
  "slow-disk",
];

export class ShardFaults {
  readonly #cluster: ShardCluster;
  readonly #world: ShardWorld;
  readonly #chance: Chance;
  readonly #pace: number;

  constructor(cluster: ShardCluster, pace: number) {
    this.#cluster = cluster;
    this.#world = cluster.world;
    this.#chance = cluster.world.chance.stream("faults");
    this.#pace = pace;
  }

  /** The faults end with `ShardCluster.settle`. */
  start(kinds: readonly FaultKind[]): void {
    const world = this.#world;
    const faults = (world.faults = new Set(kinds));
    world.network.quality = {
      ...goodLinks,
      dropChance: faults.has("loss") ? 0.002 : 0,
      duplicateChance: faults.has("duplicate") ? 0.01 : 0,
      lateChance: faults.has("late") ? 0.0003 : 0,
      lateMs: 500,
      reorder: faults.has("reorder"),
    };
    if (faults.has("slow-disk")) world.disk = { minWriteMs: 1, maxWriteMs: 8, stallChance: 0.0005, stallMs: 1_200 };
    if (faults.has("crash-at-point")) world.onCommit = (committed) => this.#afterEntry(committed);
    for (const kind of kinds) if (kind in moments) this.#schedule(kind as Moment);
  }

  #schedule(kind: Moment): void {
    this.#after(this.#chance.exponential(moments[kind] * this.#pace), () => {
      countFault(this.#world, kind);
      this.#inject(kind);
      this.#schedule(kind);
    });
  }

  #after(ms: number, work: () => void): void {
    this.#world.scheduler.after(ms, () => void (this.#world.faults.size > 0 && work()));
  }

  /** Most faults are short. Some outlast the waits for a founder and for a vote. */
  #durationMs(): number {
    return this.#chance.happens(0.04) ? waitsForNodeMs + this.#chance.between(0, 4_000) : this.#chance.exponential(600);
  }

  #inject(kind: Moment): void {
    const chance = this.#chance;
    const { nodes } = this.#cluster;
    const { network } = this.#world;
    const node = chance.pick(nodes);
    const leader = leaderOfGroup(this.#world, "meta") ?? node;
    switch (kind) {
      case "crash":
        if (chance.happens(0.1)) for (const each of nodes) this.#crash(each, true);
        return this.#crash(chance.happens(0.4) ? leader : node, chance.happens(0.5));
      case "pause":
        node.pause();
        return this.#after(this.#durationMs(), () => node.resume());
      case "partition":
        return this.#isolate(chance.shuffle(nodes).slice(0, 1 + chance.below(nodes.length / 2)), this.#durationMs());
      case "one-way": {
        const links = network.cut(leader.id, node.id);
        return this.#after(this.#durationMs(), () => network.repair(links));
      }
      case "isolate-leader":
        return this.#isolate([leader], this.#durationMs());
      case "transfer":
        return leader.enter(() => leader.meta.attempts.transfer(null, attemptMs, () => {}));
      case "churn":
        return this.#moveVoters(node);
      case "lose-disk":
        return this.#loseShard();
    }
  }

  #crash(node: ShardNode, isPowerCut: boolean): void {
    node.crash(isPowerCut);
    this.#after(this.#durationMs(), () => node.start());
  }

  #isolate(some: readonly ShardNode[], ms: number): void {
    const { network } = this.#world;
    const idsOf = (nodes: readonly ShardNode[]): string[] => nodes.map(({ id }) => id);
    const links = network.separate(idsOf(some), idsOf(this.#cluster.nodes.filter((node) => !some.includes(node))));
    this.#after(ms, () => network.repair(links));
  }

  #moveVoters({ id: node }: ShardNode): void {
    const { retiring, count } = wantedLayout(this.#world.model.meta);
    if (count === 0) return;
    for (const other of retiring) this.#cluster.submit({ kind: "shard-retire", node: other, isRetiring: false });
    if (this.#cluster.nodes.length > 3) this.#cluster.submit({ kind: "shard-retire", node, isRetiring: true });
  }

  /** Destroys a shard on all nodes but at most one. That survivor is isolated first, so it lacks the last entries. */
  #loseShard(): void {
    const chance = this.#chance;
    const { model, lost } = this.#world;
    const open = listShards(model.meta).filter(({ founder, group }) => founder === null && !lost.has(group ?? ""));
    if (open.length === 0) return;
    const { shard, group } = chance.pick(open);
    const survivor = chance.pick(
      this.#cluster.nodes.filter((node) => node.find(group ?? "")).concat(this.#cluster.nodes[0] ?? []),
    );
    const lagMs = chance.exponential(150);
    const isEmpty = chance.happens(0.2);
    this.#isolate([survivor], lagMs);
    // Delay commands to `meta`, so that decisions based on the lost group may arrive after its recovery has begun.
    if (this.#world.faults.has("late")) this.#world.slowUntilMs = this.#world.scheduler.nowMs + lagMs;
    this.#after(lagMs, () => {
      const raft = survivor.find(group ?? "")?.groupMember.raft;
      if (raft === undefined || lost.has(raft.group) || survivor.disks.of(raft.group).snapshot().applied.index === 0)
        return;
      const { configuration } = configurationInForce(raft);
      if (configuration.voters.length < 3 && isVoter(configuration, survivor.id)) return;
      const delayMs = chance.happens(0.15) ? voteWithinMs + 1_000 : chance.exponential(100);
      this.#cluster.loseShard(shard, isEmpty ? null : survivor, delayMs);
    });
  }

  /** Sometimes crashes a founder or a leader directly after a `shard-*` or `batch-*` entry. */
  #afterEntry({ group, command }: CommittedCommand): void {
    const chance = this.#chance;
    const { kind } = command;
    if (!chance.happens((kind.startsWith("shard-") ? 0.06 : kind.startsWith("batch-") ? 0.0003 : 0) / this.#pace))
      return;
    const founder = listShards(this.#world.model.meta).find((shard) => shard.founder !== null)?.founder;
    const node = this.#world.nodes.get(founder ?? "") ?? leaderOfGroup(this.#world, chance.pick([group, "meta"]));
    countFault(this.#world, "crash-at-point");
    this.#after(chance.pick([0, 5, 100]) * chance.next(), () => node && this.#crash(node, chance.happens(0.5)));
  }
}
