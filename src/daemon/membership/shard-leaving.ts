/** Takes members out of their shards before they leave the cluster (row G4). */

import { UserError } from "../../base/errors.ts";
import { shardName } from "../../core/state-machine/model/kv/shard-layout.ts";
import { holdersOf, listShards } from "../../core/state-machine/state/shards.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Clock } from "../../core/loops/ports.ts";
import { oneTimeEnvelope } from "../requests/one-time-envelope.ts";
import type { Requests } from "../requests/requests.ts";

/** Waits until the `leaving` nodes are replaced in all shards. The replacement continues if this daemon dies. */
export async function leaveShards(
  {
    groupMember,
    requests,
    clock,
  }: { readonly groupMember: GroupMember; readonly requests: Requests; readonly clock: Clock },
  leaving: readonly Pick<Member, "id" | "name">[],
  deadline: number,
): Promise<void> {
  if (groupMember.state.layout.size === 0) return;
  for (const { id: node } of leaving)
    await requests.execute(oneTimeEnvelope({ kind: "shard-retire", node, isRetiring: true }), deadline - clock());
  for (const { id, name } of leaving) {
    for (; ; await requests.nextChange(deadline - clock())) {
      const [hosted] = listShards(groupMember.state).filter((shard) => holdersOf(shard).includes(id));
      if (hosted === undefined) break;
      if (clock() < deadline) continue;
      const group = shardName(hosted.shard);
      throw new UserError("TIMEOUT", `${name} is still a member of ${group}; the cluster goes on replacing it there`, {
        node: id,
        group,
        next: `Repeat this command. If ${group} has lost its majority, see \`blixard cluster recover --group ${group}\`.`,
      });
    }
  }
}
