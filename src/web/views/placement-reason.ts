/** Says why a VM with a disk is on its worker. The record does not tell a user's choice from a move to its replica. */

import { matchPhrase, received } from "../../core/state-machine/texts/phrase-match.ts";
import type { ClusterEvent } from "../../transport/messages.generated.ts";

/** `events` are those of the VM. The replica and the owner change places when the VM moves to its replica. */
export function manualReason(events: readonly ClusterEvent[], nameOf: (node: string) => string): string {
  let reason = "it has the disk";
  let owner = "";
  let replica: unknown;
  // Without its creation, a replica may have been placed before the first known event.
  let isKnown = false;
  for (const { what, nodeId, text, phrase } of events) {
    if (what === "copy-placed" || what === "copy-in-sync") {
      replica = matchPhrase(received(text, phrase), what)?.[1];
      isKnown = replica !== undefined;
    } else if (what === "created") {
      reason = "chosen by a user, when it was created";
      isKnown = true;
    } else if (what === "moved") {
      const hadReplica = replica === nameOf(nodeId);
      reason = hadReplica ? "it had the replica" : isKnown ? "chosen by a user, for a move" : "it has the disk";
      if (hadReplica) replica = owner;
    }
    owner = nameOf(nodeId);
  }
  return reason;
}
