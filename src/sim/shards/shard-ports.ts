/** The ports that a simulated node provides to the daemon's code in `core/loops/shards`. */

import { layoutOf } from "../../core/state-machine/state/shards.ts";
import { stateFromRows } from "../../core/state-machine/state/state.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { ShellLog } from "../../core/loops/ports.ts";
import type { Groups, LoadedGroup } from "../../core/loops/shards/local-groups.ts";
import type { ShardPorts } from "../../core/loops/shards/shard-duties.ts";
import { wait, type Task } from "../../core/loops/task.ts";
import type { StoredGroup } from "../../log-store/storage.ts";
import { recordProblem } from "../world/world.ts";
import type { ShardNode } from "./shard-node.ts";
import { attemptMs } from "./shard-world.ts";

/** Probability that an attempt uses any earlier number of shards. */
const outdatedChance = 0.05;

export function shardPorts(node: ShardNode, groups: Groups): ShardPorts {
  const { world, chance, disks } = node;
  return {
    self: node.id,
    groups,
    loop: node.loop,
    trace: node.trace,
    storage: disks,
    log: logOf(node),
    clock: groups.meta.clock,
    epoch: () => 1,
    newId: () => node.newId(),
    start: (task) => node.startTask(task),
    soon: (work) => node.soon(work),
    // Let virtual time pass, so that the parent of a new shard keeps working while its keys are copied.
    nextTurn: () => node.startTask(node.sleep(chance.exponential(13))),
    addMember: (requests, member, timeoutMs) => requests.change({ kind: "add-learner", member }, timeoutMs),
    readLog: (id) => node.startTask(storedGroup(node, id)),
    isLeader: believedLeadership(node),
    isConnected: (member) => world.nodes.get(member)?.state !== "down",
    ask: (member, group, question, timeoutMs) =>
      node.startTask(node.call(member, ({ duties }) => duties.answer(group, question, Math.min(timeoutMs, attemptMs)))),
    knownLayout(meta) {
      const { count, depth } = layoutOf(meta);
      return { count: chance.happens(outdatedChance) ? chance.below(count + 1) : count, depth };
    },
  };
}

/** The duties log an error and try again. Any other than a `UserError` is a bug. */
export function logOf({ world, member }: ShardNode): ShellLog {
  const check: ShellLog["info"] = (message, { error }) => {
    if (typeof error === "string" && !error.startsWith("UserError"))
      recordProblem(world, `${member.name}: ${message}: ${error}`);
  };
  return { debug: check, info: check, warn: check, error: check };
}

/** With the fault `late`, a deposed leader of `meta` drives batches a while longer. */
function believedLeadership(node: ShardNode): () => boolean {
  let wasLeader = false;
  let untilMs = 0;
  return () => {
    const { meta, world, clock, chance } = node;
    if (wasLeader && !meta.isLeader && world.faults.has("late")) untilMs = clock.localMs() + chance.exponential(1_000);
    wasLeader = meta.isLeader;
    return meta.isLeader || clock.localMs() < untilMs;
  };
}

const hasLost = ({ world: { lost }, id }: ShardNode, group: GroupId): boolean =>
  lost.has(group) && lost.get(group) !== id;

function* storedGroup(node: ShardNode, id: GroupId): Task<StoredGroup | undefined> {
  yield* wait(node.disks.write([]));
  return hasLost(node, id) ? undefined : node.disks.of(id).load();
}

/** Waits as long as the files are lost, because a member must never start again with an empty disk. */
export function* loadedGroup(node: ShardNode, id: GroupId): Task<LoadedGroup> {
  yield* wait(node.disks.write([]));
  while (hasLost(node, id)) yield* node.sleep(attemptMs);
  return storedState(node, id);
}

export function storedState({ disks }: ShardNode, id: GroupId): LoadedGroup {
  const stored = disks.of(id).load();
  return { stored, state: stateFromRows(stored?.rows ?? []) };
}
