/** What the calls of `Cluster` do differently when the keys are in shards. */

import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { shardName, shardOf } from "../../../core/state-machine/model/kv/shard-layout.ts";
import type { ShardRecord } from "../../../core/state-machine/model/kv/shard-record.ts";
import { layoutOf } from "../../../core/state-machine/state/shards.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { Member } from "../../../core/raft/configuration.ts";
import type {
  PreferLeaderRequest,
  PreferLeaderResponse,
  TransferLeadershipResponse,
  TreeSize,
} from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import { all } from "../../../core/loops/task.ts";
import { promiseOf } from "../../host/task-promise.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import { recorded } from "../logins/access-record.ts";
import { type ServiceParts, timeoutOf } from "../service-parts.ts";
import { shardNamed } from "./shard-service.ts";
import { treeSizeOf } from "../views.ts";

const indexWithinMs = 1_000;

export const isShardName = (group: string): boolean => group !== "" && group !== shardName(0);

/** Returns the size of all keys; null if `meta` does not have them. */
export function wholeTreeOf(meta: ReplicatedState): TreeSize | null {
  return layoutOf(meta).count === 0 ? treeSizeOf(meta) : null;
}

/**
 * Returns `opened` for a request about these keys: an index that all groups involved have applied. If the index is too
 * high, a repeated request may be applied twice. If it is far too low, the request may be refused.
 */
export async function openedFor(
  { groupMember, shards }: ServiceParts,
  keys: readonly string[],
  timeoutMs: number,
): Promise<number | null> {
  if (keys.length === 0 || !shards.keys.isSharded) return null;
  const { calls } = shards.keys;
  const layout = layoutOf(groupMember.state);
  const owners = new Set(keys.map((key) => shardOf(key, layout)));
  // A batch over several shards is an entry of `meta`, too.
  const groups = owners.size > 1 ? [0, ...owners] : [...owners];
  const withinMs = Math.min(indexWithinMs, timeoutMs / 2);
  await promiseOf(all(groups.flatMap((shard) => calls.refreshIndex(shard, withinMs) ?? [])));
  return Math.min(...groups.map((shard) => calls.indexOf(shard)));
}

export async function transferInShard(
  parts: ServiceParts,
  group: string,
  member: Member | null,
  context: CallContext,
): Promise<TransferLeadershipResponse> {
  const { keys } = parts.shards;
  const { shard } = ledBy(parts.groupMember.state, group, member);
  const subject = member === null ? group : `${group} to ${member.name}`;
  const question = { kind: "transfer", to: member?.id ?? null } as const;
  const leader = await recorded(parts, context, { what: "cluster-transfer", subject }, () =>
    promiseOf(keys.persist(timeoutOf(context), (leftMs) => keys.calls.attempt(shard, question, leftMs))),
  );
  return { leaderId: leader ?? "" };
}

export async function preferInShard(
  parts: ServiceParts,
  { group, region }: PreferLeaderRequest,
  member: Member | null,
  context: CallContext,
): Promise<PreferLeaderResponse> {
  if (region !== "")
    throw new UserError("INVALID_ARGUMENT", "a preferred region holds for all groups", {
      next: withFlags`Leave out ${flag("group")}.`,
    });
  await parts.requests.linearize(timeoutOf(context));
  const { shard } = ledBy(parts.groupMember.state, group, member);
  const subject = `${member?.name ?? "none"} in ${group}`;
  const command = { kind: "shard-prefer", shard, node: member?.id ?? null } as const;
  const { index } = await recorded(parts, context, { what: "cluster-prefer", subject }, () =>
    parts.requests.execute(oneTimeEnvelope(command), timeoutOf(context)),
  );
  return { nodeId: member?.id ?? "", configurationIndex: index, region };
}

/** Returns the shard. Throws if the member cannot lead it. */
function ledBy(meta: ReplicatedState, group: string, member: Member | null): ShardRecord {
  const record = shardNamed(meta, group);
  if (member === null || record.voters.includes(member.id)) return record;
  throw new UserError("WRONG_STATE", `${member.name} does not vote in ${group}, and only a voter can lead`, {
    group,
    next: "`blixard cluster shards` shows its voters.",
  });
}
