/** State that all parts of a simulated cluster with shards share. */

import { UserError } from "../../base/errors.ts";
import type { Command, Reply } from "../../core/state-machine/model/commands.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import type { FaultKind } from "../faults/fault-kinds.ts";
import type { World } from "../world/world.ts";
import type { KeyModel } from "./key-model.ts";
import type { ShardNode } from "./shard-node.ts";

/** The simulated network loses messages, so an attempt does not wait long. */
export const attemptMs = 400;

/** All failed attempts reuse this error, because creating an error is slow. */
export const noAnswer = new UserError("NO_QUORUM", "the group did not answer in time");

export const noShardStats = () => ({
  /** Batches over several shards, by outcome. `late`: a shard has not voted. `answered`: a shard had the reply. */
  committed: 0,
  refused: 0,
  late: 0,
  answered: 0,
  /** Operations and batches that one group has carried out. */
  writes: 0,
  reads: 0,
  listings: 0,
  /** Requests that were sent again after their reply. */
  repeats: 0,
  /** New shards, and foundings that were given up. */
  splits: 0,
  refoundings: 0,
  recoveries: 0,
  /** Outcomes that recovered shards had lost, and got again. */
  replayed: 0,
  moves: 0,
  metaLeaders: 0,
  lateCommands: 0,
});

export type ShardStats = ReturnType<typeof noShardStats>;

export function addedShardStats(one: ShardStats, other = noShardStats()): ShardStats {
  const sum = { ...one };
  for (const name of Object.keys(sum) as (keyof ShardStats)[]) sum[name] += other[name];
  return sum;
}

/** Returns the number of batches over several shards that have an outcome. */
export const batchesIn = ({ committed, refused, late, answered }: ShardStats): number =>
  committed + refused + late + answered;

/** A command, when the first node has applied it. */
export interface CommittedCommand {
  readonly group: GroupId;
  readonly command: Command;
  readonly reply: Reply;
}

export interface ShardWorld extends Pick<World, "scheduler" | "chance" | "network" | "problems" | "stats" | "disk"> {
  readonly nodes: Map<NodeId, ShardNode>;
  readonly shardStats: ShardStats;
  readonly model: KeyModel;
  readonly hasTraces: boolean;
  /** The faults that may happen at present. */
  faults: ReadonlySet<FaultKind>;
  /** The groups whose files are lost, each with the only node that still has them, or null. */
  readonly lost: Map<GroupId, NodeId | null>;
  /** Until this time, the commands of nodes take long to reach `meta`. */
  slowUntilMs: number;
  onCommit: (committed: CommittedCommand) => void;
}

/** Returns the running node that leads the group in the highest term. */
export function leaderOfGroup(world: ShardWorld, id: GroupId): ShardNode | undefined {
  const termOf = (node: ShardNode): number => {
    const raft = node.state === "up" ? node.find(id)?.groupMember.raft : undefined;
    return raft?.role === "Leader" ? raft.currentTerm : 0;
  };
  return [...world.nodes.values()].filter((node) => termOf(node) > 0).sort((a, b) => termOf(b) - termOf(a))[0];
}
