/** Asks every member for its status, on behalf of this daemon. */

import type { SurveyedNode } from "../../../core/state-machine/model/cluster/stop-refusal.ts";
import { hungDaemonMs } from "../../../base/time-limits.ts";
import { members } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import type { NodeStatusResponse } from "../../../transport/messages.generated.ts";
import type { DialNode } from "../../host/connections.ts";

export interface SurveyParts {
  readonly groupMember: GroupMember;
  readonly dialNode: DialNode;
}

export interface SurveyedMember extends SurveyedNode {
  readonly status: NodeStatusResponse | null;
}

/** Returns the members by name. It never rejects. `answerMs` is the time of each member. */
export function surveyMembers(
  { groupMember, dialNode }: SurveyParts,
  answerMs = hungDaemonMs,
): Promise<readonly SurveyedMember[]> {
  const all = [...members(configurationInForce(groupMember.raft).configuration)];
  const ask = async ({ id, name }: (typeof all)[number]): Promise<SurveyedMember> => {
    const member = dialNode(id, answerMs);
    try {
      return { id, name, status: (await member?.cluster.nodeStatus({})) ?? null, failure: null };
    } catch (error) {
      return { id, name, status: null, failure: error instanceof Error ? error.message : String(error) };
    } finally {
      member?.close();
    }
  };
  return Promise.all(all.sort((one, other) => (one.name < other.name ? -1 : 1)).map(ask));
}
