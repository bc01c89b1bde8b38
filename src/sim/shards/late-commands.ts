/** With the faults `late` and `duplicate`, delays or repeats by seconds the commands that nodes submit themselves. */

import type { Command, Envelope } from "../../core/state-machine/model/commands.ts";
import { clientOfNode } from "../../core/state-machine/model/access/requester.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { spawn, tried, wait, type Task } from "../../core/loops/task.ts";
import type { ShardNode } from "./shard-node.ts";
import { attemptMs, noAnswer } from "./shard-world.ts";

const ofNode = clientOfNode("");
const ofLateCommand = clientOfNode("late-");

/** Runs before a node submits a command. Throws `UserError` if the command is delayed instead of being sent now. */
export function* disturb(node: ShardNode, group: GroupId, { client, command }: Envelope): Task<void> {
  const { chance, world } = node;
  if (!client.startsWith(ofNode) || client.startsWith(ofLateCommand)) return;
  // Commands about shards are rare, so more of them are affected.
  const share = command.kind.startsWith("batch-") ? 0.01 : 0.3;
  if (world.faults.has("duplicate") && chance.happens(share)) sendLater(node, group, command);
  if (world.faults.has("late") && chance.happens(share / 2)) {
    sendLater(node, group, command);
    throw noAnswer;
  }
  if (group === "meta" && world.scheduler.nowMs < world.slowUntilMs) yield* node.sleep(chance.exponential(200));
}

/** Sends the command later in a new session, as a former leader would, so that it is not deduplicated. */
function sendLater(sender: ShardNode, group: GroupId, command: Command): void {
  const { chance, world } = sender;
  const envelope = { client: ofLateCommand + sender.newId(), sequence: 1, acknowledged: 1, command };
  const node = chance.pick([...world.nodes.values()]);
  world.shardStats.lateCommands += 1;
  world.scheduler.after(chance.exponential(chance.pick([30, 500, 8_000])), () =>
    node.enter(() => spawn(sendOnce(node, group, envelope))),
  );
}

function* sendOnce({ meta, duties }: ShardNode, group: GroupId, envelope: Envelope): Task<void> {
  yield* tried(
    group === "meta" ? wait(meta.submit(envelope, attemptMs)) : duties.submitToShard(group, envelope, attemptMs),
  );
}
