/** Handlers of the calls that set up and recover shards. */

import { UserError } from "../../../base/errors.ts";
import { shardName } from "../../../core/state-machine/model/kv/shard-layout.ts";
import type { ShardRecord } from "../../../core/state-machine/model/kv/shard-record.ts";
import { listShards, wantedLayout } from "../../../core/state-machine/state/shards.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { Sharding } from "../../../transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { recoveryOf } from "../../../core/loops/shards/shard-recovery.ts";
import { recorded } from "../logins/access-record.ts";
import {
  executeAsked,
  hashedEnvelope,
  memberTimeOf,
  requireCluster,
  type ServiceParts,
  timeoutOf,
} from "../service-parts.ts";

export type ShardHandlers = Pick<ServiceHandlers["cluster"], "setShards" | "recoverShard">;

export function shardHandlers(parts: ServiceParts): ShardHandlers {
  const { groupMember, requests, shards } = parts;
  return {
    async setShards(asked, context) {
      requireCluster(parts);
      const { count, depth, voters } = asked;
      const more = { ...(depth === null ? {} : { depth }), ...(voters === null ? {} : { voters }) };
      await executeAsked(parts, asked, { kind: "shards-set", count, ...more }, context);
      return { sharding: shardingOf(groupMember.state) };
    },

    async recoverShard(asked, context) {
      requireCluster(parts);
      await requests.linearize(timeoutOf(context));
      const record = shardNamed(groupMember.state, asked.group);
      const survivors = await shards.survivors(record, memberTimeOf(context));
      const command = recoveryOf(record, survivors, groupMember.raft.self, asked.empty);
      if (!asked.dryRun) {
        const envelope = hashedEnvelope(parts, asked, command, context);
        await recorded(parts, context, { what: "cluster-recover", subject: asked.group }, () =>
          requests.execute(envelope, timeoutOf(context)),
        );
      }
      return { founderId: command.founder, survivors: survivors.map((one) => ({ ...one, nodeId: one.node })) };
    },
  };
}

/** Returns the shard with this name, or throws. */
export function shardNamed(meta: ReplicatedState, name: string): ShardRecord {
  const record = meta.shards.get(name);
  if (record !== undefined) return record;
  throw new UserError("NOT_FOUND", `there is no shard ${JSON.stringify(name)}`, {
    next: "See `blixard cluster status`.",
  });
}

/** Returns null for a cluster that has not asked for shards. */
export function shardingOf(meta: ReplicatedState): Init<Sharding> | null {
  const { count, depth, voters } = wantedLayout(meta);
  if (count === 0) return null;
  const shards = listShards(meta).map((record) => ({
    group: shardName(record.shard),
    id: record.group ?? "",
    state: record.founder === null ? "open" : record.source === undefined ? "founding" : "recovering",
    founderId: record.founder ?? "",
    voterIds: record.voters,
    learnerIds: record.learners,
    leavingIds: record.leaving,
    preferredId: record.preferred ?? "",
  }));
  return { count, depth, voters, shards };
}
