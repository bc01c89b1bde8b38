/** The step before a removal: the next voters copy the files of the members that leave, which stop afterwards. */

import { allVoters, type Configuration } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { DialNode } from "../host/connections.ts";
import { type Call, tryCall } from "../host/member-call.ts";

interface Handover<Answer> {
  readonly configuration: Configuration;
  readonly leaving: readonly NodeId[];
  readonly entering: readonly NodeId[];
  readonly timeoutMs: number;
  readonly copyHere: () => Promise<Answer>;
  readonly copyThere: Call<Promise<Answer>>;
}

/** Asks all nodes that vote after the change at once. The answer of one that is silent or refuses is null. */
export function askNextVoters<Answer>(
  { groupMember, dialNode }: { readonly groupMember: GroupMember; readonly dialNode: DialNode },
  { configuration, leaving, entering, timeoutMs, copyHere, copyThere }: Handover<Answer>,
): ReadonlyMap<NodeId, Promise<Answer | null>> {
  const voters = new Set([...allVoters(configuration).map(({ id }) => id), ...entering]);
  const ask = async (node: NodeId): Promise<Answer | null> =>
    node === groupMember.raft.self ? copyHere() : tryCall(dialNode(node, timeoutMs), copyThere);
  return new Map([...voters].filter((node) => !leaving.includes(node)).map((node) => [node, ask(node)]));
}
