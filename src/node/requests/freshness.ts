/** How old the answer to a read may be, and how old it is. */

import type { Replica } from "../../replica/replica.ts";
import type { Freshness, Read } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { monotonicClock } from "../host/concrete.ts";

export function freshness(replica: Replica, consistent: boolean): Init<Freshness> {
  const { raft, appliedIndex } = replica;
  return { nodeId: raft.self, appliedIndex, stale: !consistent, lagMs: consistent ? null : lagOf(replica) };
}

export function lagOf(replica: Replica): number | null {
  return replica.lagMs(monotonicClock());
}

/** Returns whether this read must wait for the leader. */
export function needsLeader(replica: Replica, read: Partial<Read> | null): boolean {
  const maxAgeMs = read?.maxAgeMs ?? 0;
  return read?.consistent === true || (maxAgeMs > 0 && (lagOf(replica) ?? Infinity) > maxAgeMs);
}
