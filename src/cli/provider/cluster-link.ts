/** Connects the provider to a cluster: through a context or to one daemon, chosen as for commands. */

import { UserError } from "../../base/errors.ts";
import { DaemonSession } from "../../client/session/daemon-session.ts";
import { connectRoundRobin, findDestination } from "../../client/destination.ts";
import { NodeConnections, roamingConnection } from "../../client/node-connections.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { Attribute } from "./attributes.ts";
import { isKnown, textIn, type Values } from "./values.ts";

export const providerAttributes: readonly Attribute[] = [
  {
    name: "context",
    type: "string",
    use: "optional",
    description: "Context that `blixard login` has created. [default: BLIXARD_CONTEXT]",
  },
  {
    name: "addr",
    type: "string",
    use: "optional",
    description:
      "HOST:PORT of the only daemon to ask. [default: all nodes of the context, else BLIXARD_ADDR, else the daemon of this machine]",
  },
];

/** Opens a session. `timeoutMs` limits all of it; without it, each request has its own limit. */
export type ClusterLink = (timeoutMs?: number) => DaemonSession;

const updateMs = 2_000;

export async function linkFor(config: Values): Promise<ClusterLink> {
  if (!isKnown(config))
    throw new UserError("INVALID_ARGUMENT", "the settings of the provider are not known before the apply", {
      next: "Give `context` and `addr` as constants or variables.",
    });
  const [context, address] = ["context", "addr"].map((name) => textIn(config, name) || undefined);
  const destination = await findDestination({ context, address });
  const link: ClusterLink = (timeoutMs) =>
    new DaemonSession({
      address: destination.addresses[0] ?? "",
      timeoutMs: timeoutMs ?? null,
      notify: () => {},
      // Unlike a command, fail over to other nodes, because an apply can take minutes.
      connect: (_, options) => {
        const nodes = new NodeConnections((attempt) => connectRoundRobin(destination, attempt, options.timeoutMs));
        return roamingConnection(nodes, () => nodes.close());
      },
    });
  // This renews the certificate of a user who runs no commands.
  const daemon = link();
  await destination.context
    ?.update(() => daemon.once((client, options) => client.cluster.contacts({}, options), updateMs))
    .catch(ignore("UserError", "denied", "EROFS"));
  daemon.close();
  return link;
}
