/** Explains why a node takes no part in its cluster any more, and how its machine comes back. */

import { UserError } from "../../base/errors.ts";
import { either, flag, sentences, withFlags } from "../../base/flagged-text.ts";
import type { Retirement, StoredIdentity } from "../../log-store/storage.ts";

export const joinWithDisks =
  "make a token with `blixard cluster token NAME` on a member, and run `blixard join TOKEN --keep-disks` on this machine";

/** The message itself says how to rejoin, because other members display only the message. */
export function retirementError({ nodeId: node, name }: StoredIdentity, retired: Retirement): UserError {
  const remove = `\`blixard cluster remove ${name} --keep-disks\``;
  const back = `run ${remove}, then \`blixard join TOKEN --keep-disks\` on its machine`;
  switch (retired.cause) {
    case "superseded":
      return new UserError(
        "WRONG_EPOCH",
        `the cluster was recovered without ${name}: ${retired.member} is in epoch ${retired.epoch}, so ${name} takes no writes and starts no VM`,
        { node, next: `Its disks are unchanged. To bring them into the recovered cluster, ${joinWithDisks}.` },
      );
    case "rolled-back":
      return new UserError(
        "WRONG_STATE",
        `${name} was rolled back: it has lost entry ${retired.index}, which it had acknowledged to ${retired.member}. It votes no more, and its disks count as old; ${back}`,
        { node, next: "If the others have no quorum, run `blixard cluster recover` on one that was not rolled back." },
      );
    case "contradicted":
      return new UserError(
        "WRONG_STATE",
        `${name} has committed entries up to ${retired.index}, and the leader ${retired.member} lacks some of them. Probably another voter was rolled back to a snapshot or a backup, and has helped to elect it. Keep the data directory of ${name}: it may have the only copy of these writes`,
        {
          node,
          next: `To go on with these writes, stop all daemons, and run \`blixard cluster recover\` on this directory. To go on without them, ${back}. If no node was rolled back, report this with the traces.`,
        },
      );
    case "duplicate":
      return new UserError(
        "WRONG_STATE",
        `another daemon runs as ${name} at ${retired.address}, so this one has a copy of its data directory, and takes no part in the cluster`,
        {
          node,
          next: sentences(
            "The copy has the keys of the node, and old disks of its VMs.",
            either(
              "Turn this machine off",
              withFlags`stop this daemon, run \`blixard node end-vms\`, and join with another ${flag("data-dir")}`,
            ),
          ),
        },
      );
  }
}
