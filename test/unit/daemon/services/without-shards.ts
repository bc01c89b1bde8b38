/** Adds `shards` to the parts of a fake daemon whose keys are all in `meta`. */

import type { ServiceParts } from "../../../../src/daemon/services/service-parts.ts";
import type { Group, Groups } from "../../../../src/daemon/shards/groups.ts";
import { KeyGroups } from "../../../../src/core/loops/shards/key-groups.ts";
import { ShardCalls } from "../../../../src/core/loops/shards/shard-calls.ts";

export function withoutShards(parts: object): ServiceParts {
  const clock = (): number => performance.now();
  const meta = { id: "meta", clock, ...parts } as Group;
  const groups = { meta, shards: [], get: () => meta } as unknown as Groups;
  const call = (): never => {
    throw new Error("there is no other daemon");
  };
  const calls = new ShardCalls({ self: meta.groupMember.raft.self, groups, clock, isConnected: () => false, call });
  return { ...parts, shards: { groups, keys: new KeyGroups(meta, calls) } } as unknown as ServiceParts;
}
