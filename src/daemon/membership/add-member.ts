/** The only way to add a member to a group, whether a node joins the cluster or a shard (row M8). */

import { UserError } from "../../base/errors.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { GroupRequests } from "../../core/loops/shards/local-groups.ts";

/**
 * Adds a learner. The leader promotes it when it has caught up, if the group wants its vote. So after a crash at any
 * step, a repeated call or the next leader continues.
 */
export async function addMember(requests: GroupRequests, member: Member, timeoutMs: number): Promise<void> {
  try {
    await requests.change({ kind: "add-learner", member }, timeoutMs);
  } catch (error) {
    // If two calls run at once, the second finds the member already added.
    if (!(error instanceof UserError) || error.code !== "ALREADY_EXISTS") throw error;
  }
}
