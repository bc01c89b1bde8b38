/** Converts the entries of consensus (configurations, first entries of a term) for the replicated state. */

import { type Entry, payloadOf } from "../../base/entry.ts";
import type { PlacedMember } from "../state-machine/state/group-events.ts";
import { allVoters, type Configuration } from "../raft/configuration.ts";
import type { NodeId } from "../raft/message.ts";

/**
 * Returns every member with its role. A voter that leaves by a joint change is a member until the change is complete.
 */
export function placedMembers(configuration: Configuration): readonly PlacedMember[] {
  const placed =
    (role: PlacedMember["role"]) =>
    (member: { id: NodeId; name: string; address: string }): PlacedMember => {
      return { id: member.id, name: member.name, address: member.address, role };
    };
  return [...allVoters(configuration).map(placed("voter")), ...configuration.learners.map(placed("learner"))];
}

/** Returns the leader that appended the first entry of a term; null if the entry does not contain it. */
export function leaderOf(noop: Entry): NodeId | null {
  const id = new TextDecoder().decode(payloadOf(noop));
  return id === "" ? null : id;
}
