/** The commands of a simulated node itself. With the faults `late` and `duplicate`, they come seconds later, too. */

import type { Command, Envelope, Reply } from "../../machine/model/commands.ts";
import { clientOfNode } from "../../machine/model/requester.ts";
import type { GroupId } from "../../raft/message.ts";
import { OwnSession } from "../../shell/own-session.ts";
import type { Pending } from "../../shell/ports.ts";
import { run, spawn, type Task } from "../../shell/task.ts";
import { pending } from "../node/virtual-timers.ts";
import { atMember } from "./key-requests.ts";
import type { ShardNode } from "./shard-node.ts";
import { noAnswer, tried } from "./simulated-group.ts";

export function pendingOf<Value>(node: ShardNode, task: Task<Value>): Pending<Value> {
  return pending(node, (done, failed) => run(task, done, failed));
}

export class OwnCommands {
  readonly #node: ShardNode;
  readonly #sessions = new Map<GroupId, OwnSession>();

  constructor(node: ShardNode) {
    this.#node = node;
  }

  /** Throws `UserError` if there is no reply. */
  submit(group: GroupId, command: Command): Task<Reply> {
    const node = this.#node;
    const submit = (envelope: Envelope): Pending<Reply> => pendingOf(node, this.#send(group, envelope));
    const session = this.#sessions.get(group) ?? new OwnSession({ submit }, node.newId());
    this.#sessions.set(group, session);
    return session.submit(command, 0);
  }

  *#send(group: GroupId, envelope: Envelope): Task<Reply> {
    const node = this.#node;
    const { chance, world } = node;
    // Commands about shards are rare, so more of them are affected.
    const share = envelope.command.kind.startsWith("batch-") ? 0.01 : 0.3;
    if (world.faults.has("duplicate") && chance.happens(share)) this.#sendLater(group, envelope.command);
    if (world.faults.has("late") && chance.happens(share / 2)) {
      this.#sendLater(group, envelope.command);
      throw noAnswer;
    }
    if (group === "meta" && world.scheduler.nowMs < world.slowUntilMs) yield* node.sleep(chance.exponential(200));
    return yield* atMember(node, group, (member) => member.submit(envelope));
  }

  /** The command has a session of its own, like that of a former leader, so no session recognizes it. */
  #sendLater(group: GroupId, command: Command): void {
    const { chance, world } = this.#node;
    const envelope = { client: clientOfNode(this.#node.newId()), sequence: 1, acknowledged: 1, command };
    const node = chance.pick([...world.nodes.values()]);
    world.shardStats.lateCommands += 1;
    world.scheduler.after(chance.exponential(chance.pick([30, 500, 8_000])), () =>
      node.enter(() => spawn(sendOnce(node, group, envelope))),
    );
  }
}

function* sendOnce(node: ShardNode, group: GroupId, envelope: Envelope): Task<void> {
  yield* tried(atMember(node, group, (member) => member.submit(envelope)));
}
