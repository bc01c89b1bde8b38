/** How old the answer to a read may be, and how old it is. */

import type { GroupMember } from "../member/group-member.ts";
import type { Freshness, Read } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { Clock } from "./ports.ts";

export function freshnessOf(groupMember: GroupMember, consistent: boolean, clock: Clock): Init<Freshness> {
  const { raft, appliedIndex } = groupMember;
  return { nodeId: raft.self, appliedIndex, stale: !consistent, lagMs: consistent ? null : groupMember.lagMs(clock()) };
}

/** Returns whether this read must wait for the leader. */
export function mustAskLeader(groupMember: GroupMember, read: Partial<Read> | null, clock: Clock): boolean {
  const maxAgeMs = read?.maxAgeMs ?? 0;
  return read?.consistent === true || (maxAgeMs > 0 && (groupMember.lagMs(clock()) ?? Infinity) > maxAgeMs);
}
