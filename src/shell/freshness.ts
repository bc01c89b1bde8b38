/** How old the answer to a read may be, and how old it is. */

import type { Replica } from "../replica/replica.ts";
import type { Freshness, Read } from "../transport/messages.generated.ts";
import type { Init } from "../transport/wire.ts";
import type { Clock } from "./ports.ts";

export function freshnessOf(replica: Replica, consistent: boolean, clock: Clock): Init<Freshness> {
  const { raft, appliedIndex } = replica;
  return { nodeId: raft.self, appliedIndex, stale: !consistent, lagMs: consistent ? null : replica.lagMs(clock()) };
}

/** Returns whether this read must wait for the leader. */
export function mustAskLeader(replica: Replica, read: Partial<Read> | null, clock: Clock): boolean {
  const maxAgeMs = read?.maxAgeMs ?? 0;
  return read?.consistent === true || (maxAgeMs > 0 && (replica.lagMs(clock()) ?? Infinity) > maxAgeMs);
}
