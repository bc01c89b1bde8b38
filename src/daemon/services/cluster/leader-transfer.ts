/** `cluster transfer` succeeds only if the wanted node has won the election. */

import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { ServiceParts } from "../service-parts.ts";

const pollMs = 50;

/**
 * Returns the new leader. The former one reports only that it has stepped down. The winner is known when this node
 * receives a message of a later term. `to` is null if the leader chooses.
 */
export async function confirmedTransfer(
  { requests, groupMember: { raft } }: Pick<ServiceParts, "requests" | "groupMember">,
  to: NodeId | null,
  timeoutMs: number,
): Promise<NodeId> {
  const endMs = monotonicClock() + timeoutMs;
  const { leader: former, currentTerm: formerTerm } = raft;
  const wanted = await requests.transfer(to, timeoutMs);
  const isWon = (): boolean => raft.leader === wanted || (to === null && raft.leader !== former && former !== null);
  // Without a known leader, this node may first hear of the former one.
  const isDecided = (): boolean =>
    raft.leader !== null && (isWon() || (former !== null && raft.currentTerm > formerTerm));
  while (monotonicClock() < endMs && !isDecided()) await requests.nextChange(pollMs);
  if (raft.leader !== null && isWon()) return raft.leader;
  const next = "See `blixard cluster health`, then try again.";
  if (raft.leader === null)
    throw new UserError("NO_LEADER", "leadership was given up, but no new leader is known yet", { next });
  throw new UserError("FAILED", `${wanted} has not become the leader; ${raft.leader} leads`, { next });
}
