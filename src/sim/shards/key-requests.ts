/** The way of a request from a simulated node to the group that has its keys, as in `node/shards/key-groups.ts`. */

import { getBatch, isUnvoted, replyOfOutcome } from "../../machine/batch-steps.ts";
import { readHeldBack } from "../../machine/decisions/share.ts";
import type { BatchBegun } from "../../machine/model/batch-record.ts";
import type { Envelope, KvOperation, Reply } from "../../machine/model/commands.ts";
import { groupName, shardOf, type Layout } from "../../machine/model/shard-layout.ts";
import { kvGet } from "../../machine/state/query.ts";
import { findReply } from "../../machine/state/session.ts";
import { holdersOf, openGroupOf, partsOf, shareOf } from "../../machine/state/shards.ts";
import type { GroupId } from "../../raft/message.ts";
import type { Task } from "../../shell/task.ts";
import type { KeyState } from "./key-tree.ts";
import type { ShardNode } from "./shard-node.ts";
import { noAnswer, type SimulatedGroup } from "./simulated-group.ts";

/** Makes one attempt at a member of the group: this node, or one that the rows of `meta` name. */
export function* atMember<Value>(
  node: ShardNode,
  id: GroupId | null,
  work: (group: SimulatedGroup) => Task<Value>,
): Task<Value> {
  if (id === "meta") return yield* work(node.meta);
  const record = node.meta.replica.machine.shards.get(groupName(id ?? ""));
  if (id === null || record?.group !== id) throw noAnswer;
  const isHere = node.groups.get(id)?.replica.raft.leader != null;
  const preferred = node.chance.happens(0.7) ? record.preferred : null;
  return yield* node.call(isHere ? node.id : (preferred ?? node.chance.pick(holdersOf(record))), (member) => {
    const group = member.group(id);
    if (shareOf(group.replica.machine) === undefined) throw noAnswer;
    return work(group);
  });
}

const groupOf = (node: ShardNode, shard: number): GroupId | null => openGroupOf(node.meta.replica.machine, shard);

/** A consistent read. */
export function readKey(node: ShardNode, key: string, layout: Layout): Task<KeyState> {
  return atMember(node, groupOf(node, shardOf(key, layout)), function* (group) {
    const { replica } = group;
    yield* group.linearize();
    const holder = replica.machine.locks.get(key);
    yield* group.until(() => readHeldBack(replica.machine, key, holder)?.message[0] !== "key-locked");
    if (readHeldBack(replica.machine, key) !== null) throw noAnswer;
    const record = kvGet(replica.machine, key);
    return { value: record?.value ?? null, version: record?.version ?? 0 };
  });
}

/** Returns the shard that has all these keys, or undefined. */
export function onlyShardOf(operations: readonly KvOperation[], layout: Layout): number | undefined {
  const [shard, other] = new Set(operations.map(({ key }) => shardOf(key, layout)));
  return other === undefined ? shard : undefined;
}

/** Returns null if the cluster has forgotten the outcome. Throws `UserError` if the request must be sent again. */
export function* writeKeys(
  node: ShardNode,
  envelope: Envelope,
  operations: readonly KvOperation[],
  layout: Layout,
): Task<Reply | null> {
  const shard = onlyShardOf(operations, layout);
  const reply = yield* shard === undefined
    ? span(node, envelope, operations)
    : atMember(node, groupOf(node, shard), (group) => group.submit(envelope));
  if (reply?.ok === false && reply.code === "CHANGE_PENDING") throw noAnswer;
  return reply;
}

function* span(node: ShardNode, envelope: Envelope, operations: readonly KvOperation[]): Task<Reply | null> {
  const { meta } = node;
  const { replica } = meta;
  const { command: _, acknowledged: __, ...asked } = envelope;
  const begun = yield* meta.submit({ ...envelope, command: { kind: "batch-begin", asked, operations } });
  const { id } = begun.ok ? (begun.value as Partial<BatchBegun>) : {};
  if (id === undefined) return begun;
  const isOver = (): boolean => {
    const batch = getBatch(replica.machine, id);
    return batch === undefined ? replica.appliedIndex >= id : batch.outcome !== undefined;
  };
  yield* meta.until(isOver);
  const outcome = getBatch(replica.machine, id)?.outcome;
  if (outcome === undefined) return null;
  if (outcome.is === "answered") return yield* replyIn(node, outcome.shard, envelope);
  const anyShard = (): number => node.chance.pick(partsOf(replica.machine, operations)).shard;
  const earlier = isUnvoted(outcome) ? yield* replyIn(node, anyShard(), envelope) : null;
  return earlier ?? replyOfOutcome(replica.machine, outcome);
}

function replyIn(node: ShardNode, shard: number, envelope: Envelope): Task<Reply | null> {
  return atMember(node, groupOf(node, shard), function* (group) {
    yield* group.linearize();
    return findReply(group.replica.machine, envelope, group.replica.appliedIndex) ?? null;
  });
}
