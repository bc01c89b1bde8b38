/**
 * Lets a node start that an older release has wrongly marked as removed. Up to 0.3.0, that happened to a voter that
 * committed its own demotion to a learner.
 */

import { UserError } from "../../base/errors.ts";
import { configurationOf, isMember, type Member } from "../../core/raft/configuration.ts";
import type { StoredGroup, StoredIdentity } from "../../log-store/storage.ts";
import type { IdentifyResponse } from "../../transport/messages.generated.ts";
import type { DialNode } from "./connections.ts";
import { tryCall } from "./member-call.ts";
import type { OwnIdentity } from "./own-identity.ts";
import { joinWithDisks } from "./retirement.ts";

const answerMs = 20_000;

/** Explains why a removed node does not start, and what the operator can do. */
export function removedError({ nodeId, name, clusterId, removedAt }: StoredIdentity): UserError {
  const message = `node ${name} was removed from the cluster ${clusterId ?? ""} by its configuration ${removedAt}; its id is not used again`;
  const next = `To use this machine again with its disks, ${joinWithDisks}.`;
  return new UserError("REMOVED", message, { node: nodeId, next });
}

/** Returns whether the node's own log contradicts its removal: the configuration that has removed it contains it. */
export function isRemovalDoubtful({ nodeId, removedAt = 0 }: StoredIdentity, group: StoredGroup | undefined): boolean {
  if (group === undefined) return false;
  const { applied, entries } = group;
  if (applied.configurationIndex === removedAt) return isMember(applied.configuration, nodeId);
  const entry = entries.find(({ index }) => index === removedAt);
  return entry?.kind === "configuration" && isMember(configurationOf(entry), nodeId);
}

/** Clears `removedAt` if another member confirms that this node is still a member. Otherwise throws `UserError`. */
export async function revokeRemoval(identity: OwnIdentity, members: readonly Member[], dial: DialNode): Promise<void> {
  const { nodeId, name, removedAt = 0 } = identity.stored;
  const others = members.filter(({ id }) => id !== nodeId);
  const ask = async ({ id }: Member): Promise<readonly IdentifyResponse[]> => {
    const answer = await tryCall(dial(id, answerMs), ({ cluster }) => cluster.identify({ nodeId }));
    return answer?.clusterId === identity.clusterId && answer.epoch === identity.epoch ? [answer] : [];
  };
  const answers = (await Promise.all(others.map(ask))).flat();
  const removal = answers.find(({ removedIndex }) => removedIndex > 0);
  if (removal !== undefined) throw removedError({ ...identity.stored, removedAt: removal.removedIndex });
  if (answers.some(({ memberAddress, configurationIndex }) => memberAddress !== "" && configurationIndex >= removedAt))
    return identity.unmarkRemoved();
  const asked = others.map((member) => member.name).join(", ");
  const message = `node ${name} is marked as removed, but its log says that it only became a learner; none of ${asked} has confirmed that it is a member`;
  throw new UserError("UNREACHABLE", message, {
    node: nodeId,
    next: "Keep its data directory. Start the other members, and then this node again.",
  });
}
