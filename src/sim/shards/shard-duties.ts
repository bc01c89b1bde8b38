/** What a simulated node does for shards, as `node/shards/shards.ts` does. The daemon's code makes all choices. */

import { missedFinishes } from "../../machine/batch-steps.ts";
import { groupName } from "../../machine/model/shard-layout.ts";
import type { ShardRecord } from "../../machine/model/shard-record.ts";
import { holdersOf, listShards, shareOf } from "../../machine/state/shards.ts";
import type { GroupId, NodeId } from "../../raft/message.ts";
import { committedConfiguration, configurationInForce } from "../../raft/state.ts";
import { BatchDriver } from "../../shell/batch-driver.ts";
import { nextKeepingStep, upkeepOf, waitsForAllMs, type KeepingStep } from "../../shell/keeping-step.ts";
import { nextShardCommand } from "../../shell/shard-plan.ts";
import { spawn, wait, type Task } from "../../shell/task.ts";
import { OwnCommands, pendingOf } from "./own-commands.ts";
import { foundShard } from "./shard-founding.ts";
import type { ShardNode } from "./shard-node.ts";
import { attemptMs, tried, type SimulatedGroup } from "./simulated-group.ts";

export class ShardDuties {
  readonly #node: ShardNode;
  readonly #commands: OwnCommands;
  readonly #batches: BatchDriver;
  readonly #busy = new Set<string>();
  #wasLeader = false;
  /** With the fault `late`, the driver of a deposed leader goes on until this time. */
  #drivesUntilMs = 0;

  constructor(node: ShardNode) {
    const commands = new OwnCommands(node);
    this.#node = node;
    this.#commands = commands;
    this.#batches = new BatchDriver({
      machine: () => node.meta.replica.machine,
      isLeader: () => node.meta.isLeader || node.clock.localMs() < this.#drivesUntilMs,
      clock: () => node.clock.localMs(),
      submit: (group, command) => pendingOf(node, commands.submit(group, command)),
      nextChange: (ms) => pendingOf(node, this.#nextChange(ms)),
    });
  }

  *#nextChange(ms: number): Task<void> {
    yield* wait(this.#node.meta.nextChange(ms));
  }

  /** Call it when `meta` has changed. */
  wake(): void {
    const { meta, world, clock, chance } = this.#node;
    if (this.#wasLeader && !meta.isLeader && world.faults.has("late"))
      this.#drivesUntilMs = clock.localMs() + chance.exponential(1_000);
    this.#wasLeader = meta.isLeader;
    this.#batches.wake();
  }

  /** Runs periodically. */
  maintain(): void {
    const { meta, groups } = this.#node;
    this.#follow();
    if (meta.isLeader) this.#start("plan", () => this.#plan());
    for (const group of groups.values()) if (group.isLeader) this.#start(group.id, () => this.#keep(group));
    this.wake();
  }

  /** Starts a task, unless the one with this name still runs. */
  #start(name: string, task: () => Task<void>): void {
    const busy = this.#busy;
    if (busy.has(name)) return;
    busy.add(name);
    spawn(
      (function* () {
        yield* tried(task());
        busy.delete(name);
      })(),
    );
  }

  #follow(): void {
    const node = this.#node;
    const own = listShards(node.meta.replica.machine).filter((shard) => holdersOf(shard).includes(node.id));
    for (const { id, replica } of node.groups.values())
      if (id !== "meta" && own.every(({ group }) => group !== id) && !replica.raft.fetching) node.close(id);
    for (const record of own) {
      const { group, founder, voters } = record;
      const isUnfounded = founder === node.id && (group === null || node.disks.of(group).writes === 0);
      if (isUnfounded && voters.length > 0) this.#start("found", () => foundShard(node, this.#commands, record));
      const isBeingFounded = founder === node.id && this.#busy.has("found");
      if (group !== null && !isUnfounded && !isBeingFounded && !node.groups.has(group))
        this.#start(`load ${group}`, () => this.#load(group));
    }
  }

  *#load(group: GroupId): Task<void> {
    const node = this.#node;
    const { lost } = node.world;
    node.loop.writeRowsNow("meta");
    yield* wait(node.disks.write([]));
    if (!lost.has(group) || lost.get(group) === node.id) node.open(group);
  }

  *#plan(): Task<void> {
    const { raft, machine: meta, appliedIndex } = this.#node.meta.replica;
    if (raft.log.termAt(appliedIndex) !== raft.currentTerm) return;
    const { configuration } = committedConfiguration(raft);
    const silentMs = (id: NodeId): number => raft.nowMs - (raft.progress.get(id)?.heardMs ?? raft.nowMs);
    const command = nextShardCommand({ meta, configuration, leader: raft.self, silentMs });
    if (command !== null) yield* this.#commands.submit("meta", command);
  }

  #recordOf({ id }: SimulatedGroup): ShardRecord | undefined {
    const record = this.#node.meta.replica.machine.shards.get(groupName(id));
    return record?.group === id ? record : undefined;
  }

  *#keep(group: SimulatedGroup): Task<void> {
    const node = this.#node;
    const { replica: meta } = node.meta;
    const lateMs = node.clock.localMs() + waitsForAllMs;
    for (; group.isLeader && node.groups.get(group.id) === group; yield* node.sleep(5)) {
      const record = this.#recordOf(group);
      const step = record && nextKeepingStep(group.replica, meta, record, node.clock.localMs() > lateMs);
      const upkeep = upkeepOf(meta.machine, group.replica.machine);
      if (step?.kind === "open" && record) yield* this.#open(group, record);
      else if (step && record) yield* this.#change(group, record, step);
      else if (upkeep !== null) yield* this.#commands.submit(group.id, upkeep);
      else if (record?.founder == null) return;
    }
  }

  *#change(group: SimulatedGroup, { shard, changedIndex: since }: ShardRecord, step: KeepingStep): Task<void> {
    const { raft } = group.replica;
    if (step.kind === "open" || step.kind === "settle") {
      const { index } = configurationInForce(raft);
      yield* group.linearize();
      if (configurationInForce(raft).index === index)
        yield* this.#commands.submit("meta", { kind: "shard-settle", shard, since });
      return;
    }
    yield* this.#node.meta.linearize();
    if (this.#recordOf(group)?.changedIndex !== since || !group.isLeader) return;
    const attempt = yield* group.attempt((attempts, done) =>
      step.kind === "transfer" ? attempts.transfer(step.to, attemptMs, done) : attempts.change(step, attemptMs, done),
    );
    if (attempt.kind === "changed") this.#node.world.stats.configurationChanges += 1;
  }

  *#open({ id: group, replica }: SimulatedGroup, { shard, source }: ShardRecord): Task<void> {
    const missed = source === undefined ? [] : missedFinishes(this.#node.meta.replica.machine, replica.machine);
    for (const finish of missed) {
      if (!(yield* this.#commands.submit(group, finish)).ok) return;
      this.#node.world.shardStats.replayed += 1;
    }
    const parted = shareOf(replica.machine)?.parted ?? 0;
    yield* this.#commands.submit("meta", { kind: "shard-open", shard, group, parted, opened: replica.appliedIndex });
  }
}
