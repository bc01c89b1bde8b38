/** Adds `shards` to the parts of a fake daemon whose keys are all in `meta`. */

import type { ServiceParts } from "../../../../src/node/services/service-parts.ts";
import type { Group, Groups } from "../../../../src/node/shards/groups.ts";
import { KeyGroups } from "../../../../src/node/shards/key-groups.ts";
import { ShardCalls } from "../../../../src/node/shards/shard-calls.ts";

export function withoutShards(parts: object): ServiceParts {
  const meta = { id: "meta", ...parts } as Group;
  const groups = { meta, shards: [], get: () => meta } as unknown as Groups;
  const clock = (): number => performance.now();
  const call = (): never => {
    throw new Error("there is no other daemon");
  };
  const calls = new ShardCalls({ self: meta.replica.raft.self, groups, clock, isConnected: () => false, call });
  return { ...parts, shards: { groups, keys: new KeyGroups(meta, calls, clock) } } as unknown as ServiceParts;
}
