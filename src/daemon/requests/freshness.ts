/** The age of reads, by the clock of the daemon. */

import type { GroupMember } from "../../core/member/group-member.ts";
import { freshnessOf, mustAskLeader } from "../../core/loops/freshness.ts";
import type { Freshness, Read } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { monotonicClock } from "../host/clocks.ts";

export function freshness(groupMember: GroupMember, consistent: boolean): Init<Freshness> {
  return freshnessOf(groupMember, consistent, monotonicClock);
}

export function lagOf(groupMember: GroupMember): number | null {
  return groupMember.lagMs(monotonicClock());
}

/** Returns whether this read must wait for the leader. */
export function needsLeader(groupMember: GroupMember, read: Partial<Read> | null): boolean {
  return mustAskLeader(groupMember, read, monotonicClock);
}
